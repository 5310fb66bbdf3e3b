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
import type * as X509 from '@peculiar/asn1-x509';
import { extension, libraries, toDer } from './asn1.ts';
import { uriOf, type Identity } from './identity.ts';
import { profileExtensions } from './profile.ts';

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

const ecdsaWithSha256 = '1.2.840.10045.4.3.2';
const commonName = '2.5.4.3';
const critical = { critical: true };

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
  const { x509 } = libraries();
  // A root may sign intermediates; an intermediate has a path length of zero.
  const constraints = new x509.BasicConstraints({
    cA: true,
    ...(issuer && { pathLenConstraint: 0 }),
  });
  const usage = new x509.KeyUsage(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign);
  return certify(issuer ?? { key, name }, {
    name,
    key,
    nowMs,
    days: authorityDays,
    extensions: [
      extension(x509.id_ce_basicConstraints, constraints, critical),
      extension(x509.id_ce_keyUsage, usage, critical),
    ],
  });
}

/** Issues a certificate with a new P-256 key to a node, operator or user. */
export function issue(issuer: Certified, options: IssueOptions): Certified {
  const { identity, hosts = [], nowMs, days } = options;
  const key = makeKey();
  const isNode = identity.kind === 'node';
  const { x509 } = libraries();
  const usages = [...(isNode ? [x509.id_kp_serverAuth] : []), x509.id_kp_clientAuth];
  const names = [
    { uniformResourceIdentifier: uriOf(identity) },
    ...hosts.map((host) => (isIP(host) === 0 ? { dNSName: host } : { iPAddress: host })),
  ].map((name) => new x509.GeneralName(name));
  const certificate = certify(issuer, {
    name: `${identity.kind} ${identity.name} of ${identity.cluster}`.slice(0, 64),
    key,
    nowMs,
    days,
    extensions: [
      extension(x509.id_ce_basicConstraints, new x509.BasicConstraints(), critical),
      extension(
        x509.id_ce_keyUsage,
        new x509.KeyUsage(x509.KeyUsageFlags.digitalSignature),
        critical,
      ),
      extension(x509.id_ce_extKeyUsage, new x509.ExtendedKeyUsage(usages)),
      extension(x509.id_ce_subjectAltName, new x509.SubjectAlternativeName(names)),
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
  const { asn1, x509 } = libraries();
  const entries = revoked.map(
    ({ serial, revokedMs }) =>
      new x509.RevokedCertificate({
        userCertificate: bufferOf(asn1.Integer.fromBigInt(`0x${serial}`).valueBlock.valueHexView),
        revocationDate: new x509.Time(new Date(revokedMs)),
      }),
  );
  const signatureAlgorithm = new x509.AlgorithmIdentifier({ algorithm: ecdsaWithSha256 });
  const tbsCertList = new x509.TBSCertList({
    version: x509.Version.v2,
    signature: signatureAlgorithm,
    issuer: subjectOf(certificate),
    thisUpdate: new x509.Time(new Date(nowMs - leewayMs)),
    nextUpdate: new x509.Time(new Date(nowMs + revocationListDays * dayMs)),
    ...(entries.length > 0 && { revokedCertificates: entries }),
    crlExtensions: [
      authorityKeyId(key),
      extension(x509.id_ce_cRLNumber, new x509.CRLNumber(nowMs)),
    ],
  });
  const signature = signatureOf(tbsCertList, key);
  const signed = toDer(new x509.CertificateList({ tbsCertList, signatureAlgorithm, signature }));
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
  readonly extensions: readonly X509.Extension[];
}

type Issuer = Authority | { readonly key: Authority['key']; readonly name: string };

function certify(issuer: Issuer, request: Request): X509Certificate {
  const { name, key, nowMs, days, extensions } = request;
  const { x509 } = libraries();
  const signatureAlgorithm = new x509.AlgorithmIdentifier({ algorithm: ecdsaWithSha256 });
  const tbsCertificate = new x509.TBSCertificate({
    version: x509.Version.v3,
    serialNumber: bufferOf(serialNumber()),
    signature: signatureAlgorithm,
    issuer: 'name' in issuer ? distinguishedName(issuer.name) : subjectOf(issuer.certificate),
    validity: new x509.Validity({
      notBefore: new Date(nowMs - leewayMs),
      notAfter: new Date(nowMs + days * dayMs),
    }),
    subject: distinguishedName(name),
    subjectPublicKeyInfo: publicKeyOf(key),
    extensions: new x509.Extensions([
      extension(x509.id_ce_subjectKeyIdentifier, new x509.SubjectKeyIdentifier(keyId(key))),
      authorityKeyId(issuer.key),
      ...extensions,
    ]),
  });
  const signatureValue = signatureOf(tbsCertificate, issuer.key);
  return new X509Certificate(
    toDer(new x509.Certificate({ tbsCertificate, signatureAlgorithm, signatureValue })),
  );
}

function signatureOf(body: object, key: Authority['key']): ArrayBuffer {
  const bytes = toDer(body);
  return bufferOf('sign' in key ? key.sign(bytes) : sign('sha256', bytes, key));
}

/** Converts a P-256 signature from the 64 bytes of r and s, as PKCS #11 returns it, to DER. */
export function derSignature(raw: Uint8Array): Uint8Array {
  const { asn1 } = libraries();
  const value = [raw.subarray(0, 32), raw.subarray(32)].map((half) =>
    asn1.Integer.fromBigInt(`0x${Buffer.from(half).toString('hex')}`),
  );
  return toDer(new asn1.Sequence({ value }));
}

function publicKeyOf(key: Authority['key']): X509.SubjectPublicKeyInfo {
  const { schema, x509 } = libraries();
  const publicKey = 'sign' in key ? key.publicKey : createPublicKey(key);
  return schema.AsnConvert.parse(
    publicKey.export({ type: 'spki', format: 'der' }),
    x509.SubjectPublicKeyInfo,
  );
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

function keyId(key: Authority['key']): Uint8Array {
  return createHash('sha1')
    .update(Buffer.from(publicKeyOf(key).subjectPublicKey))
    .digest();
}

function authorityKeyId(key: Authority['key']): X509.Extension {
  const { x509 } = libraries();
  const keyIdentifier = new x509.KeyIdentifier(keyId(key));
  return extension(
    x509.id_ce_authorityKeyIdentifier,
    new x509.AuthorityKeyIdentifier({ keyIdentifier }),
  );
}

function distinguishedName(name: string): X509.Name {
  const { x509 } = libraries();
  const value = new x509.AttributeValue({ utf8String: name });
  const attribute = new x509.AttributeTypeAndValue({ type: commonName, value });
  return new x509.Name([new x509.RelativeDistinguishedName([attribute])]);
}

function subjectOf({ raw }: X509Certificate): X509.Name {
  const { schema, x509 } = libraries();
  return schema.AsnConvert.parse(raw, x509.Certificate).tbsCertificate.subject;
}

/** Copies the bytes, because they may be only a part of their buffer. */
function bufferOf(bytes: Uint8Array): ArrayBuffer {
  return Uint8Array.from(bytes).buffer;
}
