import { hasCode } from '@themisdb/base';
import { notLeading } from '../contract/errors.ts';
import type { Timestamp } from '../contract/transaction.ts';
import { getU64 } from '../format/codec/integers.ts';
import { CommandWriter } from '../format/command.ts';
import { metaName } from '../format/keys.ts';
import { readLimitLeadMs, timestampBytes, timestampOfMs } from '../format/timestamp.ts';
import type { BuiltCommand } from '../mvcc/shard-state.ts';
import type { ParticipantContext } from './context.ts';
import { exceedsReadLimit } from './rules.ts';

/**
 * An upper bound on the read timestamps that this shard has served. A new leader does not know about
 * earlier reads, but must not commit below their timestamps. The bound is therefore written to the log,
 * and every replica advances its clock past it. It is only written while there are reads across shards.
 */
export class ReadTimestampLimit {
  /** The number of log entries that this replica has proposed to raise the limit. */
  raises = 0;
  readonly #context: ParticipantContext;
  #reached: Timestamp = 0n;
  #inFlight: Promise<void> | undefined;

  constructor(context: ParticipantContext) {
    this.#context = context;
  }

  /** Drops the cached limit, because a newer leader may have raised it. */
  clear(): void {
    this.#reached = 0n;
  }

  /**
   * Raises the limit if necessary, so that reads at `readTimestamp` may be served.
   * @throws NOT_LEADER
   */
  async reach(readTimestamp: Timestamp): Promise<void> {
    const { views } = this.#context;
    while (
      exceedsReadLimit(readTimestamp, {
        applied: views.current.timestamp,
        readLimit: this.#reached,
      })
    ) {
      this.#inFlight ??= this.#write(readTimestamp).finally(() => (this.#inFlight = undefined));
      await this.#inFlight;
    }
  }

  async #write(readTimestamp: Timestamp): Promise<void> {
    const { env, pipeline, keys } = this.#context;
    const ahead = timestampOfMs(env.clock.nowMs() + readLimitLeadMs);
    const readLimit = readTimestamp > ahead ? readTimestamp : ahead;
    const build = (timestamp: Timestamp): BuiltCommand => {
      const command = new CommandWriter(timestamp, 64);
      command.put(keys.meta(metaName.readLimit), timestampBytes(readLimit));
      return { command: command.finish(), written: [] };
    };
    this.raises++;
    try {
      await pipeline.submit({ build, sizeHint: 64 });
    } catch (error) {
      // Whether the entry commits does not matter to the read, which can safely be retried on the next leader.
      throw hasCode(error, 'UNKNOWN_OUTCOME') ? notLeading(undefined) : error;
    }
    this.#reached = readLimit;
  }
}

export function decodeReadLimit(stored: Uint8Array | undefined): Timestamp {
  return stored === undefined ? 0n : getU64(stored, 0);
}
