import { themisError } from '@themisdb/protocol';
import type { ResumeToken, ShardSnapshot, Timestamp } from '@themisdb/storage';
import { changeOfKey, KeySpace } from '@themisdb/storage/format';

/** The largest prime below 2^32. */
const modulus = 4_294_967_291n;

/**
 * Names the history that leads to a position of the change feed, by the version of each shard's last change up to there.
 *
 * A shard that returns to a disk snapshot, or is recovered without a majority, loses the end of its log. The digest of
 * a position then changes if the shard has lost its last change before that position, or adds one there later. Restarts,
 * failovers, splits and the trimming of the log change no digest. Nothing has to be stored for it, so a snapshot has
 * nothing to bring back, even if it includes the memory of a running process.
 */
export class HistoryDigest {
  readonly #last = new Map<number, Timestamp>();
  #sum = 0n;

  /** @param trimmed For each shard, the version of the last change that it has trimmed. None is above `version`. */
  static async at(
    states: ReadonlyMap<number, ShardSnapshot>,
    trimmed: ReadonlyMap<number, Timestamp>,
    version: Timestamp,
  ): Promise<HistoryDigest> {
    const digest = new HistoryDigest();
    await Promise.all(
      [...states].map(async ([shard, state]) => {
        const keys = new KeySpace(shard);
        const start = trimmed.get(shard)!;
        digest.add(shard, start);
        if (start >= version) return;
        const range = { gte: keys.version(start + 1n), lt: keys.version(version + 1n) };
        for await (const [last] of state.scan(range, { reverse: true, limit: 1, keysOnly: true }))
          if (last !== undefined) return digest.add(shard, changeOfKey(last.key).version);
      }),
    );
    return digest;
  }

  /** Advances to the next change of a shard. */
  add(shard: number, version: Timestamp): void {
    this.#sum += version - (this.#last.get(shard) ?? 0n);
    this.#last.set(shard, version);
  }

  get text(): string {
    return (this.#sum % modulus).toString(16).padStart(8, '0');
  }
}

export function otherHistory(token: ResumeToken): Error {
  return themisError('INVALID_FIELD', {
    message: `the position ${token} belongs to another history: this database has since been restored, recovered or replaced, and lacks changes from before it. Read the data again, then continue from now`,
    details: { path: ['after'] },
  });
}
