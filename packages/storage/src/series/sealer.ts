import { hasCode } from '@themisdb/base';
import type { KvOperation } from '@themisdb/kv';
import { keyErrors } from '../contract/cipher.ts';
import type { Timestamp } from '../contract/transaction.ts';
import { CommandWriter } from '../format/command.ts';
import { keyBytes, keyText, metaName, ownerOf, type KeyText } from '../format/keys.ts';
import type { ReadView } from '../mvcc/read-views.ts';
import type { BuiltCommand, ShardState } from '../mvcc/shard-state.ts';
import { sealSeries } from './seal-series.ts';
import { isUnreadable } from '../contract/errors.ts';

/** A series is compacted (sealed) once it has this many uncompacted points or blocks. */
const freshPointsMax = 1024;
const freshBlocksMax = 64;
/** The maximum number of series that one command compacts. */
const seriesAtOnce = 64;

interface Fresh {
  readonly points: number;
  readonly blocks: number;
}

/**
 * Compacts time series. Each commit stores its points in small "fresh" blocks, which the leader later merges
 * ("seals") into larger chunks through ordinary log commands. Sealing changes no point, so it conflicts with
 * no transaction. A concurrent write is unaffected, because it adds a new block.
 *
 * Only writes since this replica became leader count towards the threshold for sealing. Older fresh blocks
 * are sealed along with newer ones, or when a single-shard transaction reads them.
 */
export class Sealer {
  readonly #context: ShardState;
  readonly #fresh = new Map<KeyText, Fresh>();
  readonly #due = new Set<KeyText>();
  #inFlight: Promise<void> | undefined;
  #isClosed = false;

  constructor(context: ShardState) {
    this.#context = context;
  }

  /** Records that a commit added uncompacted points to a series. */
  note(recordKey: Uint8Array, added: Fresh): void {
    const text = keyText(recordKey);
    const before = this.#fresh.get(text);
    const points = added.points + (before?.points ?? 0);
    const blocks = added.blocks + (before?.blocks ?? 0);
    if (isMuch({ points, blocks })) this.seal(recordKey);
    else this.#fresh.set(text, { points, blocks });
  }

  /**
   * Reports how many uncompacted points and blocks a read had to merge. A large number triggers compaction.
   */
  noteRead(recordKey: Uint8Array, fresh: Fresh): void {
    if (isMuch(fresh) && this.#context.pipeline.isLeading) this.seal(recordKey);
  }

  /** Schedules a series for compaction, however few uncompacted points it has. */
  seal(recordKey: Uint8Array): void {
    const text = keyText(recordKey);
    this.#fresh.delete(text);
    this.#due.add(text);
    this.#inFlight ??= this.#run().finally(() => {
      this.#inFlight = undefined;
    });
  }

  /** Resolves when no series is waiting to be sealed. */
  async idle(): Promise<void> {
    await this.#inFlight;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#inFlight;
  }

  async #run(): Promise<void> {
    const { pipeline } = this.#context;
    try {
      while (this.#due.size > 0 && !this.#isClosed && pipeline.isLeading) {
        const series = [...this.#due].slice(0, seriesAtOnce);
        for (const each of series) this.#due.delete(each);
        await this.#seal(series);
      }
    } catch (error) {
      // After a transient error, the blocks stay uncompacted until a later write triggers compaction. Reads
      // are still correct.
      if (!hasCode(error, ...transientErrors) && !isUnreadable(error)) pipeline.fail(error);
    } finally {
      this.#due.clear();
    }
  }

  async #seal(series: readonly KeyText[]): Promise<void> {
    const { views, pipeline } = this.#context;
    const view = views.hold();
    try {
      const done: { readonly record: KeyText; readonly operations: readonly KvOperation[] }[] = [];
      let bytes = 0;
      for (const record of series) {
        const sealed = await sealSeries(this.#context, view, keyBytes(record)).catch(
          unlessKeyLacks,
        );
        if (sealed === undefined) continue;
        if (sealed.isUnfinished) this.#due.add(record);
        done.push({ record, operations: sealed.operations });
        bytes += sealed.bytes;
      }
      const build = (timestamp: Timestamp): BuiltCommand => {
        const command = new CommandWriter(timestamp, bytes);
        for (const { record, operations } of done)
          if (!this.#isGone(record, view)) write(command, operations);
        return { command: command.finish(), written: [] };
      };
      if (done.some(({ operations }) => operations.length > 0))
        await pipeline.submit({ build, sizeHint: bytes });
    } finally {
      views.release(view);
    }
  }

  /** Whether the series, or its whole collection, may have been removed since the view was read. */
  #isGone(record: KeyText, { index }: ReadView): boolean {
    const { recent, keys } = this.#context;
    const collection = keys.meta(metaName.collection, ownerOf(keyBytes(record)));
    return (
      recent.isForgotten(index) ||
      recent.changedSince(record, index) ||
      recent.changedSince(keyText(collection), index)
    );
  }
}

/** Without its key, a series keeps its fresh blocks. */
function unlessKeyLacks(error: unknown): undefined {
  if (!hasCode(error, ...keyErrors)) throw error;
}

function isMuch({ points, blocks }: Fresh): boolean {
  return points >= freshPointsMax || blocks >= freshBlocksMax;
}

const transientErrors = [
  'DISK_FULL',
  'NOT_LEADER',
  'UNKNOWN_OUTCOME',
  'SHUTTING_DOWN',
  'STORE_FAILED',
] as const;

function write(command: CommandWriter, operations: readonly KvOperation[]): void {
  for (const operation of operations) {
    if (operation.type === 'put') command.put(operation.key, operation.value);
    else if (operation.type === 'delete') command.delete(operation.key);
  }
}
