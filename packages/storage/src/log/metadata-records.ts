import { concatBytes, utf8Decode, utf8Encode } from '@themisdb/base';
import type { Timestamp } from '../contract/transaction.ts';
import { getU64 } from '../format/codec/integers.ts';
import { CommandWriter } from '../format/command.ts';
import { metaName } from '../format/keys.ts';
import { timestampBytes } from '../format/timestamp.ts';
import type { BuiltCommand } from '../mvcc/shard-state.ts';
import type { StoreContext } from './context.ts';

/**
 * Named strings in a shard's replicated state, in which the cluster keeps its metadata. They are not part of
 * the hash ring, so they never move to another shard. They appear neither in backups nor in the change feed.
 */
export class MetadataRecords {
  readonly #context: Pick<StoreContext, 'engine' | 'keys' | 'pipeline'>;

  constructor(context: Pick<StoreContext, 'engine' | 'keys' | 'pipeline'>) {
    this.#context = context;
  }

  /** Reads a record as last applied by this replica, with the timestamp at which it was written. */
  async get(
    name: string,
  ): Promise<{ readonly text: string; readonly timestamp: Timestamp } | undefined> {
    this.#context.pipeline.mustBeAlive();
    const stored = await this.#context.engine.get(this.#keyOf(name));
    return stored && { text: utf8Decode(stored.subarray(8)), timestamp: getU64(stored, 0) };
  }

  /** Returns the timestamp of the last write to any record, or 0. */
  async lastWrite(): Promise<Timestamp> {
    return (await this.get(''))?.timestamp ?? 0n;
  }

  /** Writes a record through the log. `name` must not be empty. @throws NOT_LEADER, UNKNOWN_OUTCOME */
  async put(name: string, text: string): Promise<Timestamp> {
    const [key, bytes] = [this.#keyOf(name), utf8Encode(text)];
    const sizeHint = key.length + bytes.length + 128;
    const build = (timestamp: Timestamp): BuiltCommand => {
      const command = new CommandWriter(timestamp, sizeHint);
      command.put(key, concatBytes(timestampBytes(timestamp), bytes));
      command.put(this.#keyOf(''), timestampBytes(timestamp));
      command.isUrgent = true;
      return { command: command.finish(), written: [] };
    };
    return (await this.#context.pipeline.submit({ build, sizeHint })).timestamp;
  }

  #keyOf(name: string): Uint8Array {
    return concatBytes(this.#context.keys.meta(metaName.metadata), utf8Encode(name));
  }
}
