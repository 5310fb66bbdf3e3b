// An `eventual` or `bounded` snapshot replaces each shard that has no leader by one of its replicas:
//
// 1. Pin the current state of these replicas.
// 2. Take an ordinary snapshot of the other shards, at or above the timestamps of the replicas.
// 3. Read the records of shared commits (`shared-commits.ts`) from all states. If a replica is older than a commit that it
//    took part in, reading the collections of that transaction fails.
//
// Nothing is persisted. Invariants:
//
// 1. No read sees part of a transaction. The leaders have all that the replicas have by step 2, and step 3 checks the reverse.
//    A read that touches a transaction in doubt on a replica waits for it, and fails if it commits.
// 2. Every ring token has at most one owner.

import { allOrFirstError, hasCode } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { Shard, ShardSnapshot, TransactionOptions } from '@themisdb/storage';
import { collectionsAhead, maskOf, type CollectionMask } from '@themisdb/storage/participant';
import { ShardStates } from './shard-states.ts';
import {
  ClusterSnapshot,
  highest,
  mapOfStates,
  type SnapshotProvider,
  type SnapshotRequest,
} from './snapshot-provider.ts';

interface Deps {
  readonly shards: ReadonlyMap<number, Shard>;
  readonly snapshots: SnapshotProvider;
}

type Replicas = Map<number, ShardSnapshot>;

/** Belongs to one transaction. */
class ReplicaSnapshot extends ClusterSnapshot {
  readonly #leaders: ClusterSnapshot | undefined;
  readonly #replicas: Replicas;
  readonly #incomplete: CollectionMask;

  constructor(
    all: ShardStates,
    leaders: ClusterSnapshot | undefined,
    replicas: Replicas,
    incomplete: CollectionMask,
  ) {
    super(all, leaders?.timestamp ?? newestOf(replicas), -Infinity);
    this.#leaders = leaders;
    this.#replicas = replicas;
    this.#incomplete = incomplete;
  }

  override mustBeComplete(collectionId: number): void {
    if ((this.#incomplete & maskOf(collectionId)) !== 0) throw behind(this.#replicas);
  }

  override release(): void {
    release(this.#leaders, this.#replicas);
  }
}

/** Like `SnapshotProvider.take`, but uses replicas if the transaction tolerates stale data. */
export function takeSnapshot(
  deps: Deps,
  request: SnapshotRequest,
  options: TransactionOptions,
): Promise<ClusterSnapshot> {
  const { readOnly, maxLagMs = 0, asOf } = options;
  return readOnly === true && maxLagMs > 0 && asOf === undefined
    ? takeWithReplicas(deps, request, options)
    : deps.snapshots.take(request);
}

async function takeWithReplicas(
  { shards, snapshots }: Deps,
  request: SnapshotRequest,
  { maxLagMs = 0, after = 0n }: TransactionOptions,
): Promise<ClusterSnapshot> {
  const isIsolated = (): boolean =>
    [...shards.values()].every(({ outage }) => outage !== undefined);
  let leaders: ClusterSnapshot | undefined;
  try {
    if (!isIsolated()) leaders = await snapshots.take(request);
  } catch (error) {
    if (!hasCode(error, 'NO_LEADER') || !isIsolated()) throw error;
  }
  if (leaders?.outages.size === 0) return leaders;
  let outages = new Map(leaders?.outages ?? [...shards].map(([id, { outage }]) => [id, outage!]));
  const replicas: Replicas = new Map();
  try {
    await allOrFirstError(
      [...outages.keys()].map(async (id) => {
        const state = await shards.get(id)!.pinReplica?.({ maxLagMs, after, prefersLocal: true });
        if (state !== undefined) replicas.set(id, state);
      }),
    );
    if (replicas.size === 0) return leaders ?? (await snapshots.take(request));
    if (leaders !== undefined && leaders.timestamp < newestOf(replicas)) {
      const newer = await snapshots
        .take({ atLeast: newestOf(replicas) })
        .catch((error: unknown) => {
          // The lost leader had a fast clock, so the others cannot reach its commits yet.
          throw hasCode(error, 'SNAPSHOT_IN_FUTURE') ? behind(replicas) : error;
        });
      leaders.release();
      leaders = newer;
      outages = new Map(newer.outages);
    }
    const states = new Map([...replicas, ...(leaders?.states ?? [])]);
    // A missing primary shard would hide the commits that the others share.
    for (const [id, outage] of outages) if (!states.has(id)) throw outage;
    if (overlap(states)) throw behind(replicas);
    const masks = await Promise.all(
      [...states].map(([id, state]) => collectionsAhead(id, state, replicas)),
    );
    const all = new ShardStates(mapOfStates(snapshots.map, states, new Map()), states);
    return new ReplicaSnapshot(
      all,
      leaders,
      replicas,
      masks.reduce((a, b) => a | b),
    );
  } catch (error) {
    // The reads that need only the other shards can still run.
    const isUsable = leaders !== undefined && hasCode(error, 'NO_LEADER');
    release(isUsable ? undefined : leaders, replicas);
    if (isUsable) return leaders!;
    throw error;
  }
}

/** Whether a replica has missed that one of its ranges has moved away. */
function overlap(states: Replicas): boolean {
  const ranges = [...states.values()]
    .flatMap(({ owned }) => owned)
    .sort((a, b) => (a.start < b.start ? -1 : 1));
  return ranges.some(({ start }, i) => i > 0 && start < ranges[i - 1]!.end);
}

function newestOf(replicas: Replicas): bigint {
  return highest([...replicas.values()].map(({ timestamp }) => timestamp));
}

function release(leaders: ClusterSnapshot | undefined, replicas: Replicas): void {
  leaders?.release();
  for (const state of replicas.values()) state.release();
}

function behind(replicas: Replicas): Error {
  const ids = [...replicas.keys()];
  return themisError('NO_LEADER', {
    message: `shard ${ids.join(', ')} has no leader, and a remaining replica may lack its part of a transaction that other shards have; read by key, or restore the majority, see themisdb topology`,
    details: { shard: ids[0] },
  });
}
