import { createHash, timingSafeEqual } from 'node:crypto';
import { once, setMaxListeners } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { toHex } from '@themisdb/base';
import { embeddedCaller, Session, unrestricted } from '@themisdb/database';
import { decodeString } from '@themisdb/pgwire';
import { themisError } from '@themisdb/protocol';
import { sqlError } from '@themisdb/sql';
import {
  lockRows,
  runJsonStatement,
  type Monitor,
  type SqlEngine,
  type SqlSession,
} from '@themisdb/sql-session';
import { cancelledByUser, shuttingDown } from '../contract/sql-connections.ts';
import { PostgresListener } from '../postgres/listener.ts';
import type { ClientFacts } from '../postgres/startup.ts';
import type { Wire } from '../postgres/wire.ts';
import type { Lifetime } from './lifetime.ts';
import { LocalSocket } from './local-socket.ts';
import type { ListenOptions, PgConfig, SqlListener } from './types.ts';

const superuser = 'postgres';
const host = '127.0.0.1';
/** How long `close` waits for a statement, whose client may have stopped reading. */
const drainMsMax = 5000;

/** The PostgreSQL connections of an embedded database. */
export class Connections {
  readonly #sql: SqlEngine;
  readonly #lifetime: Lifetime;
  readonly #listener: PostgresListener;
  readonly #sockets = new Set<LocalSocket>();
  readonly #stopping = new AbortController();
  readonly #ports = new Set<SqlListener>();
  /** The password that each client of a port has to give. */
  readonly #passwords = new WeakMap<ClientFacts, string>();

  constructor(sql: SqlEngine, lifetime: Lifetime) {
    const { database } = sql;
    const { env, isAllowed } = database;
    const { transactionIdleMs } = database.limits;
    this.#sql = sql;
    this.#lifetime = lifetime;
    setMaxListeners(0, this.#stopping.signal);

    this.#listener = new PostgresListener({
      services: {
        env,
        database,
        sql,
        isAllowed,
        config: {
          limits: { transactionIdleMs, receiveTimeoutMs: transactionIdleMs, bodyBytesMax: 2 ** 28 },
        },
        sqlConnections: new Map(),
        tracer: undefined,
        stopping: this.#stopping.signal,
        stopNow: this.#stopping.signal,
        onBrokenInvariant: (error) => lifetime.onFault(error),
        onBug() {},
      },
      logIn: (wire, client, user) => this.#logIn(wire, client, user).then(() => unrestricted),
      sessionHooks: ({ namespace, principal }) => ({
        routing: {
          async forward(statement, signal) {
            const session = new Session(database, embeddedCaller(namespace, principal, signal));
            return (await runJsonStatement(sql, session, statement)).value;
          },
        },
      }),
    });
  }

  async #logIn(wire: Wire, client: ClientFacts, user: string): Promise<void> {
    const password = this.#passwords.get(client);
    if (password !== undefined) {
      wire.out.authentication('password');
      await wire.flush();
      const frame = await wire.read();
      if (frame?.type !== 'p' || !timingSafeEqual(hashOf(decodeString(frame)), hashOf(password)))
        throw sqlError('28P01', `password authentication failed for user "${user}"`, {
          hint: 'Use the URL that listen() has returned.',
        });
    }
    // A misspelled role must not become the superuser.
    if (user !== superuser && !this.#sql.database.privileges.directory.roles().has(user))
      throw sqlError('28000', `role "${user}" does not exist`);
  }

  pgConfig(database: string, user: string = superuser): PgConfig {
    const stream = (): LocalSocket =>
      new LocalSocket((socket) => {
        this.#sql.database.mustBeOpen();
        this.#sockets.add(socket.once('close', () => this.#sockets.delete(socket)));
        this.#listener.accept(socket.peer!, { address: host });
      }, this.#lifetime);
    return { stream, user, database, ssl: false };
  }

  async listen(name: string, options: ListenOptions = {}): Promise<SqlListener> {
    const { database } = this.#sql;
    const { port = 0, password = toHex(database.env.random.bytes(16)) } = options;
    const sockets = new Set<Socket>();
    const server = createServer({ noDelay: true }, (socket) => {
      const client = { address: host };
      this.#passwords.set(client, password);
      sockets.add(socket.once('close', () => sockets.delete(socket)));
      this.#listener.accept(socket, client);
    });
    try {
      await once(server.listen(port, host), 'listening');
    } catch (cause) {
      throw themisError('CONFIG_INVALID', {
        message: `cannot listen on port ${port} (${(cause as Error).message}); give another port, or none`,
        cause,
      });
    }
    server.on('error', (error) =>
      database.env.log.write('warn', 'a connection could not be accepted', { error }),
    );
    const listener: SqlListener = {
      url: `postgres://${superuser}:${encodeURIComponent(password)}@${host}:${(server.address() as AddressInfo).port}/${name}`,
      close: async () => {
        this.#ports.delete(listener);
        for (const socket of sockets) socket.destroy();
        await new Promise((resolve) => server.close(resolve));
      },
    };
    this.#ports.add(listener);
    if (database.closing.aborted) await listener.close();
    database.mustBeOpen();
    return listener;
  }

  /** Cancels the running statements, and lets each report its own outcome, which can be a commit. */
  async #drain(): Promise<void> {
    const { sessions, database } = this.#sql;
    const { clock, timers } = database.env;
    const endMs = clock.monotonicMs() + drainMsMax;
    for (let isBusy = sessions.size > 0; isBusy && clock.monotonicMs() < endMs;) {
      isBusy = [...sessions].some((session) => session.activity.isBusy);
      for (const session of sessions) session.abort(sqlError('57P01', 'the database is closed'));
      if (isBusy) await timers.sleep(1);
    }
  }

  async close(): Promise<void> {
    for (const socket of this.#sockets) socket.holdInput();
    await this.#drain();
    await Promise.all([...this.#sockets].map((socket) => socket.detach()));
    this.#stopping.abort();
    await this.#listener.close();
    for (const port of this.#ports) await port.close();
  }
}

const hashOf = (text: string): Buffer => createHash('sha256').update(text).digest();

/** A superuser sees and signals all connections, and another role its own. */
export function localMonitor(own: SqlSession): Monitor {
  const visible = (): SqlSession[] =>
    [...own.engine.sessions].filter(
      ({ roles }) => own.roles.isSuperuser || roles.loginName === own.roles.loginName,
    );
  return {
    collect: async () => ({
      sessions: visible().map((each) => each.describe()),
      locks: lockRows(own.engine.sessions, own.access.namespace),
      unreachable: [],
    }),
    pidsIn: async (namespace) =>
      [...own.engine.sessions]
        .filter(({ access }) => access.namespace === namespace)
        .map(({ backendPid }) => backendPid),
    async signal(pid, signal) {
      const session = visible().find(({ backendPid }) => backendPid === pid);
      if (signal === 'cancel') session?.cancel(cancelledByUser());
      else session?.terminate(shuttingDown());
      return session !== undefined;
    },
  };
}
