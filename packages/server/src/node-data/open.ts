import { getHeapStatistics } from 'node:v8';
import { tmpdir, totalmem } from 'node:os';
import { resolve } from 'node:path';
import { MemoryBudget, type Env, type Log } from '@themisdb/base';
import {
  DocumentCipher,
  makeDatabase,
  OpenDatabase,
  type Database,
  type DatabaseLimits,
  type DatabaseParts,
} from '@themisdb/database';
import { defaultNamespace } from '@themisdb/protocol';
import { makeMemoryEngine, type KvEngine, type KvStats } from '@themisdb/kv';
import { openRocksDB } from '@themisdb/kv-rocksdb';
import { checkCollectionSpec, collectionRules, indexKinds } from '@themisdb/models';
import { makeQueryEngine, type QueryEngineOptions, type QueryLimits } from '@themisdb/query';
import { NodeReplicas, type NodeReplicasOptions, type Replica } from '@themisdb/replication';
import type { RootKeys } from '@themisdb/pki';
import { equalArcs, type ShardMap } from '@themisdb/sharding';
import {
  ownedPrefixBytes,
  participantOf,
  SpanningStore,
  type Retention,
  type RulesFactory,
  type Shard,
} from '@themisdb/storage';
import { openWal, type Wal, type WalStats } from '@themisdb/wal';
import { makeNodeEnv } from '../env/index.ts';
import { mustFitProcesses } from '../processes/folders.ts';
import { openNew, openOrRebuild, openWhole } from './damaged-state.ts';
import { makeMemoryWal } from './memory-wal.ts';
import { NodeShards, type ShardMember } from './node-shards.ts';

export interface OpenOptions {
  /** The namespace in which names are looked up. Default `default`. */
  readonly namespace?: string | undefined;
  /** The storage engine. `memory` writes no files and loses all data on close. Default `rocksdb`. */
  readonly engine?: 'rocksdb' | 'memory' | undefined;
  /** Memory for the read cache over RocksDB. 0, the default: an eighth of the machine, at most 1 GiB. */
  readonly cacheBytes?: number | undefined;
  /** Memory for text and vector indexes. 0, the default: a quarter of the machine. */
  readonly indexMemoryBytes?: number | undefined;
  readonly log?: Log | undefined;
  /** Replaces the real environment, for example by a simulated clock and disk. `path` is then ignored. */
  readonly env?: Env | undefined;
  readonly rules?: RulesFactory | undefined;
  /** The keys for encrypted attributes. Without them such attributes can be neither read nor written. */
  readonly rootKeys?: (() => RootKeys) | undefined;
  readonly queryLimits?: Partial<QueryLimits> | undefined;
  /** How long old versions and changes are kept. Default: 24 hours. */
  readonly retention?: Partial<Retention> | undefined;
}

export interface OpenDataOptions extends OpenOptions {
  /** Makes this node a member of a cluster. Without it, the node is a group of one. */
  readonly member?: MemberOptions | undefined;
  /**
   * Number of shards. CONFIG_INVALID when the data has more already. Default: as many as there are, and one in a new
   * folder.
   */
  readonly shards?: number | undefined;
  /** Ways to the leaders of all shards, where there are several. Default: all are on this node. */
  readonly reach?:
    ((replicas: ReadonlyMap<number, Replica>) => ReadonlyMap<number, Shard>) | undefined;
  /** Told which query computes. */
  readonly onTurn?: QueryEngineOptions['onTurn'];
}

export type MemberOptions = ShardMember &
  Pick<NodeReplicasOptions, 'transport' | 'timing' | 'snapshotBytesPerSecond'>;

/**
 * Opens the database in the folder `path`, or creates it. Rejects with DATA_LOCKED when another process
 * has it open, and with LOG_CORRUPT, DATA_CORRUPT or FORMAT_UNKNOWN when the existing data cannot be
 * used.
 */
export async function open(path: string, options: OpenOptions = {}): Promise<Database> {
  const data = await openData(path, options);
  return makeDatabase(embedded(data), options.namespace ?? defaultNamespace);
}

/** The database for use within a program, without server-side cursors and transactions. */
export function embedded(data: NodeData): OpenDatabase {
  const { log, random } = data.env;
  return new OpenDatabase(data, {
    limits: embeddedLimits,
    makeId: () => Buffer.from(random.bytes(12)).toString('base64url'),
    onFailure: (error) => log.write('error', 'a cursor could not be closed', { error }),
  });
}

/** An embedding program holds its own transactions and results, so there are none to limit. */
const embeddedLimits: DatabaseLimits = {
  cursorsMax: 0,
  cursorIdleMs: 0,
  transactionsMax: 0,
  transactionIdleMs: 0,
  transactionLifeMs: 0,
};

/** The open data of this node: the components of the database, its replicas and statistics. */
export interface NodeData extends DatabaseParts {
  /** The replica of each shard, from shard 1. Each is in a Raft group, of one for a node without peers. */
  readonly shards: ReadonlyMap<number, Replica>;
  /** The replica of shard 1. */
  readonly replica: Replica;
  /** Which shard owns which tokens, as far as this node has heard. */
  readonly shardMap: ShardMap;
  /** Opens the replica of one more shard, whose group begins on these nodes. */
  addShard(founders: readonly number[]): Promise<Replica>;
  /** The store over all shards; undefined for data that is not sharded. */
  readonly ranges: SpanningStore | undefined;
  readonly stats: { engine(): KvStats; wal(): WalStats };
}

/**
 * Opens the data of a node: the engine in `state/` and the log in `log/`. The engine comes first, because
 * its lock also protects the log from a second process.
 */
export async function openData(path: string, given: OpenDataOptions): Promise<NodeData> {
  const cipher = new DocumentCipher(given.rootKeys);
  const options = { ...given, rules: given.rules ?? cipher.rules(collectionRules) };
  const isMemory = options.engine === 'memory';
  const env = envOf(path, options);
  if (!isMemory) await mustFitProcesses(env.disk, 1);
  const openEngine = async (): Promise<KvEngine> =>
    isMemory ? makeMemoryEngine() : openRocks(env, options.cacheBytes ?? 0);
  const openOn = (engine: KvEngine, rebuild: boolean): Promise<OnEngine> =>
    openReplicasOn(env, engine, { ...options, rebuild });
  // `members` would not do: it is empty for a node that joined later.
  const hasPeers = (options.member?.peers.length ?? 0) > 0;
  // A damaged engine is thrown away only if others have its shards, too.
  const hasCopies = hasPeers && options.member?.replicas !== 1;
  const openAll = isMemory ? openNew : hasCopies ? openOrRebuild : openWhole;
  const { engine, parts } = await openAll(env, openEngine, openOn);
  const { wal, held } = parts;
  const shards = held.replicas;
  const firstMap = equalArcs(held.first ?? shards.size);
  const replica = shards.get(1)!;
  const ranges = held.isSharded
    ? await openSpanning(env, shards, {
        ...options,
        firstMap,
        isMapKnown: held.first !== undefined,
      })
    : undefined;
  const store = ranges ?? replica.store;
  cipher.keyrings.catalog = () => store.catalog();
  const memoryBytesTotalMax = Math.floor(oldSpaceBytes() * queryHeapShare);
  const limits = { memoryBytesTotalMax, ...options.queryLimits };
  const queries = makeQueryEngine({ store, env, limits, onTurn: options.onTurn });
  return {
    env,
    store,
    shards,
    replica,
    ranges,
    addShard: (founders) => held.add(founders),
    get shardMap() {
      return ranges?.shardMap ?? firstMap;
    },
    queries,
    cipher,
    checkSpec: (namespace, spec) => checkCollectionSpec(namespace, spec, store.catalog()),
    stats: { engine: () => engine.stats(), wal: () => wal.stats() },
    close: async () => {
      if (store !== replica.store) await store.close();
      await Promise.all([...shards.values()].map((shard) => shard.close()));
      for (const part of [wal, engine]) await part.close();
    },
  };
}

type WithRules = OpenDataOptions & { readonly rules: RulesFactory };

/** Opens the store over all shards. */
function openSpanning(
  env: Env,
  replicas: ReadonlyMap<number, Replica>,
  {
    rules,
    reach = localShards,
    firstMap,
    isMapKnown,
  }: WithRules & { readonly firstMap: ShardMap; readonly isMapKnown: boolean },
): Promise<SpanningStore> {
  const first = replicas.get(1)!;
  return SpanningStore.open({
    env,
    map: firstMap,
    isMapKnown,
    shards: reach(replicas),
    stores: new Map([...replicas].map(([shard, { store }]) => [shard, store])),
    rules,
    catchUp: async (timestamp) => {
      if (first.isAlone) return;
      await first.awaitReadable({ type: 'atLeast', timestamp }, { timeoutMs: catchUpMsMax });
    },
  });
}

/** How long this node may take to learn of a change of the catalogue. */
const catchUpMsMax = 5000;

/** Shards whose only replicas are on this node. */
function localShards(replicas: ReadonlyMap<number, Replica>): ReadonlyMap<number, Shard> {
  return new Map([...replicas].map(([shard, { store }]) => [shard, participantOf(store)]));
}

/** The share of the heap that all queries together may use. Garbage, caches and answers need the rest. */
const queryHeapShare = 0.4;

/** V8's limit includes up to 192 MiB for young objects, where nothing can stay. */
function oldSpaceBytes(): number {
  const limit = getHeapStatistics().heap_size_limit;
  return Math.max(limit / 3, limit - 192 * 2 ** 20);
}

interface OnEngine {
  readonly wal: Wal;
  readonly held: NodeShards;
}

async function openReplicasOn(
  env: Env,
  engine: KvEngine,
  options: WithRules & { readonly rebuild: boolean },
): Promise<OnEngine> {
  const isMemory = options.engine === 'memory';
  const { rules, rebuild, retention, member, shards: wanted } = options;
  const held = await NodeShards.find({ disk: isMemory ? undefined : env.disk, wanted, member });
  const wal = isMemory ? makeMemoryWal() : await openWal(env, { directory: 'log' });
  try {
    const replicas = new NodeReplicas({ env, engine, wal, ...member });
    const { indexMemoryBytes: given = 0 } = options;
    const indexMemoryBytes = new MemoryBudget(given > 0 ? given : defaultIndexMemoryBytes());
    await held.open(replicas, { rules, indexKinds, rebuild, retention, indexMemoryBytes });
    return { wal, held };
  } catch (error) {
    await wal.close();
    throw error;
  }
}

/** The environment of a database in that folder. */
export function envOf(path: string, { engine, env, log }: OpenOptions): Env {
  if (env !== undefined) return env;
  const dataRoot = resolve(engine === 'memory' ? tmpdir() : path);
  return makeNodeEnv(log === undefined ? { dataRoot } : { dataRoot, log });
}

function openRocks(env: Env, cacheBytes: number): Promise<KvEngine> {
  return openRocksDB({
    path: env.disk.nativePath('state'),
    cacheBytes: cacheBytes > 0 ? cacheBytes : defaultCacheBytes(),
    regionPrefixBytes: ownedPrefixBytes,
  });
}

export function defaultCacheBytes(): number {
  return Math.min(2 ** 30, Math.floor(totalmem() / 8));
}

export function defaultIndexMemoryBytes(): number {
  return Math.floor(totalmem() / 4);
}
