import type { X509Certificate } from 'node:crypto';
import { statSync } from 'node:fs';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import type { Env } from '@themisdb/base';
import { uriOf, type Profile } from '@themisdb/pki';
import { themisError } from '@themisdb/protocol';
import type { ServerConfig } from '../config/server-config.ts';
import { Certificates } from './certificates.ts';
import { misfitOf, type NodeSettings } from './node-profile.ts';

const shownMax = 1000;
const pollMs = 1000;
const watched = [
  'node.crt',
  'node.key',
  'root.crt',
  'nodes.crt',
  'operators.crt',
  'users.crt',
  'http.crt',
  'http.key',
  'crl.pem',
];

/** How long a connection may last that a certificate was shown for. */
interface Watched {
  readonly certificate: X509Certificate;
  readonly serial: string;
  readonly expiresMs: number;
}

/**
 * The certificates of this node as they are now, and the connections that others have proved themselves on. New files are taken without a restart as soon as they fit
 * together; until then the old ones stay in force.
 */
export class CertificateFolder {
  readonly #folder: string;
  readonly #env: Pick<Env, 'clock' | 'timers' | 'log'>;
  readonly #listeners: ((certificates: Certificates) => void)[] = [];
  #current: Certificates;
  #seen: string;
  #settings: NodeSettings | undefined;
  /** The profile that each other member has shown last, by its number in the cluster. */
  readonly members: Map<number, Profile> = new Map<number, Profile>();
  #isClosed = false;
  readonly #connections = new Map<Socket, Watched>();
  readonly #shown = new Map<string, X509Certificate>();
  /** Tells whether a certificate was revoked, by its serial number. */
  readonly isRevoked = (serial: string): boolean =>
    this.#current.revoked.has(serial) || this.isRevokedByOrder(serial);
  isRevokedByOrder: (serial: string) => boolean = () => false;
  /** Told of each certificate that the other end of a connection shows; `who` is undefined if it is refused. */
  onHandshake: (socket: Socket, who: string | undefined) => void = () => undefined;

  /** CONFIG_INVALID if the files cannot be used. */
  constructor(folder: string, env: Pick<Env, 'clock' | 'timers' | 'log'>) {
    this.#folder = folder;
    this.#env = env;
    this.#seen = this.#stamp();
    this.#current = Certificates.read(folder);
    this.#poll();
  }

  get current(): Certificates {
    return this.#current;
  }

  /** The certificate that each other holder has shown last. */
  get shown(): Iterable<X509Certificate> {
    return this.#shown.values();
  }

  /** Ends the connection when the certificate that the other end has shown expires or is revoked. */
  watch(socket: Socket, certificate: X509Certificate): void {
    const { serialNumber: serial, validTo } = certificate;
    this.#connections.set(socket, { certificate, serial, expiresMs: Date.parse(validTo) });
    this.#shown.set(/URI:[^,]+/.exec(certificate.subjectAltName ?? '')?.[0] ?? serial, certificate);
    if (this.#shown.size > shownMax) this.#shown.delete(this.#shown.keys().next().value!);
    socket.once('close', () => this.#connections.delete(socket));
  }

  /** Ends the connections whose certificates count no more. */
  endInvalid(): void {
    const now = this.#env.clock.nowMs();
    for (const [socket, { serial, expiresMs }] of this.#connections) {
      if (expiresMs <= now || this.isRevoked(serial)) socket.destroy();
    }
  }

  /** Calls `listener` with each new set of certificates. */
  onChange(listener: (certificates: Certificates) => void): void {
    this.#listeners.push(listener);
  }

  /** The folder of the setting `certs`, checked against the cluster settings; undefined without one. */
  static of(
    config: NodeSettings & Pick<ServerConfig, 'certs'>,
    env: Pick<Env, 'clock' | 'timers' | 'log'>,
  ): CertificateFolder | undefined {
    if (config.certs === '') return undefined;
    const folder = new CertificateFolder(config.certs, env);
    folder.#settings = config;
    const misfit = misfitOf(folder.current.identity, config);
    if (misfit === undefined) return folder;
    folder.close();
    throw themisError('CONFIG_INVALID', { message: `certs: ${config.certs} ${misfit}` });
  }

  close(): void {
    this.#isClosed = true;
  }

  #poll(): void {
    this.#env.timers.after(pollMs, () => {
      if (this.#isClosed) return;
      this.#look();
      this.endInvalid();
      this.#poll();
    });
  }

  #look(): void {
    const stamp = this.#stamp();
    if (stamp === this.#seen) return;
    this.#seen = stamp;
    const { log } = this.#env;
    const before = JSON.stringify(this.#current.identity);
    try {
      const next = Certificates.read(this.#folder);
      const [old, named] = [uriOf(this.#current.identity), uriOf(next.identity)];
      if (named !== old) throw new Error(`node.crt is for ${named}, and this is ${old}`);
      const misfit = this.#settings && misfitOf(next.identity, this.#settings);
      if (misfit !== undefined) throw new Error(`node.crt ${misfit}`);
      this.#current = next;
    } catch (error) {
      log.write('warn', 'the new certificates cannot be used; the old ones stay in force', {
        error: (error as Error).message,
      });
      return;
    }
    const expires = new Date(this.#current.expiresMs).toISOString();
    log.write('info', 'new certificates are in force', { expires });
    for (const listener of this.#listeners) listener(this.#current);
    // An authority may have been taken out. Other nodes learn of new limits only by a handshake.
    const hasNewLimits = JSON.stringify(this.#current.identity) !== before;
    for (const [socket, { certificate }] of this.#connections) {
      const kind = this.#current.identify(certificate)?.kind;
      if (kind === undefined || (kind === 'node' && hasNewLimits)) socket.destroy();
    }
  }

  /** Differs whenever a file was written. */
  #stamp(): string {
    const times = watched.map((name) => {
      const stats = statSync(join(this.#folder, name), { throwIfNoEntry: false });
      return `${stats?.mtimeMs} ${stats?.size} ${stats?.mode}`;
    });
    return times.join();
  }
}
