import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { SecureContextOptions } from 'node:tls';
import { identityOf, isIssuedBy, type Identity } from '@themisdb/pki';
import { themisError } from '@themisdb/protocol';

/** Which authority has to have issued the certificates of each kind. */
const authorityFiles: Readonly<Record<Identity['kind'], string>> = {
  node: 'nodes.crt',
  operator: 'operators.crt',
  user: 'users.crt',
};

/**
 * The folder of the setting `certs`: the certificate and key of this node, the root, and the three
 * authorities below it.
 */
export class Certificates {
  readonly identity: Identity;
  /** Host names and addresses in the certificate of this node. */
  readonly hosts: readonly string[];
  readonly expiresMs: number;
  readonly serial: string;
  /** Everything TLS needs for both ends of a connection. */
  readonly context: SecureContextOptions;
  readonly own: X509Certificate;
  readonly authorities: Readonly<Record<Identity['kind'], X509Certificate>>;

  private constructor(
    certificate: X509Certificate,
    identity: Identity,
    parts: {
      readonly context: SecureContextOptions;
      readonly authorities: Readonly<Record<Identity['kind'], X509Certificate>>;
    },
  ) {
    this.identity = identity;
    this.hosts = (certificate.subjectAltName ?? '')
      .split(', ')
      .flatMap((name) => /^(?:DNS|IP Address):(.+)$/.exec(name)?.[1] ?? []);
    this.expiresMs = Date.parse(certificate.validTo);
    this.serial = certificate.serialNumber;
    this.context = parts.context;
    this.own = certificate;
    this.authorities = parts.authorities;
  }

  get root(): X509Certificate {
    return new X509Certificate(this.context.ca as string);
  }

  /** CONFIG_INVALID if a file is missing, damaged or does not fit the others. */
  static read(folder: string): Certificates {
    const text = (name: string): string => readText(folder, name);
    const authority = (kind: Identity['kind']): X509Certificate =>
      parse(folder, authorityFiles[kind], text(authorityFiles[kind]));
    const authorities = {
      node: authority('node'),
      operator: authority('operator'),
      user: authority('user'),
    };
    const [cert, key, ca] = [text('node.crt'), text('node.key'), text('root.crt')];
    mustBePrivate(folder, 'node.key');
    const certificate = parse(folder, 'node.crt', cert);
    const identity = identityOf(certificate);
    const fault = faultOf(certificate, identity, { key, authority: authorities.node });
    if (fault !== undefined) throw invalid(folder, 'node.crt', fault);
    const context = { cert, key, ca, minVersion: 'TLSv1.3' } as const;
    return new Certificates(certificate, identity!, { context, authorities });
  }

  /**
   * Finds out whose certificate the other end of a connection has shown, which TLS has verified. Undefined
   * if the authority for its kind did not issue it.
   */
  identify(certificate: X509Certificate): Identity | undefined {
    const identity = identityOf(certificate);
    if (identity === undefined || identity.cluster !== this.identity.cluster) return undefined;
    return isIssuedBy(certificate, this.authorities[identity.kind]) ? identity : undefined;
  }
}

function faultOf(
  certificate: X509Certificate,
  identity: Identity | undefined,
  { key, authority }: { readonly key: string; readonly authority: X509Certificate },
): string | undefined {
  if (identity?.kind !== 'node') return 'it is not the certificate of a node';
  if (!isIssuedBy(certificate, authority)) return `${authorityFiles.node} did not issue it`;
  if (!certificate.checkPrivateKey(createPrivateKey(key))) return 'node.key belongs to another one';
  if (Date.parse(certificate.validTo) <= Date.now()) {
    return `it expired on ${certificate.validTo}; make a new one with: themisdb secure --renew`;
  }
  return undefined;
}

function readText(folder: string, name: string): string {
  try {
    return readFileSync(join(folder, name), 'utf8');
  } catch (error) {
    throw invalid(folder, name, (error as NodeJS.ErrnoException).code ?? String(error));
  }
}

function parse(folder: string, name: string, text: string): X509Certificate {
  try {
    return new X509Certificate(text);
  } catch {
    throw invalid(folder, name, 'it is not a certificate in PEM form');
  }
}

/** Windows has no such modes. */
function mustBePrivate(folder: string, name: string): void {
  if (process.platform === 'win32') return;
  const path = join(folder, name);
  if ((statSync(path).mode & 0o077) === 0) return;
  throw invalid(folder, name, `others can read it; run: chmod 600 ${path}`);
}

function invalid(folder: string, name: string, why: string): Error {
  return themisError('CONFIG_INVALID', {
    message: `certs: ${join(folder, name)}: ${why}`,
    details: { file: join(folder, name) },
  });
}
