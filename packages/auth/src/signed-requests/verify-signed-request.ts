import { createHash, verify, X509Certificate, type KeyObject } from 'node:crypto';
import type { Identity } from '@themisdb/pki';
import {
  coveredComponents,
  signatureLifetimeSeconds,
  requestSignatureBase,
  signatureTag,
  parseSignatureInput,
  signatureRefused,
  themisError,
  type Capability,
  type SignatureParameters,
} from '@themisdb/protocol';

/**
 * An administrative request with its signature (RFC 9421). It is self-contained, so any node can verify
 * it later.
 */
export interface SignedRequest {
  readonly method: string;
  /** Path and query. */
  readonly target: string;
  readonly contentType: string;
  readonly body: string;
  /** The value of Signature-Input, without its label. */
  readonly input: string;
  /** The signature and the certificate are base64-encoded. */
  readonly signature: string;
  readonly certificate: string;
}

export interface VerifiedRequest extends SignatureParameters {
  readonly operator: string;
  readonly serial: string;
}

/** The certificate authorities that a node trusts, and the certificates that are revoked. */
export interface Trust {
  readonly current: {
    /** The node's own identity. */
    readonly identity: Pick<Identity, 'cluster'>;
    /** Returns the holder of a certificate, or undefined if this cluster does not trust the certificate. */
    identify(certificate: X509Certificate): Identity | undefined;
  };
  readonly isRevoked: (serial: string) => boolean;
  /** The random identity of the cluster. Undefined until the cluster is formed. */
  readonly clusterUuid: string | undefined;
}

/** The value of `Themis-Cluster`. A cluster that was rebuilt with the same name and certificates has another. */
export function audienceOf({ current, clusterUuid }: Trust): string {
  const { cluster } = current.identity;
  return clusterUuid === undefined ? cluster : `${cluster}/${clusterUuid}`;
}

/**
 * Verifies that an operator of this cluster signed the request and has the `needed` capabilities. It
 * does not check the request's age; see `mustBeFresh`.
 *
 * @throws SIGNATURE_INVALID if the signature or certificate is invalid, or the certificate is revoked.
 * @throws CAPABILITY_DENIED if the certificate lacks a capability.
 */
export function verifySignedRequest(
  request: SignedRequest,
  needed: readonly Capability[],
  trust: Trust,
): VerifiedRequest {
  const parameters = parseSignatureInput(request.input);
  if (parameters === undefined) {
    throw invalidSignature(
      `Signature-Input must cover ${coveredComponents} and have created, expires, nonce, keyid and tag="${signatureTag}"`,
    );
  }
  const certificate = certificateOf(request, parameters);
  const { cluster } = trust.current.identity;
  const identity = trust.current.identify(certificate);
  if (identity?.kind !== 'operator') {
    throw invalidSignature(`the certificate is not that of an operator of the cluster ${cluster}`);
  }
  const serial = certificate.serialNumber;
  if (trust.isRevoked(serial)) throw invalidSignature(`the certificate ${serial} was revoked`);
  const contentDigest = contentDigestOf(request.body);
  const base = requestSignatureBase(
    { ...request, contentDigest, cluster: audienceOf(trust) },
    request.input,
  );
  if (!isSignedBy(certificate.publicKey, base, request.signature)) {
    throw invalidSignature('it was made for another request or cluster, or with another key');
  }
  const { name: operator, capabilities: held = ['admin'] } = identity;
  const missing = needed.find((one) => !held.includes(one) && !held.includes('admin'));
  if (missing === undefined) return { ...parameters, operator, serial };
  throw themisError('CAPABILITY_DENIED', {
    message: `this request needs the capability ${missing}; the certificate of ${operator} has: ${held.join(', ')}`,
    details: { capability: missing },
  });
}

/**
 * @throws SIGNATURE_INVALID if the signature has expired, or is dated more than one signature lifetime
 * in the future.
 */
export function mustBeFresh({ created, expires }: SignatureParameters, nowMs: number): void {
  const age = Math.floor(nowMs / 1000) - created;
  if (
    age >= -signatureLifetimeSeconds &&
    age <= Math.min(signatureLifetimeSeconds, expires - created)
  )
    return;
  const when = age < 0 ? `${-age} s from now` : `${age} s ago`;
  throw invalidSignature(
    `by this node's clock it was made ${when}, and it is valid for at most ${signatureLifetimeSeconds} s; sign it again, and compare the clocks`,
  );
}

/** Returns the body's SHA-256 digest in the Content-Digest format (RFC 9530). */
export function contentDigestOf(body: string): string {
  return `sha-256=:${createHash('sha256').update(body).digest('base64')}:`;
}

/** The hash algorithm for each key type, from RFC 9421, section 3.3. */
const hashes: Readonly<Record<string, string | null>> = {
  prime256v1: 'sha256',
  secp384r1: 'sha384',
  rsa: 'sha256',
  ed25519: null,
};

/**
 * Verifies a base64 signature over `base`. The key determines the algorithm; the request cannot choose
 * it.
 */
export function isSignedBy(key: KeyObject, base: string | Uint8Array, signature: string): boolean {
  const { namedCurve, modulusLength = Infinity } = key.asymmetricKeyDetails ?? {};
  const hash = hashes[namedCurve ?? key.asymmetricKeyType ?? ''];
  if (hash === undefined || modulusLength < 2048) return false;
  const bytes = Buffer.from(signature, 'base64');
  return verify(hash, Buffer.from(base), { key, dsaEncoding: 'ieee-p1363' }, bytes);
}

function certificateOf(
  request: SignedRequest,
  { keyid, created }: SignatureParameters,
): X509Certificate {
  let certificate: X509Certificate;
  try {
    certificate = new X509Certificate(Buffer.from(request.certificate, 'base64'));
  } catch {
    throw invalidSignature('the header Themis-Operator-Certificate holds no certificate');
  }
  const { raw, validFrom, validTo } = certificate;
  if (createHash('sha256').update(raw).digest('base64') !== keyid) {
    throw invalidSignature('keyid is not the SHA-256 of the certificate');
  }
  const signedMs = created * 1000;
  if (Date.parse(validFrom) <= signedMs && signedMs < Date.parse(validTo)) return certificate;
  throw invalidSignature(`the certificate is valid only from ${validFrom} to ${validTo}`);
}

/** Builds a SIGNATURE_INVALID error. */
export function invalidSignature(why: string): Error {
  return themisError('SIGNATURE_INVALID', { message: `${signatureRefused}: ${why}` });
}
