import type { X509Certificate } from 'node:crypto';
import { statSync } from 'node:fs';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import type { Env } from '@themisdb/base';
import { uriOf, type Profile } from '@themisdb/pki';
import { themisError } from '@themisdb/protocol';
import { LRUCache } from 'lru-cache';
import { KeyPassphrases } from '../config/key-passphrases.ts';
import type { ServerConfig } from '../config/server-config.ts';
import { Certificates } from './certificates.ts';
import { mismatchOf, type NodeSettings } from './node-profile.ts';

const peerCertificatesMax = 1000;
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

/**
 * The peer certificate of a connection. The connection is closed when the certificate expires or is
 * revoked.
 */
interface Watched {
  readonly certificate: X509Certificate;
  readonly serial: string;
  readonly expiresMs: number;
}

/**
 * This node's current certificates, and the connections authenticated against them. Changed files are
 * reloaded without a restart as soon as they are consistent; until then the old certificates stay in
 * use.
 */
export class CertificateFolder {
  readonly #folder: string;
  readonly #passphrases: KeyPassphrases | undefined;
  readonly #env: Pick<Env, 'clock' | 'timers' | 'log'>;
  readonly #listeners: ((certificates: Certificates) => void)[] = [];
  #current: Certificates;
  #seen: string;
  #settings: NodeSettings | undefined;
  /**
   * For each other cluster member, by node ID, the restrictions in the certificate that it presented
   * most recently.
   */
  readonly members: Map<number, Profile> = new Map<number, Profile>();
  #isClosed = false;
  readonly #connections = new Map<Socket, Watched>();
  readonly #peerCertificates = new LRUCache<string, X509Certificate>({ max: peerCertificatesMax });
  /** Whether the certificate with this serial number is revoked. */
  readonly isRevoked = (serial: string): boolean =>
    this.#current.revoked.has(serial) || this.isRevokedByCluster(serial);
  isRevokedByCluster: (serial: string) => boolean = () => false;
  /** Called when another node refuses a certificate of this one as revoked. */
  onOwnRevocation: (serial: string) => void = () => undefined;
  /**
   * Called for each certificate that a peer presents; `who` is undefined if the certificate is rejected.
   */
  onHandshake: (socket: Socket, who: string | undefined) => void = () => undefined;

  /** @throws CONFIG_INVALID if the files cannot be used. */
  constructor(
    folder: string,
    env: Pick<Env, 'clock' | 'timers' | 'log'>,
    passphrases?: KeyPassphrases,
  ) {
    this.#passphrases = passphrases;
    this.#folder = folder;
    this.#env = env;
    this.#seen = this.#stamp();
    this.#current = Certificates.read(folder, passphrases);
    this.#poll();
  }

  get current(): Certificates {
    return this.#current;
  }

  /** The most recent certificate that each peer has presented. */
  get peerCertificates(): Iterable<X509Certificate> {
    return [...this.#peerCertificates.values()].reverse();
  }

  /** Registers a connection, so that it is closed when the peer's certificate expires or is revoked. */
  watch(socket: Socket, certificate: X509Certificate): void {
    const { serialNumber: serial, validTo } = certificate;
    this.#connections.set(socket, { certificate, serial, expiresMs: Date.parse(validTo) });
    this.#peerCertificates.set(
      /URI:[^,]+/.exec(certificate.subjectAltName ?? '')?.[0] ?? serial,
      certificate,
    );
    socket.once('close', () => this.#connections.delete(socket));
  }

  /** Closes the connections whose certificates have expired or are revoked. */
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

  /**
   * Opens the folder in the setting `certs` and checks it against the cluster settings. Returns
   * undefined if it is unset.
   */
  static of(
    config: NodeSettings & Pick<ServerConfig, 'certs' | 'keyPassphrase' | 'keyPassphraseCommand'>,
    env: Pick<Env, 'clock' | 'timers' | 'log'>,
  ): CertificateFolder | undefined {
    if (config.certs === '') return undefined;
    const folder = new CertificateFolder(config.certs, env, new KeyPassphrases(config));
    folder.#settings = config;
    const mismatch = mismatchOf(folder.current.identity, config);
    if (mismatch === undefined) return folder;
    folder.close();
    throw themisError('CONFIG_INVALID', { message: `certs: ${config.certs} ${mismatch}` });
  }

  close(): void {
    this.#isClosed = true;
  }

  #poll(): void {
    this.#env.timers.after(pollMs, () => {
      if (this.#isClosed) return;
      this.#checkForChanges();
      this.endInvalid();
      this.#poll();
    });
  }

  #checkForChanges(): void {
    const stamp = this.#stamp();
    if (stamp === this.#seen) return;
    this.#seen = stamp;
    const { log } = this.#env;
    const before = JSON.stringify(this.#current.identity);
    try {
      const next = Certificates.read(this.#folder, this.#passphrases);
      const [old, named] = [uriOf(this.#current.identity), uriOf(next.identity)];
      if (named !== old) throw new Error(`node.crt is for ${named}, and this is ${old}`);
      const mismatch = this.#settings && mismatchOf(next.identity, this.#settings);
      if (mismatch !== undefined) throw new Error(`node.crt ${mismatch}`);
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
    // Close the connections whose certificate authority has been removed. If the restrictions in this
    // node's own certificate have changed, also close the connections to other nodes. Those nodes see
    // the new certificate only when they reconnect.
    const hasNewLimits = JSON.stringify(this.#current.identity) !== before;
    for (const [socket, { certificate }] of this.#connections) {
      const kind = this.#current.identify(certificate)?.kind;
      if (kind === undefined || (kind === 'node' && hasNewLimits)) socket.destroy();
    }
  }

  /** Returns a fingerprint that changes whenever a file is written. */
  #stamp(): string {
    const times = watched.map((name) => {
      const stats = statSync(join(this.#folder, name), { throwIfNoEntry: false });
      return `${stats?.mtimeMs} ${stats?.size} ${stats?.mode}`;
    });
    return times.join();
  }
}
