import type { X509Certificate } from 'node:crypto';
import { readLeaf, type Profile } from './profile.ts';

/** The holder of a certificate. Each kind is issued by its own certificate authority. */
export interface Identity extends Profile {
  readonly kind: 'node' | 'operator' | 'user';
  readonly cluster: string;
  /** The node ID, or the name of a person or program. */
  readonly name: string;
}

/** Returns the URI that identifies the holder in a certificate's subject alternative name. */
export function uriOf({ kind, cluster, name }: Identity): string {
  return `urn:themis:${kind}:${cluster}:${name}`;
}

/** Whether a name is allowed in a certificate. */
export function isIdentityName(name: string): boolean {
  return /^[A-Za-z0-9_][\w.@+-]{0,127}$/.test(name);
}

/**
 * Reads the identity from a certificate's URI. Returns undefined for a CA certificate, and for a
 * certificate that does not have exactly one URI in a known format.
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

/**
 * The accepted formats of an identity URI. The first is our own. The second supports authorities that
 * issue only SPIFFE IDs, whose trust domain is not checked. The third always identifies a node.
 */
const uriForms = [
  /^urn:themis:(?<kind>node|operator|user):(?<cluster>[^:]+):(?<name>[^:]+)$/,
  /^spiffe:\/\/[a-z0-9._-]+\/(?<cluster>[^/]+)\/(?<kind>node|operator|user)\/(?<name>[^/]+)$/,
  /^urn:themis:shard:(?<cluster>[^:]+):0*(?<name>\d+)$/,
];

/** Whether the authority signed the certificate. Validity dates are not checked. */
export function isIssuedBy(certificate: X509Certificate, authority: X509Certificate): boolean {
  return certificate.checkIssued(authority) && certificate.verify(authority.publicKey);
}
