import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { mustSupport } from '@themisdb/database';
import { themisError } from '@themisdb/protocol';
import { localAddress, localSuperuser } from '../contract/local-clients.ts';
import type { Backend } from '../sharing/backend.ts';
import { PipeEnd } from '../sharing/pipe.ts';
import type { Lifetime } from './lifetime.ts';
import { LocalSocket } from './local-socket.ts';
import type { ListenOptions, PgConfig, SqlListener } from './types.ts';

/** The clients that this process connects to an embedded database, with and without a port. */
export class Connections {
  readonly #accept: Backend['accept'];
  readonly #lifetime: Lifetime;
  readonly #sockets = new Set<LocalSocket>();
  readonly #ports = new Set<SqlListener>();
  readonly #mountPassword = randomBytes(16).toString('hex');
  #isClosed = false;

  constructor(accept: Backend['accept'], lifetime: Lifetime) {
    this.#accept = accept;
    this.#lifetime = lifetime;
  }

  /** @param closed Its reason refuses new connections. */
  pgConfig(database: string, given: readonly unknown[], closed: AbortSignal): PgConfig {
    const user = given.length === 0 ? localSuperuser : given[0];
    // Without a name, node-postgres would take that of the operating system's user.
    if (typeof user !== 'string' || user === '')
      throw themisError('INVALID_FIELD', {
        message: `the role of pgConfig() is ${JSON.stringify(user)}; give the name of a role, or no argument for the superuser`,
      });
    const stream = (): LocalSocket =>
      new LocalSocket((socket) => {
        closed.throwIfAborted();
        this.#mustBeOpen();
        this.#sockets.add(socket.once('close', () => this.#sockets.delete(socket)));
        this.#accept(socket.peer!, {});
      }, this.#lifetime);
    return { stream, user, database, ssl: false };
  }

  /** Returns a connection for one request to a mounted path. @param closed Its reason refuses the connection. */
  connectMounted(closed: AbortSignal): Duplex {
    closed.throwIfAborted();
    this.#mustBeOpen();
    const own = new PipeEnd();
    const peer = Object.assign(own.makePeer(), { setTimeout: () => peer });
    const end = (): void => void own.destroy();
    closed.addEventListener('abort', end);
    own.once('close', () => closed.removeEventListener('abort', end));
    // A password tells HTTP from the clients of `pgConfig()`. Nobody learns this one.
    this.#accept(peer, { password: this.#mountPassword, isMounted: true });
    return own;
  }

  async listen(database: string, options: ListenOptions = {}): Promise<SqlListener> {
    mustSupport(options, { port: true, password: true, origins: true });
    const { port = 0, password = randomBytes(16).toString('hex'), origins = [] } = options;
    mustBeOrigins(origins);
    if (typeof password !== 'string' || password === '')
      throw themisError('INVALID_FIELD', {
        message:
          'the password of listen() must be a text that is not empty; omit it for a random one',
      });
    const sockets = new Set<Socket>();
    const server = createServer({ noDelay: true }, (socket) => {
      sockets.add(socket.once('close', () => sockets.delete(socket)));
      this.#accept(socket, { password, origins });
    });
    try {
      await once(server.listen(port, localAddress), 'listening');
    } catch (cause) {
      throw themisError('CONFIG_INVALID', {
        message: `cannot listen on port ${port} (${(cause as Error).message}); give another port, or none`,
        cause,
      });
    }
    // A connection that cannot be accepted fails for its client.
    server.on('error', () => undefined);
    const host = `${localAddress}:${(server.address() as AddressInfo).port}`;
    const listener: SqlListener = {
      url: `postgres://${localSuperuser}:${encodeURIComponent(password)}@${host}/${database}`,
      httpUrl: `http://${host}`,
      consoleUrl: `http://${host}/ui#code=${encodeURIComponent(password)}`,
      password,
      close: async () => {
        this.#ports.delete(listener);
        for (const socket of sockets) socket.destroy();
        await new Promise((resolve) => server.close(resolve));
      },
    };
    this.#ports.add(listener);
    if (this.#isClosed) await listener.close();
    this.#mustBeOpen();
    return listener;
  }

  #mustBeOpen(): void {
    if (this.#isClosed) throw themisError('SHUTTING_DOWN', { message: 'the database is closed' });
  }

  /** The first step of closing: no further statement reaches the database. */
  holdInput(): void {
    this.#isClosed = true;
    for (const socket of this.#sockets) socket.holdInput();
  }

  /** The second step, once the running statements have ended: the sockets refuse statements themselves. */
  async detach(): Promise<void> {
    const sockets = [...this.#sockets];
    this.#sockets.clear();
    await Promise.all(sockets.map((socket) => socket.detach()));
  }

  async closePorts(): Promise<void> {
    for (const port of this.#ports) await port.close();
  }
}

function mustBeOrigins(origins: readonly string[]): void {
  const isOrigin = (text: string): boolean => URL.canParse(text) && new URL(text).origin === text;
  if (Array.isArray(origins) && origins.every(isOrigin)) return;
  throw themisError('INVALID_FIELD', {
    message: `the option origins is ${JSON.stringify(origins)}; give a list of origins as browsers send them, such as ["http://localhost:3000"]`,
  });
}
