import { compareBytes, emptyBytes, merge } from '@themisdb/base';
import type { KvEngine, KvEntry, KvRange, ScanOptions } from '../engine.ts';
import type { PointWrite } from './write-table.ts';

/** Scans an engine as if `writes`, which are in ascending order and within the range, had been applied to it. */
export async function* overlayScan(
  engine: KvEngine,
  range: KvRange,
  options: ScanOptions,
  writes: PointWrite[],
): AsyncIterableIterator<KvEntry[]> {
  const { reverse = false, keysOnly = false, batchEntries = 256 } = options;
  let left = options.limit ?? Infinity;
  if (left <= 0) return;
  if (reverse) writes.reverse();
  const sign = reverse ? -1 : 1;
  let next = 0;
  const orderOfNext = ({ key }: KvEntry): number =>
    next === writes.length ? 1 : sign * compareBytes(writes[next]!.key, key);
  const takeNext = (out: KvEntry[]): void => {
    const write = writes[next++]!;
    if (write.type === 'put')
      out.push({ key: write.key, value: keysOnly ? emptyBytes : write.value });
  };
  const overlay = (stored: KvEntry[]): KvEntry[] => {
    if (orderOfNext(stored.at(-1)!) > 0) return stored;
    const out: KvEntry[] = [];
    for (const entry of stored) {
      let order: number;
      while ((order = orderOfNext(entry)) < 0) takeNext(out);
      if (order === 0) takeNext(out);
      else out.push(entry);
    }
    return out;
  };
  const cut = (entries: KvEntry[]): KvEntry[] => {
    const batch = entries.splice(0, Math.min(left, batchEntries));
    left -= batch.length;
    return batch;
  };

  // Each deletion may hide one stored entry.
  const hidden = writes.reduce((sum, { type }) => sum + (type === 'delete' ? 1 : 0), 0);
  const below = {
    limit: left + hidden,
    batchEntries: batchEntries + Math.min(hidden, 4 * batchEntries),
  };
  for await (const stored of engine.scan(range, merge(options, below))) {
    for (const entries = overlay(stored.slice()); entries.length > 0 && left > 0;)
      yield cut(entries);
    if (left === 0) return;
  }
  const rest: KvEntry[] = [];
  while (next < writes.length) takeNext(rest);
  while (rest.length > 0 && left > 0) yield cut(rest);
}
