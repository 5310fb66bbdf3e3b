import { isThemisError, type Env } from '@themisdb/base';
import type { Replica } from '@themisdb/replication';
import { type OwnedRanges } from '@themisdb/storage';
import { type Catalog, type CollectionInfo } from '@themisdb/catalog';
import {
  reportOnWholeTables,
  spreadShare,
  type ManagerSettings,
  type NodeReport,
  type WholeTables,
} from '@themisdb/cluster';

/** A shard that is being written is measured at most this often. */
const everyMs = 10_000;
/** The interval between visits to all replicas, for each replica, so that idle CPU time does not grow with their number. */
const sweepMsPerReplica = 10;

interface Measurement {
  readonly atMs: number;
  readonly lastCommit: bigint;
  readonly owned: OwnedRanges;
  /** The tables are measured again when one has changed its home. */
  readonly catalogVersion: number;
  bytes: number | undefined;
  wholeTables: WholeTables | undefined;
}

/** Measures the shards that this node leads, so that the manager can split large ones. Idle shards cost nothing. */
export class ShardSizes {
  readonly #clock: Env['clock'];
  readonly #bytesMin: number;
  readonly #wholeBytesMax: number;
  readonly #catalog: () => Catalog;
  readonly #last = new Map<number, Measurement>();
  /** The shards that were large enough to be reported when they were last measured. */
  readonly #large = new Set<number>();
  #sweptMs = -Infinity;

  constructor(
    clock: Env['clock'],
    { shardBytesMax, wholeBytesMax }: ManagerSettings,
    catalog: () => Catalog,
  ) {
    this.#clock = clock;
    // Smaller shards are not reported.
    this.#bytesMin = Math.min(shardBytesMax * spreadShare, wholeBytesMax || Infinity);
    // Tables that were whole before the bound was set to 0 stay so.
    this.#wholeBytesMax = wholeBytesMax || shardBytesMax;
    this.#catalog = catalog;
  }

  /** Returns the sizes that are known, and starts to measure those that are outdated. */
  report(replicas: ReadonlyMap<number, Replica>): Pick<NodeReport, 'shard_bytes' | 'whole_tables'> {
    const sizes: Record<number, number> = {};
    let whole: Record<number, WholeTables> | undefined;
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
      const { version: catalogVersion } = store.catalog();
      const mayHaveMoved =
        last?.wholeTables?.excess !== undefined && last.catalogVersion !== catalogVersion;
      const isValid = last?.owned === owned && !mayHaveMoved;
      const { bytes, wholeTables } = isValid ? last : { bytes: undefined, wholeTables: undefined };
      if (bytes !== undefined && bytes >= this.#bytesMin) sizes[shard] = bytes;
      if (shard in sizes && wholeTables!.bytes > 0) (whole ??= {})[shard] = wholeTables!;
      const isCurrent = last?.lastCommit === store.lastCommit || atMs - (last?.atMs ?? 0) < everyMs;
      if (isValid && isCurrent) continue;
      const next: Measurement = {
        atMs,
        lastCommit: store.lastCommit,
        owned,
        catalogVersion,
        bytes,
        wholeTables,
      };
      this.#last.set(shard, next);
      participant.ownedBytes().then(
        ({ total, byTable }) => {
          const catalog = this.#catalog();
          const mayMove = ({ id, namespace }: CollectionInfo): boolean => {
            const live = catalog.byId(id);
            return (
              live !== undefined && live.state === undefined && !catalog.isColocated(namespace)
            );
          };
          next.bytes = total;
          next.wholeTables = reportOnWholeTables(byTable, this.#wholeBytesMax, mayMove);
          if (total >= this.#bytesMin) this.#large.add(shard);
          else this.#large.delete(shard);
        },
        (error: unknown) => {
          // The engine is closing or has failed, which its other users report.
          if (!isThemisError(error)) throw error;
        },
      );
    }
    return { shard_bytes: sizes, whole_tables: whole };
  }
}
