import { MemoryBudget, type Disk, type Env, type TimerHandle, TimeSlice } from '@themisdb/base';
import type { ClusterClock, OwnerLink } from '@themisdb/cluster';
import { Coordinator } from '@themisdb/coordinator';
import { DocumentCipher } from '@themisdb/database';
import { openMirror } from '@themisdb/kv';
import { checkCollectionSpec } from '@themisdb/models';
import { themisError } from '@themisdb/protocol';
import { indexKindsWithExpressions as indexKinds, rulesWithExpressions } from '@themisdb/query';
import { MirrorReplicas } from '@themisdb/replication';
import { catalogShardId, equalArcs } from '@themisdb/sharding';
import { ownedPrefixBytes } from '@themisdb/storage';
import { makeMemoryWal } from '@themisdb/wal';
import { planMemory, processMemoryBytes } from '../../config/memory.ts';
import type { NodeData } from '../../contract/node-data.ts';
import { loadPrecompiledParser } from '../../env/sql-parser-code.ts';
import {
  bufferOptionsOf,
  layersOptionsOf,
  placeCacheBytesOf,
  rangeCacheBytesOf,
  storeLimitsOf,
} from '../storage/cache-sizes.ts';
import { openQueries, type OpenDataOptions } from '../storage/open.ts';
import type { OwnerServices } from './owner-services.ts';
import type { MirroredIds } from './shared-ids.ts';

export interface OpenMirrorOptions extends OpenDataOptions {
  /** Its disk is for temporary files only. */
  readonly env: Env;
  readonly clock: ClusterClock;
  readonly version: NonNullable<OpenDataOptions['version']>;
  readonly connectShards: NonNullable<OpenDataOptions['connectShards']>;
}

export interface MirrorSource {
  readonly link: OwnerLink;
  readonly owner: OwnerServices;
  readonly ids: MirroredIds;
  readonly ownerId: number;
  /** The data folder, which is only read. */
  readonly ownerDisk: Disk;
  readonly nodeId: number;
  onFailure(error: unknown): void;
}

/** A process without input still follows the feed, so that its owner can release bases and segments. */
const idleCatchUpMs = 50;

/** Opens the data of a session process: the same stores and coordinator as in `openData`, on a mirror of the owner's engine. */
export async function openMirrorData(
  { link, owner, ids, ownerId, ownerDisk, nodeId, onFailure }: MirrorSource,
  options: OpenMirrorOptions,
): Promise<NodeData> {
  const { clock, version, retention, segmentLimits } = options;
  const memory = {
    ...planMemory(processMemoryBytes(options.memoryBytes ?? 0)),
    ...options.memoryPlan,
  };
  const env = { ...options.env, clock, foreground: { events: 0, shortRequests: 0 } };
  const indexMemoryBytes = new MemoryBudget(memory.indexBytes);
  const cipher = new DocumentCipher(options.rootKeys, indexMemoryBytes);
  const start = await link.join();
  // The mirror has missed the earlier announcements.
  await owner.ask('endIds', []);
  const mirror = await openMirror(
    { ...env, disk: ownerDisk },
    {
      owner: link.engine,
      start,
      layers: { ...layersOptionsOf(memory), ...options.layers },
      buffer: bufferOptionsOf(memory),
      readCache: {
        bytesMax: rangeCacheBytesOf(memory),
        regionPrefixBytes: ownedPrefixBytes,
        pause: () => TimeSlice.urgent(env).pause(),
      },
    },
  );
  const map = equalArcs(start.firstShardCount);
  const shared = {
    env,
    indexKinds,
    cipher,
    retention,
    segmentLimits,
    rules: options.rules ?? cipher.rules(rulesWithExpressions(env)),
    limits: storeLimitsOf(memory),
    // The process has neither memtables nor a log, so their shares go to the cache of columns.
    columnCacheBytes: new MemoryBudget(
      memory.columnCacheBytes + 2 * memory.memtableBytes + memory.logCacheBytes,
    ),
    recentWritesBytes: new MemoryBudget(memory.recentWritesBytes),
    indexMemoryBytes,
  };
  const mirrors = await MirrorReplicas.open(
    {
      mirror,
      nodeId,
      ownerId,
      onFailure,
      onNodeNotice: ids.follow,
      machineOptions: (shard) => ({
        ...shared,
        initialRanges: map.rangesOf(shard),
        owner: owner.indexesOf(shard),
      }),
    },
    start.shardCount,
  );
  const { replicas: shards, catchUp } = mirrors;
  const store = new Coordinator({
    env,
    map,
    placeCacheBytes: placeCacheBytesOf(memory),
    wholeBytesMax: options.wholeBytesMax,
    shards: options.connectShards(shards, shards.size),
    stores: new Map([...shards].map(([shard, replica]) => [shard, replica.store])),
    firstReplica: {
      isAlone: false,
      catchUp,
      recoverSchema: (cancelled = []) => owner.ask('recoverSchema', cancelled).then(catchUp),
    },
  });
  cipher.keyrings.followCatalogOf(store);
  const queries = await openQueries(env, store, memory, env.disk, options);
  await clock.start();
  const noLog = makeMemoryWal();
  let timer: TimerHandle | undefined;
  const keepCatchingUp = (): void => {
    timer = env.timers.after(idleCatchUpMs, keepCatchingUp);
    catchUp()?.catch(() => undefined);
  };
  return {
    env,
    clock,
    version,
    store,
    shards,
    replica: shards.get(catalogShardId)!,
    coordinator: store,
    catchUp,
    firstShardCount: start.firstShardCount,
    reserve: undefined,
    diskHealth: { stall: undefined, syncMs: undefined, probeWhile() {}, onStall() {} },
    integrity: { status: () => ({ damage: [], repairs: 0, is_scrubbing: false }), scrub: refuse },
    isManaged: false,
    makeManaged: refuse,
    addShard: refuse,
    purgeFiles: refuse,
    // The feed is applied only from now on, so the listener misses no shard.
    acceptJoins(listener) {
      mirrors.onAdded = listener;
      link.catchUp = catchUp;
      keepCatchingUp();
    },
    get shardCount() {
      return shards.size;
    },
    get shardMap() {
      return store.shardMap;
    },
    queries,
    cipher,
    loadSqlParser: loadPrecompiledParser,
    checkSpec: (namespace, spec) => checkCollectionSpec(namespace, spec, store.catalog()),
    stats: {
      engine: () => mirror.engine.stats(),
      wal: () => noLog.stats(),
      isCompactionPending: () => Promise.resolve(false),
    },
    async close() {
      timer?.cancel();
      link.catchUp = () => {};
      await queries.spill?.close();
      await store.close();
      await mirrors.close();
      await mirror.close();
      await clock.close();
      await link.close();
    },
  };
}

function refuse(): never {
  throw themisError('NOT_LEADER', { message: 'a session process leaves this to its owner' });
}
