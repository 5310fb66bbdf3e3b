import { databaseNameOf, limitsOf } from '@themisdb/catalog';
import { defaultNamespace, accountKinds } from '@themisdb/protocol';
import { mustAcceptConnections } from '@themisdb/sql-session';
import type { Duplex } from 'node:stream';
import { hasCode, isThemisError } from '@themisdb/base';
import {
  allNamespaces,
  managesLimits,
  mustBeAllowed,
  nameOf,
  type Authorizer,
} from '@themisdb/database';
import { settingsInOptions, type CancelKey, type StartupMessage } from '@themisdb/pgwire';
import { sqlError } from '@themisdb/sql';
import {
  cancelStatement,
  connectionsTo,
  idsPerNode,
  nodeTag,
  shuttingDown,
  type PostgresSocket,
} from '../contract/sql-connections.ts';
import { reportBug } from '../requests/broken-invariant.ts';
import { Connection, type Login } from './connection.ts';
import { logInLocally } from './local-login.ts';
import { namespaceOf } from './login.ts';
import { Rounds } from './rounds.ts';
import { loginTimeoutMs, readStartup, type ClientFacts } from './startup.ts';
import { Wire } from './wire.ts';
import type { PostgresHost, SqlServices } from './host.ts';

/** The PostgreSQL connections of a node, or of an embedded database. */
export class PostgresListener {
  readonly #services: SqlServices;
  readonly #loggingIn = new Set<Wire>();
  readonly #connections = new Set<Connection>();
  readonly #serving = new Set<Promise<void>>();
  readonly #host: PostgresHost;
  readonly #rounds: Rounds;
  #lastId = 0;

  constructor(host: PostgresHost) {
    const { services } = host;
    this.#host = host;
    this.#services = services;
    this.#rounds = new Rounds(services.env.timers);
    services.stopping.addEventListener('abort', () => {
      for (const wire of this.#loggingIn) wire.close(notAccepting());
      for (const connection of this.#connections) connection.terminateIfIdle(shuttingDown());
    });
    services.stopNow.addEventListener('abort', () => this.#terminateAll());
    // The node deletes its catalog next, so a running statement would find no tables.
    host.onRemoval?.(() => {
      for (const connection of this.#connections)
        connection.terminate(
          sqlError('57P01', 'this node was removed from the cluster; connect to another one'),
        );
    });
    // A commit may still take effect, which only the end of its connection can express.
    host.onDiskStall?.(() => {
      for (const connection of this.#connections)
        connection.terminateIfBusy(
          sqlError('58030', 'the disk of this node has stalled; connect to another one'),
        );
    });
  }

  /** Serves a client until its connection ends. Never rejects. */
  accept(
    socket: Duplex,
    client: ClientFacts,
    tls: Pick<PostgresSocket, 'startTls' | 'onLogin'> = {},
  ): void {
    const { env, config } = this.#services;
    const wire = new Wire(socket, env, config.limits.receiveTimeoutMs, this.#rounds);
    const serving = this.#serve(wire, client, tls)
      .catch((error: unknown) => {
        wire.close(error);
        if (isThemisError(error) && error.kind !== 'internal') return;
        env.log.write('error', 'an SQL connection failed', {
          error: error instanceof Error ? (error.stack ?? error.message) : String(error),
        });
        reportBug(error, this.#services);
      })
      .finally(() => this.#serving.delete(serving));
    this.#serving.add(serving);
  }

  async #serve(
    wire: Wire,
    client: ClientFacts,
    tls: Pick<PostgresSocket, 'startTls' | 'onLogin'>,
  ): Promise<void> {
    const timer = wire.boundary.after(loginTimeoutMs, () =>
      wire.close(sqlError('57014', 'canceling authentication due to timeout')),
    );
    let login: Login;
    this.#loggingIn.add(wire);
    try {
      const packet = await readStartup(wire, tls);
      if (packet?.type === 'cancel') await this.#cancel(packet).finally(() => wire.close());
      if (packet?.type !== 'startup') return;
      login = await this.#logIn(wire, client, packet);
      tls.onLogin?.(login.principal);
    } finally {
      timer.cancel();
      this.#loggingIn.delete(wire);
    }
    await this.#run(wire, client, login);
  }

  async #logIn(
    wire: Wire,
    client: ClientFacts,
    { major, minor, parameters }: StartupMessage,
  ): Promise<Login> {
    const services = this.#services;
    if (services.stopping.aborted) throw notAccepting();
    if (major !== 3)
      throw sqlError(
        '0A000',
        `unsupported frontend protocol ${major}.${minor}: server supports 3.0 to 3.0`,
      );
    const {
      user = '',
      database,
      options = '',
      replication = 'false',
      ...rest
    } = Object.fromEntries(parameters);
    const extensions = Object.keys(rest).filter((name) => name.startsWith('_pq_.'));
    if (minor > 0 || extensions.length > 0) wire.out.negotiateProtocolVersion(extensions);
    if (user === '') throw sqlError('28000', 'no PostgreSQL user name specified in startup packet');
    if (!/^(false|off|no|0|database)$/.test(replication))
      throw sqlError('0A000', 'physical replication connections are not supported', {
        hint: 'Use logical replication, with replication=database, or themisdb backup.',
      });
    const settings = [
      ...settingsInOptions(options),
      ...Object.entries(rest).filter(([name]) => !extensions.includes(name)),
    ];
    let who = 'anonymous';
    try {
      const principal = await (client.local === undefined
        ? this.#host.logIn!(wire, client, user)
        : logInLocally(services.database, wire, client.local, user));
      who = nameOf(principal);
      wire.out.authentication('ok');
      const namespace = await namespaceOf(services, database || user, user);
      mustBeAllowed({ principal, namespace }, 'query:run', services.isAllowed);
      // The default database always exists, and must stay reachable without the catalog shard.
      if (namespace !== defaultNamespace) await services.sql.trySyncCatalog();
      // A user who was given a namespace by its name can connect to it, and create its first table.
      const mayManage = (each: string): boolean =>
        services.isAllowed(principal, { permission: 'collection:manage', namespace: each });
      const mayBeEmpty = mayManage(namespace) && !mayManage(allNamespaces);
      mustAcceptConnections(services.database.store.catalog(), namespace, mayBeEmpty);
      return {
        principal,
        namespace,
        settings,
        isReplication: replication === 'database',
        isRelayed: client.local?.isRelayed === true,
        ...(database === 'postgres' && { databaseName: database }),
        user: 'name' in principal ? principal.name : user,
      };
    } catch (error) {
      if (hasCode(error, 'UNAUTHENTICATED', 'PERMISSION_DENIED'))
        this.#host.recordDenial?.(who, client.address);
      throw error;
    }
  }

  async #run(wire: Wire, { address }: ClientFacts, login: Login): Promise<void> {
    const services = this.#services;
    const { database, sqlConnections, config } = services;
    if (wire.isClosed) return;
    // Permissions may have changed since the login, while the connection was in no list.
    mustBeAllowed(login, 'query:run', services.isAllowed);
    const key = this.#makeKey();
    const connection = new Connection({ host: this.#host, wire, login, key, address });
    const { session } = connection;
    wire.reader.bytesMax = config.limits.bodyBytesMax;
    wire.reader.skippedTypes = 'QPB';
    wire.memory = connection.session.access.openAccount(accountKinds.body);
    this.#connections.add(connection);
    sqlConnections.set(key.processId, connection);
    try {
      const max = limitsOf(database.store.catalog(), login.namespace)?.connectionsMax;
      if (max !== undefined) await this.#mustBeWithin(max, login);
      wire.out.backendKeyData(key);
      await connection.serve();
      wire.close();
    } finally {
      this.#connections.delete(connection);
      sqlConnections.delete(key.processId);
      session.close();
      // After a failure, the periodic cleanup drops them.
      await session.dropTemporaryObjects(services.stopping).catch(() => undefined);
    }
  }

  /**
   * As in PostgreSQL, superusers are counted but not refused. A connection is listed before it counts, so two that compete
   * for the last place can both fail, but not both succeed.
   */
  async #mustBeWithin(max: number, login: Login): Promise<void> {
    const { isAllowed, sqlConnections } = this.#services;
    const { namespace } = login;
    if (managesLimits(login, isAllowed)) return;
    const count =
      (await this.#host.countConnections?.(namespace)) ?? connectionsTo(namespace, sqlConnections);
    if (count <= max) return;
    this.#host.recordRefusal?.(namespace);
    throw sqlError('53300', `too many connections for database "${databaseNameOf(namespace)}"`);
  }

  #makeKey(): CancelKey {
    const { sql, env, sqlConnections } = this.#services;
    if (sqlConnections.size >= idsPerNode - 1)
      throw sqlError('53300', 'sorry, too many clients already');
    let processId: number;
    do {
      this.#lastId = (this.#lastId % (idsPerNode - 1)) + 1;
      processId = nodeTag(sql.host.node ?? 1) * idsPerNode + this.#lastId;
    } while (sqlConnections.has(processId));
    return { processId, secret: Buffer.from(env.random.bytes(4)).readInt32BE() };
  }

  /** As in PostgreSQL, the client learns nothing about the outcome. */
  async #cancel({ processId, secret }: CancelKey): Promise<void> {
    const key = { processId, secret };
    cancelStatement(this.#services.sqlConnections, key);
    await this.#host.cancelOnOtherNodes?.(key);
  }

  /** Ends the connections and the statements that have lost a permission. */
  reauthorize(isAllowed: Authorizer, mayContinue: Authorizer): void {
    for (const connection of this.#connections) connection.reauthorize(isAllowed, mayContinue);
  }

  #terminateAll(): void {
    for (const wire of this.#loggingIn) wire.close(notAccepting());
    for (const connection of this.#connections) connection.terminate(shuttingDown());
  }

  /** Ends all connections, and resolves when their statements have ended. */
  async close(): Promise<void> {
    this.#terminateAll();
    await Promise.all(this.#serving);
  }
}

function notAccepting(): Error {
  return sqlError('57P03', 'the database system is shutting down');
}
