import { X509Certificate } from 'node:crypto';
import type { Identity } from './identity.ts';
import { decryptKey, encryptKey, issue, keyText, makeAuthority, type Certified } from './issue.ts';
import { nodeProfile, type Profile } from './profile.ts';

/**
 * The authorities of a cluster: a root, and below it one for each kind of certificate. They all have the
 * same root, so TLS lets each in at every port: the issuer tells them apart.
 */
export type Authorities = Readonly<Record<'root' | Identity['kind'], Certified>>;

/** The name of each authority in the names of files. */
export const authorityNames = {
  root: 'root',
  node: 'nodes',
  operator: 'operators',
  user: 'users',
} as const;

/** Texts by the names of their files. Those that end in `.key` are secret. */
export type Files = Readonly<Record<string, string>>;

const kinds = Object.keys(authorityNames) as (keyof Authorities)[];
/** How long certificates of nodes and people are valid. */
const days = 365;

export function makeAuthorities(cluster: string, nowMs: number): Authorities {
  const root = makeAuthority(`${cluster} root`, nowMs);
  const below = (kind: Identity['kind']): Certified =>
    makeAuthority(`${cluster} ${authorityNames[kind]}`, nowMs, root);
  return { root, node: below('node'), operator: below('operator'), user: below('user') };
}

/** What a node needs: its certificate and key, and the certificates of all authorities. */
export function nodeFiles(
  authorities: Authorities,
  { cluster, node, hosts, nowMs, profile }: NodeCertificate,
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
  /** Host names and addresses by which others reach the node. */
  readonly hosts: readonly string[];
  readonly nowMs: number;
  readonly profile?: Profile | undefined;
}

/** What an operator or a user needs: a certificate with its key, and the root to check servers by. */
export function clientFiles(authorities: Authorities, identity: Identity, nowMs: number): Files {
  const authority = authorities[identity.kind];
  const own = issue(authority, { identity, nowMs, days });
  return {
    'client.crt': chain(own, authority),
    'client.key': keyText(own.key),
    'root.crt': authorities.root.certificate.toString(),
  };
}

/** The authorities themselves, their keys encrypted with the passphrase. */
export function authorityFiles(authorities: Authorities, passphrase: string): Files {
  const keys = kinds.map((kind) => [
    `${authorityNames[kind]}.key`,
    encryptKey(authorities[kind].key, passphrase),
  ]);
  return { ...certificateFiles(authorities), ...Object.fromEntries(keys) };
}

/** Undefined when the passphrase is wrong. */
export function openAuthorities(files: Files, passphrase: string): Authorities | undefined {
  const out: Partial<Record<keyof Authorities, Certified>> = {};
  for (const kind of kinds) {
    const name = authorityNames[kind];
    const key = decryptKey(files[`${name}.key`]!, passphrase);
    if (key === undefined) return undefined;
    out[kind] = { certificate: new X509Certificate(files[`${name}.crt`]!), key };
  }
  return out as Authorities;
}

function certificateFiles(authorities: Authorities): Files {
  const entries = kinds.map((kind) => [
    `${authorityNames[kind]}.crt`,
    authorities[kind].certificate.toString(),
  ]);
  return Object.fromEntries(entries) as Files;
}

/** TLS sends the authority along, as the other end knows only the root. */
function chain({ certificate }: Certified, authority: Certified): string {
  return certificate.toString() + authority.certificate.toString();
}
