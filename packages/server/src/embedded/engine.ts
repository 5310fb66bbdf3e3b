import { hasCode, type Disk } from '@themisdb/base';
import { StateCopy } from '@themisdb/cluster';
import { LiveQueries, makeDatabase } from '@themisdb/database';
import type { KvEngine } from '@themisdb/kv';
import { defaultNamespace, themisError } from '@themisdb/protocol';
import {
  dropTemporarySchema,
  embeddedSql,
  SqlEngine,
  temporarySchemasOf,
} from '@themisdb/sql-session';
import { configKeys } from '../config/keys.ts';
import { processMemoryBytes } from '../config/memory.ts';
import { limitEmbeddingProcess } from '../env/memory-guard.ts';
import { markWhenCredentialsExist } from '../node/storage/login-marker.ts';
import { envOf, openData, openReserve, type OpenOptions } from '../node/storage/open.ts';
import { brokenInvariant, failedInBackground } from '../requests/broken-invariant.ts';
import { localBackend } from '../sharing/backend.ts';
import { migrateFolder, withCurrentNames } from '../node/storage/folder-migration.ts';
import { FolderVersion } from '../node/storage/folder-version.ts';
import { retentionOf } from '../sharing/folder-options.ts';
import { FolderOwner } from '../sharing/owner.ts';
import type { ClosableBackend } from '../sharing/shared-folder.ts';
import { StatementStatistics } from '../telemetry/statement-statistics.ts';
import type { Connections } from './connections.ts';
import { FolderGuard } from '../env/folder-guard.ts';
import type { HttpService } from './http.ts';
import { imageOf } from './image.ts';
import type { Lifetime } from './lifetime.ts';
import { keepPurging } from './plaintext-purges.ts';
import { DiskMeter } from '../tenants/disk-meter.ts';
import { withRoles } from './roles.ts';
import { localMonitor, SqlSessions } from './sql-sessions.ts';

export interface Engine extends ClosableBackend {
  /** Only in memory. */
  readonly saveImage?: (() => Promise<Uint8Array>) | undefined;
}

export interface EngineHost {
  readonly lifetime: Lifetime;
  readonly connections: Connections;
  /** Called when the engine begins to close itself. */
  onFault(): void;
}

/** Runs a database in this process. If it has a real folder, other processes can join it. */
export async function openEngine(
  path: string,
  given: OpenOptions,
  host: EngineHost,
  memory?: KvEngine,
): Promise<Engine> {
  const { lifetime, connections } = host;
  const hasFolder = (given.env ?? memory) === undefined;
  const guard = hasFolder ? new FolderGuard(path) : undefined;
  const unguarded = given.env ?? lifetime.adapt(envOf(path, given));
  const env = guard?.adapt(unguarded) ?? unguarded;
  const version = hasFolder ? await FolderVersion.open(env.disk) : undefined;
  if (version) await mustNotBeInCluster(path, withCurrentNames(env.disk, version));
  const reserve = await openReserve(env, given);
  if (version) await migrateFolder(env, version);
  const options = hasFolder ? { ...given, retention: retentionOf(path, given.retention) } : given;
  const statements = new StatementStatistics({
    env,
    disk: hasFolder ? env.disk : undefined,
    node: 1,
    statementsMax: configKeys['query.statementsMax'].default as number,
    slowMs: configKeys['query.slowMs'].default as number,
  });
  const data = await openData(path, {
    ...options,
    onFinish: statements.record,
    env,
    reserve,
    version,
    pinsFolder: hasFolder,
    openEngine: memory && (async () => memory),
  });
  const endLimit = hasFolder
    ? limitEmbeddingProcess(processMemoryBytes(options.memoryBytes ?? 0), env.log)
    : undefined;
  const { database, access, useIds } = withRoles(data, memory !== undefined);
  const sql = new SqlEngine(database, {
    monitorOf: (session) => localMonitor(session, statements),
    onLockWait: statements.recordLockWait,
  });
  const live = new LiveQueries(database);
  const diskMeter = new DiskMeter(data, database);
  diskMeter.start();
  const sessions = new SqlSessions(sql, lifetime);
  const api = makeDatabase(database, defaultNamespace, embeddedSql(sql), live);
  let http: Promise<HttpService> | undefined;
  const openHttp = async (): Promise<HttpService> => {
    const { serveHttp } = await import('./http.ts');
    const { connections: sqlConnections } = sessions;
    const parts = { database, access, useIds, sql, live, statements, sqlConnections, diskMeter };
    return await serveHttp(hasFolder ? path : undefined, data, parts, lifetime);
  };
  const backend = localBackend(api, database.store, {
    postgres: (stream, client) => sessions.accept(stream, client),
    http(socket, client) {
      if (database.closing.aborted) return void socket.destroy();
      (http ??= openHttp())
        .then((service) => service.accept(socket, client))
        .catch((error: unknown) => {
          socket.destroy();
          lifetime.onBug(error);
        });
    },
  });
  const onError = (error: unknown): void => lifetime.onError(error);
  const owner = hasFolder
    ? new FolderOwner(path, { backend, log: env.log, options, onError })
    : undefined;
  access.onChange((_, hasChanged) => live.invalidate(({ principal }) => hasChanged(principal)));
  let untilMarked: (() => Promise<void>) | undefined;
  const closeData = data.close.bind(data);
  data.close = async () => {
    access.close();
    endLimit?.();
    connections.holdInput();
    await owner?.close();
    await sessions.drain();
    await connections.detach();
    await sessions.close();
    await http?.then((service) => service.close()).catch(lifetime.onBug);
    await connections.closePorts();
    for (const { id } of database.queries.running()) database.queries.kill(id);
    await untilMarked?.();
    if (guard?.isLost() !== true) await statements.save();
    await closeData()
      .catch((error: unknown) => {
        if (guard?.isLost() !== true) throw error;
      })
      .finally(() => lifetime.end());
  };
  // A call that `close` has interrupted says so.
  lifetime.onError = (error) => {
    if (hasCode(error, 'STORE_FAILED', 'QUERY_KILLED')) database.mustBeOpen();
    if (brokenInvariant(error) !== undefined) lifetime.onFault(error);
  };
  lifetime.onBug = (error) =>
    failedInBackground(env.log, error, { onBug() {}, onBrokenInvariant: lifetime.onFault });
  lifetime.onFault = (error) => {
    // The outcome of a write is now uncertain.
    lifetime.onError = () => undefined;
    env.log.write('error', 'the database is closed after a fault', { error });
    host.onFault();
    void owner?.close();
    lifetime
      .during(database.close(`of a fault (${String(error)}); open it again`))
      .catch(() => undefined);
  };
  for (const replica of data.shards.values())
    replica.onRoleChange(({ role, failure }) => role === 'failed' && lifetime.onFault(failure));
  guard?.watch(env, lifetime.onFault);
  try {
    await statements.load();
    statements.keepSaving(database.closing);
    if (hasFolder && options.rootKeys !== undefined) keepPurging(data, database);
    await access.refresh();
    if (hasFolder) untilMarked = markWhenCredentialsExist(access, env);
    // These belong to the connections of an earlier process. A full disk must not prevent the start.
    for (const schema of temporarySchemasOf(database))
      await dropTemporarySchema(sql, schema).catch(() => undefined);
    await owner?.invite();
  } catch (error) {
    await database.close();
    throw error;
  }
  return {
    ...backend,
    async close() {
      await owner?.close();
      await database.close();
    },
    saveImage:
      memory &&
      (async () => {
        database.mustBeOpen();
        await database.store.sequences.release();
        await api.checkpoint();
        return await imageOf(memory);
      }),
  };
}

/** A member cannot serve without its peers, and a guest that took its folder over would keep it from starting again. */
async function mustNotBeInCluster(path: string, disk: Disk): Promise<void> {
  const { state } = await StateCopy.open(disk);
  if (state === undefined || state.nodes.length <= 1) return;
  throw themisError('CONFIG_INVALID', {
    message: `the folder ${path} belongs to a node of a cluster; start that node with themisdb start, and connect with ThemisClient or a PostgreSQL driver`,
  });
}
