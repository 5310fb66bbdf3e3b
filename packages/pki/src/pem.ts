import { X509Certificate } from 'node:crypto';
import { readContent, readSequence, unlessMalformed } from './der-reader.ts';

/** All certificates in a text. Undefined if there is none, or one is damaged or cut short. */
export function readCertificates(text: string): X509Certificate[] | undefined {
  try {
    return blocksOf(text, 'CERTIFICATE')?.map((bytes) => new X509Certificate(bytes));
  } catch {
    return undefined;
  }
}

/**
 * The serial numbers in revocation lists (RFC 5280), as `X509Certificate` writes them. Signatures and dates are not
 * looked at: the file is trusted like the authorities beside it, and one that expired must not stop a cluster.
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

/** A serial number in hexadecimal digits, without the colons and zero bytes that some programs print. */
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
