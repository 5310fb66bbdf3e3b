import { isThemisError, type Env } from '@themisdb/base';
import type { Replica } from '@themisdb/replication';
import { type OwnedRanges } from '@themisdb/storage';

/** A shard that is being written is measured at most this often. */
const everyMs = 10_000;
/** The interval between visits to all replicas, for each replica, so that idle CPU time does not grow with their number. */
const sweepMsPerReplica = 10;

interface Measurement {
  readonly atMs: number;
  readonly lastCommit: bigint;
  readonly owned: OwnedRanges;
  bytes: number | undefined;
}

/** Measures the shards that this node leads, so that the manager can split large ones. Idle shards cost nothing. */
export class ShardSizes {
  readonly #clock: Env['clock'];
  readonly #bytesMin: number;
  readonly #last = new Map<number, Measurement>();
  /** The shards that were large enough to be reported when they were last measured. */
  readonly #large = new Set<number>();
  #sweptMs = -Infinity;

  /** @param bytesMin Smaller shards are not reported. */
  constructor(clock: Env['clock'], bytesMin: number) {
    this.#clock = clock;
    this.#bytesMin = bytesMin;
  }

  /** Returns the sizes that are known, and starts to measure those that are outdated. */
  report(replicas: ReadonlyMap<number, Replica>): Record<number, number> {
    const sizes: Record<number, number> = {};
    const atMs = this.#clock.monotonicMs();
    const isSweep = atMs - this.#sweptMs >= sweepMsPerReplica * replicas.size;
    if (isSweep) this.#sweptMs = atMs;
    for (const shard of isSweep ? replicas.keys() : this.#large) {
      const store = replicas.get(shard)?.store;
      if (store === undefined) continue;
      const participant = store.participant;
      if (!participant.isLocal) continue;
      const { owned } = participant;
      const last = this.#last.get(shard);
      // A size from before a split or a move must not be reported, or the shard would be split again.
      const bytes = last?.owned === owned ? last.bytes : undefined;
      if (bytes !== undefined && bytes >= this.#bytesMin) sizes[shard] = bytes;
      const isCurrent = last?.lastCommit === store.lastCommit || atMs - (last?.atMs ?? 0) < everyMs;
      if (last?.owned === owned && isCurrent) continue;
      const next: Measurement = { atMs, lastCommit: store.lastCommit, owned, bytes };
      this.#last.set(shard, next);
      participant.ownedBytes().then(
        (measured) => {
          next.bytes = measured;
          if (measured >= this.#bytesMin) this.#large.add(shard);
          else this.#large.delete(shard);
        },
        (error: unknown) => {
          // The engine is closing or has failed, which its other users report.
          if (!isThemisError(error)) throw error;
        },
      );
    }
    return sizes;
  }
}
