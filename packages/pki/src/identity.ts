import type { X509Certificate } from 'node:crypto';
import { readLeaf, type Profile } from './profile.ts';

/** The holder of a certificate. The kind follows from the authority that may issue it. */
export interface Identity extends Profile {
  readonly kind: 'node' | 'operator' | 'user';
  readonly cluster: string;
  /** The number of a node, the name of a person or program. */
  readonly name: string;
}

export function uriOf({ kind, cluster, name }: Identity): string {
  return `urn:themis:${kind}:${cluster}:${name}`;
}

/** Names that can stand in a certificate. */
export function isIdentityName(name: string): boolean {
  return /^[A-Za-z0-9_][\w.@+-]{0,127}$/.test(name);
}

/**
 * Reads the identity from the one URI of a certificate. Undefined if there is none, several, or one of
 * another form, and for certificates that can issue others.
 */
export function identityOf(certificate: X509Certificate): Identity | undefined {
  const leaf = readLeaf(certificate);
  if (leaf?.uris.length !== 1) return undefined;
  const found = uriForms.map((form) => form.exec(leaf.uris[0]!)?.groups).find(Boolean);
  if (found === undefined) return undefined;
  const {
    kind = 'node',
    cluster,
    name,
  } = found as unknown as Omit<Identity, 'kind'> & Partial<Identity>;
  if (kind === 'node' && !/^[1-9]\d{0,8}$/.test(name)) return undefined;
  return [cluster, name].every(isIdentityName)
    ? { kind, cluster, name, ...leaf.profile }
    : undefined;
}

/** The second form is for authorities that issue SPIFFE ids only. The issuer vouches for its domain. The third names a node. */
const uriForms = [
  /^urn:themis:(?<kind>node|operator|user):(?<cluster>[^:]+):(?<name>[^:]+)$/,
  /^spiffe:\/\/[a-z0-9._-]+\/(?<cluster>[^/]+)\/(?<kind>node|operator|user)\/(?<name>[^/]+)$/,
  /^urn:themis:shard:(?<cluster>[^:]+):0*(?<name>\d+)$/,
];

/** Whether the authority signed the certificate. Dates are not looked at. */
export function isIssuedBy(certificate: X509Certificate, authority: X509Certificate): boolean {
  return certificate.checkIssued(authority) && certificate.verify(authority.publicKey);
}
