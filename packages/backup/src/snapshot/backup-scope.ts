// A placement policy lets some data outlive a region that other data does not. While shards of such a cluster are
// unavailable, a backup is partial: it has exactly the rows of the other shards, and its header says what it lacks.
// A backup of a standby that follows only some shards is partial too, but omits none of its own.
//
// All parts of a chain cover the same ranges of the ring. The token of a partial part ends with a checksum of the others,
// so the start and the end of an outage each begin a new chain.
import { crc32 } from 'node:zlib';
import { partialStandbyWarning, type CollectionInfo } from '@themisdb/catalog';
import { themisError } from '@themisdb/protocol';
import { catalogShardId, mayHold, type ShardMap, type TokenRange } from '@themisdb/sharding';
import type { ResumeToken, Store, Transaction } from '@themisdb/storage';
import type { Omission } from '../format/format.ts';

const separator = '~';

/** The part of a database that one snapshot can back up. */
export class BackupScope {
  readonly map: ShardMap;
  /** The available shards. */
  readonly shards: readonly number[];
  /** The error of each unavailable shard, even if the backup needs nothing of it. */
  readonly outages: ReadonlyMap<number, Error>;
  /** Both are undefined if the backup is complete. */
  readonly omitted: Omission | undefined;
  readonly ringRanges: readonly TokenRange[] | undefined;
  readonly #suffix: string = '';

  /**
   * @param collections Those of the backup, and the dropped ones whose changes it may need.
   * @throws NO_LEADER if shard 1 is unavailable, or any shard of a cluster without placement policies.
   */
  constructor(store: Store, snapshot: Transaction, collections: readonly CollectionInfo[]) {
    const { map, outages } = store.shardsOf(snapshot);
    this.map = map;
    this.outages = outages;
    this.shards = map.shards.filter((shard) => !outages.has(shard));
    if (outages.has(catalogShardId)) throw outages.get(catalogShardId)!;
    const shards = map.shards.filter((shard) => outages.has(shard));
    const unavailable = collections.filter((each) =>
      shards.some((shard) => mayHold(map, shard, each)),
    );
    if (unavailable.length > 0 && store.placement === undefined) throw outages.get(shards[0]!)!;
    const incomplete = partialStandbyWarning(snapshot.catalog) ? collections : unavailable;
    if (incomplete.length === 0) return;
    this.omitted = { shards, collections: incomplete.map(({ id }) => id) };
    this.ringRanges = map.ranges.filter(({ shard }) => !outages.has(shard));
    const bounds = map.ranges
      .filter(({ shard }) => outages.has(shard))
      .flatMap(({ start, end }) => [start, end]);
    this.#suffix = separator + crc32(bounds.join()).toString(16);
  }

  /** Returns the token of a part that ends at a position of the change feed. */
  tokenAt(position: ResumeToken): string {
    return position + this.#suffix;
  }

  /** @throws CHANGES_TRIMMED if the part with this token covers other ranges. */
  mustContinue(token: string): void {
    if (this.tokenAt(positionOf(token)) === token) return;
    throw themisError('CHANGES_TRIMMED', {
      message: 'other shards are available than at the previous backup: make a full backup',
    });
  }
}

/** Returns the position of the change feed in the token of a part. */
export function positionOf(token: string): ResumeToken {
  return token.split(separator, 1)[0]!;
}
