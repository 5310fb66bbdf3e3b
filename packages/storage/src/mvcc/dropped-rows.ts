// A drop, a truncation or a rewrite deletes a collection's indexes and points at once. Its records stay, like any old
// version, because the change feed and incremental backups read the documents of earlier changes there. They keep their
// count, and move with their ring range.

import { emptyBytes, retentionNowMs } from '@themisdb/base';
import type { CatalogEntry } from '../catalog/catalog.ts';
import { CommandWriter } from '../format/command.ts';
import { encodeCount } from '../format/counters.ts';
import { keyText, metaName, rangeOf, space } from '../format/keys.ts';
import { msOfTimestamp } from '../format/timestamp.ts';
import type { BuiltCommand, ShardState } from './shard-state.ts';

/** Younger rows are kept regardless of their size, so that the next scheduled backup can read them. */
const keptMsMin = 60_000;

/** Returns for how long the rows of a dropped collection are retained. */
export function droppedRowsKeptMs(
  { retention, diskAdmission }: ShardState,
  { info }: CatalogEntry,
): number {
  const isUnread = info.state === 'hidden' || info.sql?.schema?.startsWith('pg_temp_') === true;
  return isUnread || diskAdmission?.isShort === true
    ? 0
    : Math.min(retention.historyMs, retention.changesMs);
}

/** Deletes the records of a collection with their history. Returns the function that undoes the change to memory. */
export function deleteRows(
  { keys, counters }: ShardState,
  command: CommandWriter,
  id: number,
): () => void {
  command.deletePrefix(keys.owned(space.record, id));
  command.deletePrefix(keys.owned(space.history, id));
  command.put(keys.meta(metaName.count, id), encodeCount(0));
  command.put(keys.meta(metaName.rowsDeleted, id), emptyBytes);
  const count = counters.get(id);
  counters.set(id, 0);
  return () => counters.set(id, count);
}

/** Deletes the rows of dropped collections when they exceed the age or the size limit of the history. */
export class DroppedRows {
  readonly #context: ShardState;
  readonly #isMoving: () => boolean;

  /** @param isMoving Whether a prepared range move may have counted the rows. */
  constructor(context: ShardState, isMoving: () => boolean) {
    this.#context = context;
    this.#isMoving = isMoving;
  }

  /** The dropped collections that still have rows, newest first. */
  get retained(): CatalogEntry[] {
    const { views, counters } = this.#context;
    return [...views.current.catalog.content.entries]
      .filter(({ info, isDropped }) => isDropped && counters.get(info.id) > 0)
      .sort((a, b) => Number(b.historyStart - a.historyStart));
  }

  async run(): Promise<void> {
    const { env, engine, keys, retention, pipeline } = this.#context;
    let bytesLeft = retention.historyBytesMax?.() ?? Infinity;
    for (const entry of this.retained) {
      const { id } = entry.info;
      const ageMs = Math.max(0, retentionNowMs(env.clock) - msOfTimestamp(entry.historyStart));
      const bytes = await engine.approximateSize(rangeOf(keys.owned(space.record, id)));
      const keptMs = Math.min(
        droppedRowsKeptMs(this.#context, entry),
        bytes > bytesLeft ? keptMsMin : Infinity,
      );
      if (ageMs < keptMs) bytesLeft -= bytes;
      else
        await pipeline.submit({
          sizeHint: 128,
          build: (timestamp) => this.#build(new CommandWriter(timestamp, 128), id),
        });
    }
  }

  #build(command: CommandWriter, id: number): BuiltCommand {
    if (this.#isMoving()) return { command: command.finish(), written: [] };
    const undo = deleteRows(this.#context, command, id);
    // A range move that has read the rows must conflict.
    const { gte, lt } = rangeOf(this.#context.keys.owned(space.record, id));
    return {
      command: command.finish(),
      written: [],
      ranges: [{ gte: keyText(gte), lt: keyText(lt) }],
      undo,
    };
  }
}
