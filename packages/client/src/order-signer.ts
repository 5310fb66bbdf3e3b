import {
  formatOrderInput,
  operatorCertificateHeader,
  orderLifeSeconds,
  orderSignatureBase,
  themisError,
} from '@themisdb/protocol';
import { fromBase64, toBase64 } from './base64.ts';

/** The certificate of an operator and its key (PKCS #8), as texts in PEM form. */
export interface OperatorKey {
  readonly cert: string;
  readonly key: string;
}

export interface UnsignedOrder {
  readonly method: string;
  /** Path and query. */
  readonly path: string;
  /** The JSON text exactly as it is sent; empty without a body. */
  readonly body: string;
  readonly cluster: string;
  readonly nowMs?: number | undefined;
}

/** Returns the headers that make a request a signed order. It is good once, within a minute. */
export type OrderSigner = (order: UnsignedOrder) => Promise<Record<string, string>>;

const algorithms = [
  { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' },
  { name: 'ECDSA', namedCurve: 'P-384', hash: 'SHA-384' },
  { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256' },
  { name: 'Ed25519' },
] as const;

/**
 * Makes a signer on WebCrypto, which browsers have too. The key cannot be read out of it again.
 * INVALID_FIELD if certificate or key cannot be used.
 */
export async function makeOrderSigner(operator: OperatorKey): Promise<OrderSigner> {
  const certificate = pemBlock(operator.cert, 'CERTIFICATE');
  const sign = await importKey(pemBlock(operator.key, 'PRIVATE KEY'));
  const keyid = await sha256(certificate);
  const encoder = new TextEncoder();
  return async ({ method, path: target, body, cluster, nowMs = Date.now() }) => {
    const created = Math.floor(nowMs / 1000);
    const expires = created + orderLifeSeconds;
    const input = formatOrderInput({ created, expires, nonce: crypto.randomUUID(), keyid });
    const contentType = 'application/json';
    const contentDigest = `sha-256=:${await sha256(encoder.encode(body))}:`;
    const base = orderSignatureBase({ method, target, contentType, contentDigest, cluster }, input);
    return {
      'content-type': contentType,
      'content-digest': contentDigest,
      'themis-cluster': cluster,
      [operatorCertificateHeader]: `:${toBase64(certificate)}:`,
      'signature-input': `order=${input}`,
      signature: `order=:${toBase64(await sign(encoder.encode(base)))}:`,
    };
  };
}

type Bytes = Uint8Array<ArrayBuffer>;

async function sha256(bytes: Bytes): Promise<string> {
  return toBase64(await crypto.subtle.digest('SHA-256', bytes));
}

/** WebCrypto has to be told the algorithm of a key, so each one is tried. */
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
  const wayOut =
    label === 'CERTIFICATE'
      ? 'give the file client.crt'
      : 'give the file client.key, or convert another form with: openssl pkcs8 -topk8 -nocrypt';
  throw themisError('INVALID_FIELD', {
    message: `the operator's ${label.toLowerCase()} has no whole block BEGIN ${label}; ${wayOut}`,
  });
}
