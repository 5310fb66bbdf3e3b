import {
  formatSignatureInput,
  operatorCertificateHeader,
  signatureLifetimeSeconds,
  requestSignatureBase,
  themisError,
} from '@themisdb/protocol';
import { fromBase64, toBase64 } from './base64.ts';

/** An operator's certificate and PKCS #8 private key, as PEM strings. */
export interface OperatorKey {
  readonly cert: string;
  readonly key: string;
}

export interface UnsignedRequest {
  readonly method: string;
  /** Path and query. */
  readonly path: string;
  /** The JSON text exactly as it is sent; empty without a body. */
  readonly body: string;
  readonly cluster: string;
  readonly nowMs?: number | undefined;
}

/** Returns the signature headers for a request. They are valid once, and expire after a minute. */
export type RequestSigner = (order: UnsignedRequest) => Promise<Record<string, string>>;

const algorithms = [
  { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' },
  { name: 'ECDSA', namedCurve: 'P-384', hash: 'SHA-384' },
  { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256' },
  { name: 'Ed25519' },
] as const;

/**
 * Creates a signer that uses WebCrypto, so it also works in browsers. The imported key is not
 * extractable.
 *
 * @param operator - The operator's certificate and private key.
 * @throws INVALID_FIELD if the certificate or key is malformed or unsupported.
 */
export async function makeRequestSigner(operator: OperatorKey): Promise<RequestSigner> {
  const certificate = pemBlock(operator.cert, 'CERTIFICATE');
  const sign = await importKey(pemBlock(operator.key, 'PRIVATE KEY'));
  const keyid = await sha256(certificate);
  const encoder = new TextEncoder();
  return async ({ method, path: target, body, cluster, nowMs = Date.now() }) => {
    const created = Math.floor(nowMs / 1000);
    const expires = created + signatureLifetimeSeconds;
    const input = formatSignatureInput({ created, expires, nonce: crypto.randomUUID(), keyid });
    const contentType = 'application/json';
    const contentDigest = `sha-256=:${await sha256(encoder.encode(body))}:`;
    const base = requestSignatureBase(
      { method, target, contentType, contentDigest, cluster },
      input,
    );
    return {
      'content-type': contentType,
      'content-digest': contentDigest,
      'themis-cluster': cluster,
      [operatorCertificateHeader]: `:${toBase64(certificate)}:`,
      'signature-input': `operator=${input}`,
      signature: `operator=:${toBase64(await sign(encoder.encode(base)))}:`,
    };
  };
}

type Bytes = Uint8Array<ArrayBuffer>;

async function sha256(bytes: Bytes): Promise<string> {
  return toBase64(await crypto.subtle.digest('SHA-256', bytes));
}

/**
 * Imports a private key. WebCrypto cannot detect a key's algorithm, so each supported algorithm is tried
 * in turn.
 */
async function importKey(pkcs8: Bytes): Promise<(text: Bytes) => Promise<ArrayBuffer>> {
  for (const algorithm of algorithms) {
    const key = await crypto.subtle
      .importKey('pkcs8', pkcs8, algorithm, false, ['sign'])
      .catch(() => undefined);
    if (key !== undefined) return (text) => crypto.subtle.sign(algorithm, key, text);
  }
  throw themisError('INVALID_FIELD', {
    message: "the operator's key is damaged, or none of P-256, P-384, RSA and Ed25519",
  });
}

function pemBlock(text: string, label: 'CERTIFICATE' | 'PRIVATE KEY'): Bytes {
  const block = new RegExp(`-----BEGIN ${label}-----([^-]+)-----END`).exec(text)?.[1] ?? '';
  const digits = block.replaceAll(/\s/g, '');
  if (digits.length % 4 === 0 && /^[A-Za-z0-9+/]+={0,2}$/.test(digits)) return fromBase64(digits);
  const hint =
    label === 'CERTIFICATE'
      ? 'give the file client.crt'
      : 'give the file client.key, or convert another form with: openssl pkcs8 -topk8 -nocrypt';
  throw themisError('INVALID_FIELD', {
    message: `the operator's ${label.toLowerCase()} has no complete PEM block BEGIN ${label}; ${hint}`,
  });
}
