import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  randomBytes,
  sign,
  X509Certificate,
  type KeyObject,
} from 'node:crypto';
import { isIP } from 'node:net';
import * as der from './der.ts';
import { uriOf, type Identity } from './identity.ts';
import { extension, profileExtensions } from './profile.ts';

/** A certificate with its private key. */
export interface Certified {
  readonly certificate: X509Certificate;
  readonly key: KeyObject;
}

/** A private key that this process cannot read, such as one in an HSM. */
export interface ExternalKey {
  readonly publicKey: KeyObject;
  /** Returns the ECDSA signature of the SHA-256 of `body`, as DER. */
  sign(body: Uint8Array): Uint8Array;
}

/** A certificate authority, whose key may be external. */
export interface Authority {
  readonly certificate: X509Certificate;
  readonly key: KeyObject | ExternalKey;
}

const dayMs = 86_400_000;
/** Certificates are backdated by this much to tolerate clock skew. */
const leewayMs = 5 * 60_000;
const authorityDays = 3650;

const ecdsaWithSha256 = der.sequence(der.oid('1.2.840.10045.4.3.2'));

export interface IssueOptions {
  readonly identity: Identity;
  /** The host names and IP addresses at which a node is reached. */
  readonly hosts?: readonly string[];
  readonly nowMs: number;
  readonly days: number;
}

/** Creates a certificate authority: an intermediate signed by `issuer`, or else a self-signed root. */
export function makeAuthority(name: string, nowMs: number, issuer?: Authority): Certified {
  const key = makeKey();
  return { certificate: certifyAuthority(name, key, nowMs, issuer), key };
}

/** Creates the certificate of an authority that already has a key. */
export function certifyAuthority(
  name: string,
  key: Authority['key'],
  nowMs: number,
  issuer?: Authority,
): X509Certificate {
  return certify(issuer ?? { key, name }, {
    name,
    key,
    nowMs,
    days: authorityDays,
    extensions: [
      // A root may sign intermediates; an intermediate has a path length of zero.
      extension('2.5.29.19', der.sequence(der.boolean(true), ...(issuer ? [zero] : [])), true),
      // Key usage: keyCertSign and cRLSign.
      extension('2.5.29.15', der.bits(Uint8Array.of(0b0000_0110), 1), true),
    ],
  });
}

/** Issues a certificate with a new P-256 key to a node, operator or user. */
export function issue(issuer: Certified, options: IssueOptions): Certified {
  const { identity, hosts = [], nowMs, days } = options;
  const key = makeKey();
  const isNode = identity.kind === 'node';
  const usages = [...(isNode ? ['1.3.6.1.5.5.7.3.1'] : []), '1.3.6.1.5.5.7.3.2'];
  const names = [uri(uriOf(identity)), ...hosts.map(hostName)];
  const certificate = certify(issuer, {
    name: `${identity.kind} ${identity.name} of ${identity.cluster}`.slice(0, 64),
    key,
    nowMs,
    days,
    extensions: [
      extension('2.5.29.19', der.sequence(), true),
      // Key usage: digitalSignature.
      extension('2.5.29.15', der.bits(Uint8Array.of(0b1000_0000), 7), true),
      extension('2.5.29.37', der.sequence(...usages.map(der.oid))),
      extension('2.5.29.17', der.sequence(...names)),
      ...profileExtensions(identity),
    ],
  });
  return { certificate, key };
}

export interface RevokedCertificate {
  /** In hexadecimal digits. */
  readonly serial: string;
  readonly revokedMs: number;
}

const revocationListDays = 30;

/** Signs a certificate revocation list (RFC 5280), and returns it as PEM. Its number is the time, so that a later list has a higher one. */
export function revocationList(
  { certificate, key }: Certified,
  revoked: readonly RevokedCertificate[],
  nowMs: number,
): string {
  const integer = (hex: string): der.Der =>
    der.integer(Buffer.from(hex.length % 2 === 0 ? hex : `0${hex}`, 'hex'));
  const entries = revoked.map(({ serial, revokedMs }) =>
    der.sequence(integer(serial), der.time(revokedMs)),
  );
  const body = der.sequence(
    integer('01'),
    ecdsaWithSha256,
    distinguishedName(commonNameOf(certificate)),
    der.time(nowMs - leewayMs),
    der.time(nowMs + revocationListDays * dayMs),
    ...(entries.length === 0 ? [] : [der.sequence(...entries)]),
    der.tagged(
      0,
      der.sequence(
        extension('2.5.29.35', der.sequence(der.element(0x80, keyId(publicKeyOf(key))))),
        extension('2.5.29.20', integer(nowMs.toString(16))),
      ),
    ),
  );
  const signed = Buffer.from(
    der.sequence(body, ecdsaWithSha256, der.bits(sign('sha256', body, key))),
  );
  return `-----BEGIN X509 CRL-----\n${signed.toString('base64').replace(/.{1,64}/g, '$&\n')}-----END X509 CRL-----\n`;
}

/** Exports a private key as PKCS #8 PEM, encrypted with a passphrase. */
export function encryptKey(key: KeyObject, passphrase: string): string {
  return key.export({ type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase }).toString();
}

/** Exports a private key as unencrypted PKCS #8 PEM. */
export function keyText(key: KeyObject): string {
  return key.export({ type: 'pkcs8', format: 'pem' }).toString();
}

/** Reads a key written by `encryptKey`. Returns undefined if the passphrase is wrong. */
export function decryptKey(text: string, passphrase: string): KeyObject | undefined {
  try {
    return createPrivateKey({ key: text, passphrase });
  } catch (error) {
    if ((error as { code?: string }).code?.startsWith('ERR_OSSL') === true) return undefined;
    throw error;
  }
}

interface Request {
  readonly name: string;
  readonly key: Authority['key'];
  readonly nowMs: number;
  readonly days: number;
  readonly extensions: readonly der.Der[];
}

type Issuer = Authority | { readonly key: Authority['key']; readonly name: string };

const zero = der.integer(Uint8Array.of(0));

function certify(issuer: Issuer, request: Request): X509Certificate {
  const { name, key, nowMs, days, extensions } = request;
  const publicKey = publicKeyOf(key);
  const issuerKey = publicKeyOf(issuer.key);
  const issuerName = 'name' in issuer ? issuer.name : commonNameOf(issuer.certificate);
  const body = der.sequence(
    der.tagged(0, der.integer(Uint8Array.of(2))),
    der.integer(serialNumber()),
    ecdsaWithSha256,
    distinguishedName(issuerName),
    der.sequence(der.time(nowMs - leewayMs), der.time(nowMs + days * dayMs)),
    distinguishedName(name),
    publicKey,
    der.tagged(
      3,
      der.sequence(
        extension('2.5.29.14', der.bytesOf(keyId(publicKey))),
        extension('2.5.29.35', der.sequence(der.element(0x80, keyId(issuerKey)))),
        ...extensions,
      ),
    ),
  );
  const signature = der.bits(
    'sign' in issuer.key ? issuer.key.sign(body) : sign('sha256', body, issuer.key),
  );
  return new X509Certificate(der.sequence(body, ecdsaWithSha256, signature));
}

/** Converts a P-256 signature from the 64 bytes of r and s, as PKCS #11 returns it, to DER. */
export function derSignature(raw: Uint8Array): Uint8Array {
  return der.sequence(der.integer(raw.subarray(0, 32)), der.integer(raw.subarray(32)));
}

function publicKeyOf(key: Authority['key']): Uint8Array {
  const publicKey = 'sign' in key ? key.publicKey : createPublicKey(key);
  return publicKey.export({ type: 'spki', format: 'der' });
}

function makeKey(): KeyObject {
  return generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey;
}

/**
 * Returns 16 random bytes. The top two bits are fixed, so that all serial numbers are positive and
 * equally long.
 */
function serialNumber(): Uint8Array {
  const bytes = randomBytes(16);
  bytes[0] = 0x40 | (bytes[0]! & 0x3f);
  return bytes;
}

function keyId(publicKey: Uint8Array): Uint8Array {
  return createHash('sha1').update(publicKey.subarray(-65)).digest();
}

function distinguishedName(commonName: string): der.Der {
  return der.sequence(der.set(der.sequence(der.oid('2.5.4.3'), der.text(commonName))));
}

function commonNameOf({ subject }: X509Certificate): string {
  return subject.replace(/^CN=/, '');
}

function uri(text: string): der.Der {
  return der.element(0x86, Buffer.from(text));
}

function hostName(host: string): der.Der {
  if (isIP(host) === 0) return der.element(0x82, Buffer.from(host));
  return der.element(
    0x87,
    isIP(host) === 4 ? Uint8Array.from(host.split('.').map(Number)) : ipv6(host),
  );
}

/** The 16 bytes of an IPv6 address. */
function ipv6(host: string): Uint8Array {
  const [head = '', tail] = new URL(`http://[${host}]`).hostname.slice(1, -1).split('::');
  const groups = (part: string): string[] => (part === '' ? [] : part.split(':'));
  const [before, after] = [groups(head), groups(tail ?? '')];
  const zeros = Array.from({ length: 8 - before.length - after.length }, () => '0');
  const hex = [...before, ...zeros, ...after].map((group) => group.padStart(4, '0')).join('');
  return Buffer.from(hex, 'hex');
}
