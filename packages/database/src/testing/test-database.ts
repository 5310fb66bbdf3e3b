import { MemoryBudget, type Thresholds } from '@themisdb/base';
import { withApplyBuffer, type KvEngine } from '@themisdb/kv';
import { checkCollectionSpec } from '@themisdb/models';
import { EphemeralCipher, RootKeys } from '@themisdb/pki';
import { defaultNamespace } from '@themisdb/protocol';
import {
  indexKindsWithExpressions as indexKinds,
  rulesWithExpressions,
  makeQueryEngine,
  type QueryLimits,
} from '@themisdb/query';
import { loadTokenHash } from '@themisdb/sharding';
import { openLocalShards, type LocalShards } from '@themisdb/coordinator/testing';
import { isRecordKey, ownedPrefixBytes, type Retention, type StoreLimits } from '@themisdb/storage';
import { openTestEngine, type OpenStoreOptions } from '@themisdb/storage/testing';
import { makeSimEnv, withThresholds, type SimEnv } from '@themisdb/testing';
import { openWal, type Wal } from '@themisdb/wal';
import type { Authorizer } from '../access/permission.ts';
import { rolesInMemory, type RoleDirectory } from '../access/role-directory.ts';
import { makeDatabase } from '../embedded/embedded-database.ts';
import type { Database } from '../embedded/types.ts';
import { DocumentCipher } from '../encryption/document-cipher.ts';
import { OpenDatabase } from '../session/open-database.ts';

// Compiling WebAssembly takes real time, which simulated time does not wait for.
await loadTokenHash();

export interface TestDatabaseOptions {
  /** Default 1. */
  readonly shards?: number;
  /** See `Store.wholeBytesMax`. Default: with several shards, tables are divided. */
  readonly wholeBytesMax?: number;
  /** If set, queries can spill to disk. */
  readonly queryLimits?: Partial<QueryLimits>;
  readonly onFinish?: Parameters<typeof makeQueryEngine>[0]['onFinish'];
  readonly rootKeys?: () => RootKeys;
  readonly isAllowed?: Authorizer;
  /** Default: without `isAllowed`, roles that last as long as the database is open. */
  readonly roles?: RoleDirectory;
  /** The files of a database that was closed, to open it again. */
  readonly files?: TestFiles;
  /** Whether the engine has a server's apply buffer, with its row slots. */
  readonly hasRowSlots?: boolean;
  /** Default 10. */
  readonly transactionsMax?: number;
  readonly retention?: Partial<Retention>;
  readonly limits?: Partial<StoreLimits>;
  /** The memory of the search indexes and adjacency lists of all shards. */
  readonly indexMemory?: MemoryBudget;
  readonly segmentLimits?: OpenStoreOptions['segmentLimits'];
  /** With the default of 31, even a few rows are processed as vectors. */
  readonly segmentRows?: number;
  /** They hold while `withDatabase` runs. If set, the engine has sorted runs and queries can spill, as on a server. */
  readonly thresholds?: Partial<Thresholds>;
}

export interface TestFiles {
  readonly engine: KvEngine;
  readonly directory: string;
}

export interface TestDatabase {
  readonly env: SimEnv;
  readonly open: OpenDatabase;
  readonly files: TestFiles;
  readonly wal: Wal;
  /** The replicas, by shard. */
  readonly stores: LocalShards['stores'];
  /** The embedded API for the default namespace, with every permission. */
  readonly database: Database;
}

async function openEngine(env: SimEnv, options: TestDatabaseOptions): Promise<KvEngine> {
  const engine = await openTestEngine(env, options.thresholds !== undefined);
  if (options.hasRowSlots !== true) return engine;
  return withApplyBuffer(engine, {
    timers: env.timers,
    slotBytes: 2 ** 20,
    isRow: isRecordKey,
    regionPrefixBytes: ownedPrefixBytes,
  });
}

/** Opens a database on the simulated `Env`. Call it inside `env.run`. */
export async function openTestDatabase(
  env: SimEnv,
  { shards = 1, rootKeys, isAllowed, roles, ...options }: TestDatabaseOptions = {},
): Promise<TestDatabase> {
  const cipher = new DocumentCipher(rootKeys, new MemoryBudget(2 ** 24));
  const files = options.files ?? {
    engine: await openEngine(env, options),
    directory: `wal-${env.prng.between(0, 1e9)}`,
  };
  const rules = cipher.rules(rulesWithExpressions(env));
  const wal = await openWal(env, { directory: files.directory });
  const storage = await openLocalShards(
    {
      env,
      wal,
      engine: files.engine,
      rules,
      cipher,
      indexKinds,
      limits: options.limits,
      indexMemoryBytes: options.indexMemory,
      segmentLimits: options.segmentLimits,
      segmentRows: options.segmentRows ?? (options.thresholds === undefined ? 31 : undefined),
      retention: options.retention,
      wholeBytesMax: options.wholeBytesMax,
    },
    shards,
  );
  const { store } = storage;
  cipher.keyrings.followCatalogOf(store);
  let ids = 0;
  const open = new OpenDatabase(
    {
      env,
      store,
      cipher,
      queries: makeQueryEngine({
        store,
        env,
        ...(options.onFinish && { onFinish: options.onFinish }),
        ...((options.queryLimits ?? options.thresholds) && {
          limits: options.queryLimits ?? {},
          spill: { disk: env.disk, log: env.log, cipher: new EphemeralCipher() },
        }),
      }),
      checkSpec: (namespace, spec) => checkCollectionSpec(namespace, spec, store.catalog()),
      close: () => storage.close().then(() => wal.close()),
    },
    {
      limits: {
        cursorsMax: 10,
        cursorIdleMs: 60_000,
        transactionsMax: options.transactionsMax ?? 10,
        transactionIdleMs: 60_000,
        transactionLifeMs: 600_000,
      },
      makeId: () => `id-${++ids}`,
      onFailure: (error) => env.log.write('error', 'a cursor could not be closed', { error }),
      isAllowed,
      roles: roles ?? (isAllowed === undefined ? rolesInMemory() : undefined),
    },
  );
  return {
    env,
    open,
    files,
    wal,
    stores: storage.stores,
    database: makeDatabase(open, defaultNamespace),
  };
}

/** Runs `body` in simulated time with an empty database, which is closed afterwards. */
export function withDatabase(
  options: TestDatabaseOptions,
  body: (test: TestDatabase) => Promise<void>,
): Promise<void> {
  const env = makeSimEnv(1);
  return withThresholds(options.thresholds ?? {}, () =>
    env.run(async () => {
      const test = await openTestDatabase(env, options);
      await body(test);
      await test.open.close();
    }),
  );
}

/** Root keys for tests. Each key consists of one repeated byte. */
export function testRootKeys(
  ...keys: (number | readonly [namespace: string, byte: number])[]
): RootKeys {
  const text = (byte: number): string => btoa(String.fromCharCode(byte).repeat(32));
  const lines = keys.map((key) =>
    typeof key === 'number' ? text(key) : `${key[0]} ${text(key[1])}`,
  );
  return RootKeys.parse(lines.join('\n')) as RootKeys;
}
