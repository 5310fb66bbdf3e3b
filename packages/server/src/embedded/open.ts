import { databaseNameOf } from '@themisdb/catalog';
import {
  LiveQueries,
  makeDatabase,
  mustSupport,
  type Database,
  type OpenDatabase,
} from '@themisdb/database';
import { makeMemoryEngine, type KvEngine } from '@themisdb/kv';
import { defaultNamespace, themisError } from '@themisdb/protocol';
import {
  dropTemporarySchema,
  embeddedSql,
  SqlEngine,
  temporarySchemasOf,
} from '@themisdb/sql-session';
import { hasCode } from '@themisdb/base';
import { processMemoryBytes } from '../config/memory.ts';
import { limitEmbeddingProcess } from '../env/memory-guard.ts';
import { envOf, openData, openReserve, type OpenOptions } from '../node/storage/open.ts';
import { Connections, localMonitor } from './connections.ts';
import { mustBeDataFolder } from './data-folder.ts';
import { engineOf, imageOf } from './image.ts';
import { Lifetime } from './lifetime.ts';
import { withRoles } from './roles.ts';
import type { EmbeddedDatabase, InMemoryOptions } from './types.ts';
import { brokenInvariant, failedInBackground } from '../requests/broken-invariant.ts';

/**
 * Opens the database in the folder `path` for use within this process, creating it if necessary.
 *
 * @throws DATA_LOCKED if the folder is already open.
 * @throws CONFIG_INVALID if the folder has unrelated files, or RocksDB cannot be loaded.
 * @throws LOG_CORRUPT, DATA_CORRUPT or FORMAT_UNKNOWN if the existing data cannot be used.
 * @example
 * const database = await open('./data');
 * const { rows } = await database.sql('SELECT 1 AS n');
 * await database.close();
 */
export async function open(path: string, options: OpenOptions = {}): Promise<EmbeddedDatabase> {
  if (options.engine === 'memory') return await openInMemory(options);
  if (typeof path !== 'string' || path === '' || 'image' in options)
    throw themisError('INVALID_FIELD', {
      message:
        'open() needs the path of a folder, and takes no image; for a database without files, use openInMemory()',
    });
  if (options.engine !== undefined && options.engine !== 'rocksdb')
    throw themisError('INVALID_FIELD', {
      message: `there is no engine ${JSON.stringify(options.engine)}; use "rocksdb" or "memory"`,
    });
  if (options.env === undefined) await mustBeDataFolder(path);
  try {
    return await start(path, options, undefined);
  } catch (cause) {
    if (!hasCode(cause, 'DATA_LOCKED')) throw cause;
    throw themisError('DATA_LOCKED', {
      message: `the folder ${path} is already open, in this process or another; share that database, or close it first`,
      cause,
    });
  }
}

/**
 * Opens a database that writes no files, and loses its data when it is closed.
 *
 * @throws FORMAT_UNKNOWN or DATA_CORRUPT if the image cannot be used.
 */
export async function openInMemory(given: InMemoryOptions = {}): Promise<EmbeddedDatabase> {
  if (ArrayBuffer.isView(given))
    throw themisError('INVALID_FIELD', {
      message: 'an image is an option: call openInMemory({ image })',
    });
  const { image, ...options } = given;
  const engine = image === undefined ? makeMemoryEngine() : await engineOf(image);
  return await start('', { ...options, engine: 'memory' }, engine);
}

interface Parts {
  readonly lifetime: Lifetime;
  readonly connections: Connections;
  readonly database: OpenDatabase;
  readonly memory: KvEngine | undefined;
}

async function start(
  path: string,
  options: OpenOptions,
  memory: KvEngine | undefined,
): Promise<EmbeddedDatabase> {
  mustSupport(options, {
    namespace: true,
    engine: true,
    memoryBytes: true,
    log: true,
    env: true,
    rules: true,
    rootKeys: true,
    queryLimits: true,
    retention: true,
    historyBytesMax: true,
  });
  const lifetime = new Lifetime();
  try {
    return await lifetime.during(assemble(path, options, { lifetime, memory }));
  } catch (error) {
    lifetime.end();
    throw error;
  }
}

async function assemble(
  path: string,
  options: OpenOptions,
  { lifetime, memory }: Pick<Parts, 'lifetime' | 'memory'>,
): Promise<EmbeddedDatabase> {
  const env = options.env ?? lifetime.adapt(envOf(path, options));
  const reserve = await openReserve(env, options);
  const data = await openData(path, {
    ...options,
    env,
    reserve,
    openEngine: memory && (async () => memory),
  });
  const endLimit =
    (options.env ?? memory) === undefined
      ? limitEmbeddingProcess(processMemoryBytes(options.memoryBytes ?? 0), env.log)
      : undefined;
  const { database, access } = withRoles(data);
  const sql = new SqlEngine(database, { monitorOf: localMonitor });
  const live = new LiveQueries(database);
  const connections = new Connections(sql, lifetime);
  access.onChange((_, hasChanged) => live.invalidate(({ principal }) => hasChanged(principal)));
  const closeData = data.close.bind(data);
  data.close = async () => {
    access.close();
    endLimit?.();
    await connections.close();
    for (const { id } of database.queries.running()) database.queries.kill(id);
    await closeData().finally(() => lifetime.end());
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
    lifetime
      .during(database.close(`of a fault (${String(error)}); open it again`))
      .catch(() => undefined);
  };
  for (const replica of data.shards.values())
    replica.onRoleChange(({ role, failure }) => role === 'failed' && lifetime.onFault(failure));
  try {
    await access.refresh();
    // These belong to the connections of an earlier process. A full disk must not prevent the start.
    for (const schema of temporarySchemasOf(database))
      await dropTemporarySchema(sql, schema).catch(() => undefined);
    const api = makeDatabase(
      database,
      options.namespace ?? defaultNamespace,
      embeddedSql(sql),
      live,
    );
    return handleOf(api, { lifetime, connections, memory, database });
  } catch (error) {
    await database.close();
    throw error;
  }
}

function handleOf(api: Database, parts: Parts): EmbeddedDatabase {
  const { lifetime, connections, memory, database } = parts;
  const name = databaseNameOf(api.namespace);
  return lifetime.methodsOf<EmbeddedDatabase>({
    ...api,
    inNamespace: (namespace) => handleOf(api.inNamespace(namespace), parts),
    collection: (collection) => lifetime.methodsOf(api.collection(collection)),
    createCollection: async (...args) => lifetime.methodsOf(await api.createCollection(...args)),
    query(...args) {
      const result = api.query<never>(...args);
      return {
        ...lifetime.methodsOf(result),
        [Symbol.asyncIterator]: () => lifetime.stepsOf(result[Symbol.asyncIterator]()),
      };
    },
    live: (...args) => lifetime.stepsOf(api.live(...args)),
    changes: (options) => lifetime.stepsOf(api.changes(options)),
    pgConfig: (role) => connections.pgConfig(name, role),
    listen: (options) => connections.listen(name, options),
    async saveImage() {
      if (memory === undefined)
        throw themisError('NOT_IMPLEMENTED', {
          message:
            'only a database of openInMemory() has an image; to copy this one, close it and copy its folder',
        });
      database.mustBeOpen();
      await database.store.sequences.release();
      await api.checkpoint();
      return await imageOf(memory);
    },
  });
}
