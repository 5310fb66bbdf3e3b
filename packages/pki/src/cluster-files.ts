import { X509Certificate, type KeyObject } from 'node:crypto';
import type { Identity } from './identity.ts';
import {
  certifyAuthority,
  decryptKey,
  encryptKey,
  issue,
  keyText,
  makeAuthority,
  type Certified,
  type ExternalKey,
} from './issue.ts';
import { nodeProfile, type Profile } from './profile.ts';

/**
 * A cluster's certificate authorities: a root, and one intermediate each for nodes, operators and users.
 * All three have the same root, so TLS alone accepts any of their certificates on any port. The server
 * must therefore also check which intermediate issued a certificate.
 */
export type Authorities = Readonly<Record<Identity['kind'], Certified>> & {
  /**
   * The root authority. Its key is needed only to create the intermediates, and is absent if it is
   * stored externally.
   */
  readonly root: { readonly certificate: X509Certificate; readonly key?: KeyObject };
};

/** The certificates of all authorities, and the one key that is needed to issue the certificate of a node. */
type NodeIssuer = Pick<Authorities, 'node'> &
  Readonly<Record<keyof Authorities, Authorities['root']>>;

/** The base name of each authority's files. */
export const authorityNames = {
  root: 'root',
  node: 'nodes',
  operator: 'operators',
  user: 'users',
} as const;

/** File contents by file name. Files that end in `.key` are secret. */
export type Files = Readonly<Record<string, string>>;

const kinds = Object.keys(authorityNames) as (keyof Authorities)[];
/** The usual validity period of node and client certificates. */
const daysDefault = 365;

/**
 * Creates the certificate authorities of a new cluster, valid for ten years from `nowMs`.
 *
 * @param rootKey The root's key, if it is external. By default, one is generated.
 * @example
 * const authorities = makeAuthorities('shop', Date.now());
 * const files = nodeFiles(authorities, { cluster: 'shop', node: 1, hosts: ['db1'], nowMs: Date.now() });
 */
export function makeAuthorities(
  cluster: string,
  nowMs: number,
  rootKey?: ExternalKey,
): Authorities {
  const name = `${cluster} root`;
  const root =
    rootKey === undefined
      ? makeAuthority(name, nowMs)
      : { certificate: certifyAuthority(name, rootKey, nowMs), key: rootKey };
  const below = (kind: Identity['kind']): Certified =>
    makeAuthority(`${cluster} ${authorityNames[kind]}`, nowMs, root);
  const { certificate, key } = root;
  return {
    root: 'sign' in key ? { certificate } : { certificate, key },
    node: below('node'),
    operator: below('operator'),
    user: below('user'),
  };
}

/** Issues a node's files: its certificate and key, and the certificates of all authorities. */
export function nodeFiles(
  authorities: NodeIssuer,
  { cluster, node, hosts, nowMs, profile, days = daysDefault }: NodeCertificate,
): Files {
  const identity = {
    kind: 'node',
    cluster,
    name: String(node),
    ...nodeProfile,
    ...profile,
  } as const;
  const own = issue(authorities.node, { identity, hosts, nowMs, days });
  const files = { 'node.crt': chain(own, authorities.node), 'node.key': keyText(own.key) };
  return { ...files, ...certificateFiles(authorities) };
}

export interface NodeCertificate {
  readonly cluster: string;
  readonly node: number;
  /** The host names and IP addresses at which the node is reached. */
  readonly hosts: readonly string[];
  readonly nowMs: number;
  readonly days?: number;
  readonly profile?: Profile | undefined;
}

/**
 * Issues an operator's or user's files: a certificate, its key, and the root certificate for verifying
 * servers.
 */
export function clientFiles(
  authorities: Authorities,
  identity: Identity,
  nowMs: number,
  days: number = daysDefault,
): Files {
  const authority = authorities[identity.kind];
  const own = issue(authority, { identity, nowMs, days });
  return {
    'client.crt': chain(own, authority),
    'client.key': keyText(own.key),
    'root.crt': authorities.root.certificate.toString(),
  };
}

/** Serializes the authorities, encrypting their keys with the passphrase. */
export function authorityFiles(authorities: Authorities, passphrase: string): Files {
  const keys = kinds.flatMap((kind) => {
    const { key } = authorities[kind];
    return key === undefined ? [] : [[`${authorityNames[kind]}.key`, encryptKey(key, passphrase)]];
  });
  return { ...certificateFiles(authorities), ...Object.fromEntries(keys) };
}

/** Reads the files written by `authorityFiles`, except the root's key. Returns undefined if the passphrase is wrong. */
export function openAuthorities(files: Files, passphrase: string): Authorities | undefined {
  const out: Partial<Record<keyof Authorities, Authorities['root']>> = {};
  for (const kind of kinds) {
    const name = authorityNames[kind];
    const certificate = new X509Certificate(files[`${name}.crt`]!);
    out[kind] = { certificate };
    // The root's key may be in an HSM, or offline.
    if (kind === 'root') continue;
    const key = decryptKey(files[`${name}.key`]!, passphrase);
    if (key === undefined) return undefined;
    out[kind] = { certificate, key };
  }
  return out as Authorities;
}

function certificateFiles(authorities: NodeIssuer): Files {
  const entries = kinds.map((kind) => [
    `${authorityNames[kind]}.crt`,
    authorities[kind].certificate.toString(),
  ]);
  return Object.fromEntries(entries) as Files;
}

/** Appends the intermediate certificate, because the peer may know only the root. */
function chain({ certificate }: Certified, authority: Certified): string {
  return certificate.toString() + authority.certificate.toString();
}
