import { createHash, verify, X509Certificate, type KeyObject } from 'node:crypto';
import {
  orderComponents,
  orderLifeSeconds,
  orderSignatureBase,
  orderTag,
  parseOrderInput,
  signatureRefused,
  themisError,
  type Capability,
  type OrderParameters,
} from '@themisdb/protocol';
import type { CertificateFolder } from '../env/certificate-folder.ts';

/** A request and its signature: all that a node needs to check it, also long after it was made. */
export interface SignedOrder {
  readonly method: string;
  /** Path and query. */
  readonly target: string;
  readonly contentType: string;
  readonly body: string;
  /** The value of Signature-Input, without its label. */
  readonly input: string;
  /** Signature and certificate are in base64. */
  readonly signature: string;
  readonly certificate: string;
}

export interface VerifiedOrder extends OrderParameters {
  readonly operator: string;
  readonly serial: string;
}

export type Trust = Pick<CertificateFolder, 'current' | 'isRevoked'>;

/**
 * Checks that an operator of this cluster has signed the order, and may give it. Its age is not looked at.
 * SIGNATURE_INVALID, CAPABILITY_DENIED.
 */
export function verifyOrder(
  order: SignedOrder,
  needed: readonly Capability[],
  trust: Trust,
): VerifiedOrder {
  const parameters = parseOrderInput(order.input);
  if (parameters === undefined) {
    throw invalidSignature(
      `Signature-Input must cover ${orderComponents} and have created, expires, nonce, keyid and tag="${orderTag}"`,
    );
  }
  const certificate = certificateOf(order, parameters);
  const { cluster } = trust.current.identity;
  const identity = trust.current.identify(certificate);
  if (identity?.kind !== 'operator') {
    throw invalidSignature(`the certificate is not that of an operator of the cluster ${cluster}`);
  }
  const serial = certificate.serialNumber;
  if (trust.isRevoked(serial)) throw invalidSignature(`the certificate ${serial} was revoked`);
  const contentDigest = contentDigestOf(order.body);
  const base = orderSignatureBase({ ...order, contentDigest, cluster }, order.input);
  if (!isSignedBy(certificate.publicKey, base, order.signature)) {
    throw invalidSignature('it was made for another request or cluster, or with another key');
  }
  const { name: operator, capabilities: held = ['admin'] } = identity;
  const missing = needed.find((one) => !held.includes(one) && !held.includes('admin'));
  if (missing === undefined) return { ...parameters, operator, serial };
  throw themisError('CAPABILITY_DENIED', {
    message: `this order needs the capability ${missing}; the certificate of ${operator} has: ${held.join(', ')}`,
    details: { capability: missing },
  });
}

/** The signer's clock may be ahead by as much as an order lasts. SIGNATURE_INVALID. */
export function mustBeFresh({ created, expires }: OrderParameters, nowMs: number): void {
  const age = Math.floor(nowMs / 1000) - created;
  if (age >= -orderLifeSeconds && age <= Math.min(orderLifeSeconds, expires - created)) return;
  const when = age < 0 ? `${-age} s from now` : `${age} s ago`;
  throw invalidSignature(
    `by the clock of this node it was made ${when}, and it lasts at most ${orderLifeSeconds} s; sign it again, and compare the clocks`,
  );
}

export function contentDigestOf(body: string): string {
  return `sha-256=:${createHash('sha256').update(body).digest('base64')}:`;
}

/** The hash that RFC 9421, section 3.3, gives each kind of key. */
const hashes: Readonly<Record<string, string | null>> = {
  prime256v1: 'sha256',
  secp384r1: 'sha384',
  rsa: 'sha256',
  ed25519: null,
};

/** The algorithm follows from the key, never from what the request says. */
export function isSignedBy(key: KeyObject, base: string | Uint8Array, signature: string): boolean {
  const { namedCurve, modulusLength = Infinity } = key.asymmetricKeyDetails ?? {};
  const hash = hashes[namedCurve ?? key.asymmetricKeyType ?? ''];
  if (hash === undefined || modulusLength < 2048) return false;
  const bytes = Buffer.from(signature, 'base64');
  return verify(hash, Buffer.from(base), { key, dsaEncoding: 'ieee-p1363' }, bytes);
}

function certificateOf(order: SignedOrder, { keyid, created }: OrderParameters): X509Certificate {
  let certificate: X509Certificate;
  try {
    certificate = new X509Certificate(Buffer.from(order.certificate, 'base64'));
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

export function invalidSignature(why: string): Error {
  return themisError('SIGNATURE_INVALID', { message: `${signatureRefused}: ${why}` });
}
