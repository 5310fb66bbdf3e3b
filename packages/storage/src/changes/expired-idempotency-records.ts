import type { Timestamp } from '../contract/transaction.ts';
import { CommandWriter } from '../format/command.ts';
import { keyText, metaName, rangeOf } from '../format/keys.ts';
import { expiredUpTo } from '../format/timestamp.ts';
import type { BuiltCommand, ShardState } from '../mvcc/shard-state.ts';
import { decodeIdempotencyRecord } from './idempotency-records.ts';
import { expiredTags, slotTags } from '../format/timed-keys.ts';

/** The most records that one command deletes, so that writers never wait long for it. */
const deletesMax = 2000;

/** Deletes idempotency records whose retention has passed. */
export class ExpiredIdempotencyRecords {
  /** Whether the last run has found records of timed keys, which a later run must delete. */
  hasTimedRecords = false;
  readonly #context: ShardState;
  readonly #isChangingOwner: () => boolean;

  /** `isChangingOwner` tells whether a split or a range move may be prepared. */
  constructor(context: ShardState, isChangingOwner: () => boolean) {
    this.#context = context;
    this.#isChangingOwner = isChangingOwner;
  }

  async run(): Promise<void> {
    await this.#deleteByExpiry();
    await this.#deleteSlots();
  }

  /** See `timed-keys.ts`. */
  async #deleteSlots(): Promise<void> {
    const { engine, keys, clock, pipeline } = this.#context;
    const prefixOf = (tag: number): Uint8Array => keys.idempotencyRecord(Uint8Array.of(tag));
    const used = new Set<number>();
    for (const tag of slotTags)
      for await (const _ of engine.scan(rangeOf(prefixOf(tag)), { limit: 1, keysOnly: true }))
        used.add(tag);
    this.hasTimedRecords = used.size > 0;
    const dueAt = (timestamp: Timestamp): number[] =>
      expiredTags(timestamp).filter((tag) => used.has(tag));
    if (dueAt(clock.now()).length === 0) return;
    // Until a split has committed, the timestamps of its two shards are unrelated.
    if ((await engine.get(keys.meta(metaName.stagedCopy))) !== undefined) return;
    const build = (timestamp: Timestamp): BuiltCommand => {
      const command = new CommandWriter(timestamp, 64);
      if (!this.#isChangingOwner())
        for (const tag of dueAt(timestamp)) command.deletePrefix(prefixOf(tag));
      return { command: command.finish(), written: [] };
    };
    await pipeline.submit({ build, sizeHint: 64 });
  }

  async #deleteByExpiry(): Promise<void> {
    const { engine, keys, env, views } = this.#context;
    const now = expiredUpTo(env.clock);
    const view = views.hold();
    try {
      const gte = keys.idempotencyExpiry(0n, new Uint8Array(0));
      const lt = keys.idempotencyExpiry(now, new Uint8Array(0));
      const snapshot = view.snapshot();
      for await (const batch of engine.scan({ gte, lt }, { snapshot, batchEntries: deletesMax })) {
        const suffixes = batch.map(({ key }) => key.subarray(gte.length));
        const idempotencyRecords = await engine.multiGet(
          suffixes.map((suffix) => keys.idempotencyRecord(suffix)),
          { snapshot },
        );
        // A key that was reused after it expired has a newer record, which must stay.
        const dead = suffixes.filter((_, i) => {
          const idempotencyRecord = idempotencyRecords[i];
          return (
            idempotencyRecord !== undefined &&
            decodeIdempotencyRecord(idempotencyRecord).expires <= now
          );
        });
        await this.#deleteRecords(
          view.index,
          batch.map(({ key }) => key),
          dead,
        );
      }
    } finally {
      views.release(view);
    }
  }

  async #deleteRecords(
    seenIndex: number,
    expiries: readonly Uint8Array[],
    suffixes: readonly Uint8Array[],
  ): Promise<void> {
    const { keys, recent, pipeline } = this.#context;
    const build = (timestamp: Timestamp): BuiltCommand => {
      const command = new CommandWriter(timestamp, 256 * expiries.length);
      const idempotencyRecords = suffixes
        .map((suffix) => keys.idempotencyRecord(suffix))
        .filter((key) => !recent.changedSince(keyText(key), seenIndex));
      for (const key of [...expiries, ...idempotencyRecords]) command.delete(key);
      return {
        command: command.finish(),
        written: idempotencyRecords.map((key) => ({ text: keyText(key) })),
      };
    };
    await pipeline.submit({ build, sizeHint: 256 * expiries.length });
  }
}
