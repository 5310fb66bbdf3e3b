/**
 * Signed requests: an operator signs each request that changes the cluster, using HTTP Message Signatures (RFC 9421).
 * This file defines the signed text. It contains no cryptography and also runs in browsers.
 */

/** The capabilities that an operator certificate can grant. */
export const capabilities = {
  view_topology: 'See nodes, shards and metrics. Every other capability includes it.',
  rebalance: 'Move, split and merge ranges, and transfer leadership.',
  add_shard: 'Add nodes and shards.',
  remove_shard: 'Remove nodes and shards.',
  revoke: 'Revoke certificates.',
  keys: 'Rotate and destroy the keys of encrypted attributes.',
  admin: 'All of these, and the role admin.',
} as const;

export type Capability = keyof typeof capabilities;

/** Holds the operator's certificate: its DER form as a byte sequence (RFC 8941). */
export const operatorCertificateHeader = 'themis-operator-certificate';
export const signatureTag = 'themis-operation';
export const signatureLifetimeSeconds = 60;

/** The parts of a request that are signed. The host is excluded, because several nodes verify the same signature. */
export interface SignedComponents {
  readonly method: string;
  /** Path and query as they are sent. */
  readonly target: string;
  readonly contentType: string;
  /** The value of Content-Digest (RFC 9530): `sha-256=:<base64>:`. */
  readonly contentDigest: string;
  readonly cluster: string;
}

export interface SignatureParameters {
  /** Seconds since 1970. */
  readonly created: number;
  readonly expires: number;
  /** The operation id. A cluster executes each id at most once, which prevents replays. */
  readonly nonce: string;
  /** The SHA-256 of the certificate, in base64. */
  readonly keyid: string;
}

export const coveredComponents =
  '("@method" "@path" "@query" "content-type" "content-digest" "themis-cluster")';

/** The value of Signature-Input, without its label. */
export function formatSignatureInput({
  created,
  expires,
  nonce,
  keyid,
}: SignatureParameters): string {
  return `${coveredComponents};created=${created};expires=${expires};nonce="${nonce}";keyid="${keyid}";tag="${signatureTag}"`;
}

/** Parses the output of `formatSignatureInput`, with parameters in any order. Returns undefined if it is malformed. */
export function parseSignatureInput(input: string): SignatureParameters | undefined {
  const [components, ...pairs] = input.split(';');
  const find = (pattern: RegExp): string | undefined =>
    pairs.map((pair) => pattern.exec(pair)?.[1]).find((value) => value !== undefined);
  const created = find(/^created=(\d{1,12})$/);
  const expires = find(/^expires=(\d{1,12})$/);
  const nonce = find(/^nonce="([\w-]{16,64})"$/);
  const keyid = find(/^keyid="([\w+/=]{44})"$/);
  if (components !== coveredComponents || !pairs.includes(`tag="${signatureTag}"`))
    return undefined;
  // Libraries add `alg`. It is ignored, because the algorithm follows from the key.
  const count = find(/^alg="([\w-]+)"$/) === undefined ? 5 : 6;
  if (!created || !expires || !nonce || !keyid || pairs.length !== count) return undefined;
  return { created: Number(created), expires: Number(expires), nonce, keyid };
}

/**
 * Builds the text to be signed (the "signature base" of RFC 9421, section 2.5). The components appear in
 * the order in which the Signature-Input value `input` lists them.
 */
export function signatureBase(components: Readonly<Record<string, string>>, input: string): string {
  const lines = Object.entries({ ...components, '@signature-params': input });
  return lines.map(([name, value]) => `"${name}": ${value}`).join('\n');
}

/** The text that the operator signs. */
export function requestSignatureBase(parts: SignedComponents, input: string): string {
  const [path, ...query] = parts.target.split('?');
  const components = {
    '@method': parts.method,
    '@path': path!,
    '@query': `?${query.join('?')}`,
    'content-type': parts.contentType,
    'content-digest': parts.contentDigest,
    'themis-cluster': parts.cluster,
  };
  return signatureBase(components, input);
}

/** The prefix of every SIGNATURE_INVALID message. It also identifies this error in the `problem` of a job. */
export const signatureRefused = 'the signature is refused';
