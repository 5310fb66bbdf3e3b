import { createPrivateKey, type X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import {
  nodeProfileError,
  identityOf,
  isIssuedBy,
  readCertificates,
  readRevokedSerials,
  type Identity,
} from '@themisdb/pki';
import { themisError } from '@themisdb/protocol';
import { KeyPassphrases } from '../config/key-passphrases.ts';
import { isPrivateFile } from '../config/private-file.ts';

/** The file of the certificate authority that must have issued each kind of certificate. */
const authorityFiles: Readonly<Record<Identity['kind'], string>> = {
  node: 'nodes.crt',
  operator: 'operators.crt',
  user: 'users.crt',
};

/**
 * The contents of the `certs` folder: this node's certificate and key, the root CA and the three
 * intermediate CAs. A CA file may hold several certificates, for example during a rotation.
 */
export class Certificates {
  readonly identity: Identity;
  /** Host names and addresses in the certificate of this node. */
  readonly hosts: readonly string[];
  readonly expiresMs: number;
  readonly serial: string;
  /** The TLS options for both incoming and outgoing connections. */
  readonly context: SecureContextOptions;
  /** The serial numbers in `crl.pem`, and the size of that file. */
  readonly revoked: ReadonlySet<string>;
  readonly crlBytes: number;
  readonly own: X509Certificate;
  readonly roots: readonly X509Certificate[];
  readonly authorities: Readonly<Record<Identity['kind'], readonly X509Certificate[]>>;
  readonly #ownHosts: readonly string[];
  readonly #public: { certificate: X509Certificate; context: SecureContext } | undefined;

  private constructor(folder: string, passphrases: KeyPassphrases) {
    const has = (name: string): boolean => existsSync(join(folder, name));
    const all = (name: string): X509Certificate[] => parse(folder, name, readText(folder, name));
    const { node, operator, user } = authorityFiles;
    this.authorities = { node: all(node), operator: all(operator), user: all(user) };
    const { certificate, ...own } = readPair(folder, 'node', passphrases);
    const identity = identityOf(certificate);
    const fault = faultOf(certificate, identity, this.authorities.node);
    if (fault !== undefined) throw invalid(folder, 'node.crt', fault);
    this.identity = identity!;
    this.expiresMs = Date.parse(certificate.validTo);
    this.serial = certificate.serialNumber;
    this.own = certificate;
    this.roots = all('root.crt');
    // The intermediates are trusted directly, so peers need not send their chain.
    const ca = [this.roots, ...Object.values(this.authorities)].flat().map(String);
    this.context = { ...own, ca: [...new Set(ca)], minVersion: 'TLSv1.3' };
    contextOf(folder, 'node.crt', this.context);
    const http = has('http.crt') ? readPair(folder, 'http', passphrases) : undefined;
    this.#public = http && {
      certificate: http.certificate,
      context: contextOf(folder, 'http.crt', { ...this.context, ...http }),
    };
    this.#ownHosts = hostsOf(certificate);
    this.hosts = [...this.#ownHosts, ...(http === undefined ? [] : hostsOf(http.certificate))];
    const crl = has('crl.pem') ? readText(folder, 'crl.pem') : undefined;
    const serials = crl === undefined ? [] : readRevokedSerials(crl);
    if (serials === undefined)
      throw invalid(folder, 'crl.pem', 'it is not a revocation list in PEM form');
    this.revoked = new Set(serials);
    this.crlBytes = crl?.length ?? 0;
  }

  /** @throws CONFIG_INVALID if a file is missing, damaged or inconsistent with the others. */
  static read(folder: string, passphrases: KeyPassphrases = new KeyPassphrases()): Certificates {
    return new Certificates(folder, passphrases);
  }

  /**
   * Chooses the certificate for the server name that a client requests (SNI). Returns the TLS context of
   * `http.crt`, a certificate from a public CA, if it covers that name and the node's own certificate
   * does not.
   */
  publicContext(name: string): SecureContext | undefined {
    if (this.#ownHosts.includes(name) || !/^[\w.-]+$/.test(name)) return undefined;
    return this.#public?.certificate.checkHost(name) === undefined
      ? undefined
      : this.#public.context;
  }

  /**
   * Returns a certificate's holder, or undefined unless the CA for its kind issued it. Validity dates
   * are not checked.
   */
  identify(certificate: X509Certificate): Identity | undefined {
    const identity = identityOf(certificate);
    if (identity === undefined || identity.cluster !== this.identity.cluster) return undefined;
    return this.authorities[identity.kind].some((one) => isIssuedBy(certificate, one))
      ? identity
      : undefined;
  }
}

function hostsOf({ subjectAltName = '' }: X509Certificate): readonly string[] {
  return subjectAltName
    .split(', ')
    .flatMap((name) => /^(?:DNS|IP Address):(.+)$/.exec(name)?.[1] ?? []);
}

/**
 * The OIDs of the key usages serverAuth and clientAuth. A node needs both, because it accepts and opens
 * connections.
 */
const nodeUsages = ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2'];
const clockLeewayMs = 60_000;

function faultOf(
  certificate: X509Certificate,
  identity: Identity | undefined,
  authorities: readonly X509Certificate[],
): string | undefined {
  const { validFrom, validTo } = certificate;
  const usages = (certificate.keyUsage as string[] | undefined) ?? nodeUsages;
  if (identity?.kind !== 'node') {
    return 'it is not the certificate of a node, which must not be a CA and must have exactly one URI, urn:themis:node:<cluster>:<number>';
  }
  if (!authorities.some((one) => isIssuedBy(certificate, one)))
    return `${authorityFiles.node} did not issue it`;
  if (!nodeUsages.every((one) => usages.includes(one)))
    return 'it needs both usages, serverAuth and clientAuth';
  if (Date.parse(validTo) <= Date.now()) {
    return `it expired on ${validTo}; make a new one with: themisdb secure --renew`;
  }
  if (Date.parse(validFrom) > Date.now() + clockLeewayMs) {
    return `it is not valid before ${validFrom}; compare the clocks of this machine and of the authority`;
  }
  return nodeProfileError(identity);
}

function readPair(
  folder: string,
  name: string,
  passphrases: KeyPassphrases,
): { certificate: X509Certificate; cert: string; key: string } {
  const [cert, stored] = [readText(folder, `${name}.crt`), readText(folder, `${name}.key`)];
  mustBePrivate(folder, `${name}.key`);
  const certificate = parse(folder, `${name}.crt`, cert)[0]!;
  const key = passphrases.unlock(stored, certificate);
  try {
    if (certificate.checkPrivateKey(createPrivateKey(key))) return { certificate, cert, key };
  } catch {
    throw invalid(folder, `${name}.key`, 'it is not a key in PEM form');
  }
  throw invalid(folder, `${name}.crt`, `${name}.key belongs to another one`);
}

/**
 * Builds the context early, so that OpenSSL's own checks, such as key length, cannot fail later in a
 * listening server.
 */
function contextOf(folder: string, name: string, options: SecureContextOptions): SecureContext {
  try {
    return createSecureContext(options);
  } catch (error) {
    throw invalid(folder, name, `TLS cannot use it: ${(error as Error).message}`);
  }
}

function readText(folder: string, name: string): string {
  try {
    return readFileSync(join(folder, name), 'utf8');
  } catch (error) {
    throw invalid(folder, name, (error as NodeJS.ErrnoException).code ?? String(error));
  }
}

function parse(folder: string, name: string, text: string): X509Certificate[] {
  const certificates = readCertificates(text);
  if (certificates !== undefined) return certificates;
  throw invalid(folder, name, 'it is not a certificate in PEM form, or it is truncated');
}

function mustBePrivate(folder: string, name: string): void {
  const path = join(folder, name);
  if (isPrivateFile(path)) return;
  throw invalid(folder, name, `others can read it; run: chmod 600 ${path}`);
}

function invalid(folder: string, name: string, why: string): Error {
  return themisError('CONFIG_INVALID', {
    message: `certs: ${join(folder, name)}: ${why}`,
    details: { file: join(folder, name) },
  });
}
