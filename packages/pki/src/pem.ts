import { X509Certificate } from 'node:crypto';
import { readContent, readSequence, unlessMalformed } from './der-reader.ts';

/**
 * Parses all certificates in a PEM text. Returns undefined if there are none, or if one is damaged or
 * truncated.
 */
export function readCertificates(text: string): X509Certificate[] | undefined {
  try {
    return blocksOf(text, 'CERTIFICATE')?.map((bytes) => new X509Certificate(bytes));
  } catch {
    return undefined;
  }
}

/**
 * Returns the serial numbers in certificate revocation lists (RFC 5280), in the format of
 * `X509Certificate`. Signatures and dates are not checked: the file is as trusted as the CA certificates
 * in the same folder, and an expired list must not stop a cluster.
 */
export function readRevokedSerials(text: string): string[] | undefined {
  return unlessMalformed(() =>
    blocksOf(text, 'X509 CRL')?.flatMap((bytes) => {
      const fields = readSequence(readSequence(bytes)[0]?.whole);
      // The algorithm and the issuer come before the entries.
      const entries = fields.filter(({ tag }) => tag === 0x30)[2];
      return (entries === undefined ? [] : readSequence(entries.whole)).map(({ whole }) => {
        const serial = readContent(readSequence(whole)[0]?.whole, 0x02);
        return normalSerial(serial.toString('hex'));
      });
    }),
  );
}

/** Normalizes a hexadecimal serial number: upper case, without colons and leading zero bytes. */
export function normalSerial(digits: string): string {
  return digits
    .replaceAll(':', '')
    .replace(/^(00)+(?=.)/, '')
    .toUpperCase();
}

function blocksOf(text: string, label: string): Buffer[] | undefined {
  const blocks = [...text.matchAll(new RegExp(`-----BEGIN ${label}-----([^-]+)-----END`, 'g'))];
  const begun = text.split(`-----BEGIN ${label}`).length - 1;
  if (begun === 0 || begun !== blocks.length) return undefined;
  return blocks.map(([, digits]) => Buffer.from(digits!, 'base64'));
}
