import { uuidFromBytes } from '@themisdb/protocol';
import { assert, emptyBytes, TimeSlice, type Env } from '@themisdb/base';
import type { BlockCipher } from '../contract/cipher.ts';
import type { Points } from '../contract/series.ts';
import type { Timestamp } from '../contract/transaction.ts';
import type { CommandWriter } from '../format/command.ts';
import {
  keyText,
  ownerOf,
  rangeOf,
  uuidOffsetInRecordKey,
  type KeyText,
  type TextRange,
} from '../format/keys.ts';
import type { Written } from '../mvcc/recent-writes.ts';
import { decodeTimes, encodeBlock, pointsIn } from './block.ts';
import { chunkKey, dayOf, endOfDay, freshBlockKey, freshKey, seriesPrefix } from './keys.ts';
import { mergeAll, positionOf, slice } from './points.ts';
import type { Sealer } from './sealer.ts';
import type { ChangeRecord } from '../format/change-codec.ts';

const pointsPerBlock = 8192;

/** A transaction's encoded writes to one series. */
export interface PointWrites {
  readonly recordKey: Uint8Array;
  /** Whether the transaction removed the series, and with it all of its earlier points. */
  readonly isCleared: boolean;
  readonly blocks: readonly Block[];
}

interface Block {
  readonly day: number;
  readonly bytes: Uint8Array;
}

interface PendingSeries {
  readonly recordKey: Uint8Array;
  isCleared: boolean;
  /** The points in the order in which they were written. NaN marks a removed point. */
  parts: Points[];
  cipher?: BlockCipher | undefined;
  /** The blocks that precede `parts`: those that were copied as they are, and the points between them. */
  copied?: Block[] | undefined;
  /** The blocks that are encoded from `parts` when the transaction commits. */
  blocks: readonly Block[];
}

/** The write buffer for time series points, by series. */
export class PendingPoints {
  readonly #series = new Map<KeyText, PendingSeries>();

  static of(parts: readonly PointWrites[]): PendingPoints {
    const points = new PendingPoints();
    for (const part of parts) points.#series.set(keyText(part.recordKey), { ...part, parts: [] });
    return points;
  }

  /** Returns a copy that later writes do not affect. */
  copy(): PendingPoints {
    const points = new PendingPoints();
    for (const [text, series] of this.#series)
      points.#series.set(text, {
        ...series,
        parts: [...series.parts],
        copied: series.copied?.slice(),
      });
    return points;
  }

  add(recordKey: Uint8Array, points: Points, cipher?: BlockCipher): void {
    const series = this.#of(recordKey);
    series.parts.push(points);
    series.cipher = cipher;
  }

  /** See `SeriesWrite.block`. */
  addBlock(recordKey: Uint8Array, bytes: Uint8Array): void {
    const series = this.#of(recordKey);
    const { times } = decodeTimes(bytes);
    const day = dayOf(times[0]!);
    assert(day === dayOf(times.at(-1)!), 'an encrypted block lies within one day');
    series.copied ??= [];
    for (const block of blocksOf(series)) series.copied.push(block);
    series.copied.push({ day, bytes });
    series.parts = [];
  }

  clear(recordKey: Uint8Array): void {
    const series = this.#of(recordKey);
    series.parts = [];
    series.copied = undefined;
    series.isCleared = true;
  }

  /** The points of a series; undefined when this transaction has not touched them. */
  read(record: KeyText): { readonly points: Points; readonly isCleared: boolean } | undefined {
    const series = this.#series.get(record);
    assert(series?.copied === undefined, 'a transaction does not read the blocks that it copies');
    return series && { points: whole(series), isCleared: series.isCleared };
  }

  /** Encodes the blocks ahead of time, outside the commit pipeline. */
  async encode(env: Pick<Env, 'clock' | 'timers'>): Promise<void> {
    const slice = TimeSlice.urgent(env);
    for (const series of this.#series.values()) {
      const blocks = series.copied?.slice() ?? [];
      for (const block of blocksOf(series)) {
        blocks.push(block);
        await slice.next();
      }
      series.blocks = blocks;
    }
  }

  /** Requires a prior call to `encode`. */
  parts(): Iterable<PointWrites> {
    return [...this.#series.values()].map(({ recordKey, isCleared, blocks }) => {
      return { recordKey, isCleared, blocks };
    });
  }

  /** Requires a prior call to `encode`. */
  write(command: CommandWriter, version: Timestamp, written: Written[]): void {
    for (const { recordKey, isCleared, blocks } of this.#series.values()) {
      if (isCleared) {
        const { gte, lt } = rangeOf(seriesPrefix(recordKey));
        command.deleteRange(gte, lt);
      }
      blocks.forEach(({ day, bytes }, n) => {
        const key = freshBlockKey(freshKey(recordKey, day), version, n);
        command.put(key, bytes);
        written.push({ text: keyText(key) });
      });
    }
  }

  /** Adds the writes to the changes of their command. Requires a prior call to `encode`. */
  logTo(changes: ChangeRecord[]): void {
    for (const { recordKey, isCleared, blocks } of this.#series.values()) {
      const [collectionId, uuid] = [
        ownerOf(recordKey),
        uuidFromBytes(recordKey, uuidOffsetInRecordKey()),
      ];
      // A series that is not written again has the removal of its record in the log.
      if (isCleared && blocks.length > 0)
        changes.push({ operation: 'points', collectionId, uuid, detail: emptyBytes });
      for (const { bytes } of blocks)
        changes.push({ operation: 'points', collectionId, uuid, detail: bytes });
    }
  }

  /** Visits the key ranges that the commit will write. The exact keys depend on its timestamp. */
  forEachRange(visit: (range: TextRange) => void): void {
    for (const series of this.#series.values()) {
      const { recordKey, blocks, copied } = series;
      const { times } = whole(series);
      let [first, last] =
        times.length > 0 ? [dayOf(times[0]!), dayOf(times.at(-1)!)] : [Infinity, -Infinity];
      for (const { day } of copied ?? (times.length > 0 ? [] : blocks)) {
        first = Math.min(first, day);
        last = Math.max(last, day);
      }
      if (first > last) continue;
      const gte = keyText(freshKey(recordKey, first));
      visit({ gte, lt: keyText(freshKey(recordKey, last + 1)) });
    }
  }

  /** Visits the keys under which SQL locks these points and their series, for each series that `isLocked`. Requires a prior call to `encode`. */
  forEachLockKey(isLocked: (series: KeyText) => boolean, visit: (key: KeyText) => void): void {
    for (const { recordKey, blocks } of this.#series.values()) {
      const series = keyText(seriesPrefix(recordKey));
      if (!isLocked(series)) continue;
      visit(series);
      for (const { bytes } of blocks)
        for (const time of decodeTimes(bytes).times) visit(keyText(chunkKey(recordKey, time)));
    }
  }

  applied(sealer: Sealer): void {
    for (const { recordKey, blocks } of this.#series.values()) {
      const points = blocks.reduce((sum, { bytes }) => sum + pointsIn(bytes), 0);
      if (points > 0) sealer.note(recordKey, { points, blocks: blocks.length });
    }
  }

  #of(recordKey: Uint8Array): PendingSeries {
    const text = keyText(recordKey);
    let series = this.#series.get(text);
    if (series === undefined) {
      series = { recordKey, parts: [], isCleared: false, blocks: [] };
      this.#series.set(text, series);
    }
    return series;
  }
}

function whole(series: PendingSeries): Points {
  if (series.parts.length > 1) series.parts = [mergeAll(series.parts)];
  return mergeAll(series.parts);
}

/** Splits points into blocks, each within one day and containing either live or removed points. */
function* blocksOf(series: PendingSeries): Generator<Block> {
  const points = whole(series);
  const { times, values } = points;
  for (let from = 0; from < times.length;) {
    const day = dayOf(times[from]!);
    const isRemoved = Number.isNaN(values[from]!);
    const end = Math.min(positionOf(points, endOfDay(day)), from + pointsPerBlock);
    let to = from + 1;
    while (to < end && Number.isNaN(values[to]!) === isRemoved) to++;
    yield { day, bytes: encodeBlock(slice(points, from, to), series.cipher) };
    from = to;
  }
}
