import { concatBytes } from '@themisdb/base';
import type { KvEngine, KvEntry, KvRange, ScanOptions } from '@themisdb/kv';
import { rowsAtFirst, rowsPerRead } from './page-cache.ts';
import { pageBytesOf } from './record-page.ts';

/** Scans entries of unknown size. A small first batch determines how many entries the later batches have. */
export async function* sizedScan(
  engine: Pick<KvEngine, 'scan'>,
  range: KvRange,
  options: ScanOptions,
): AsyncIterableIterator<KvEntry[]> {
  const limit = options.limit ?? Infinity;
  const sample: KvEntry[] = [];
  const first = Math.min(limit, rowsAtFirst);
  for await (const batch of engine.scan(range, { ...options, limit: first, batchEntries: first })) {
    sample.push(...batch);
    yield batch;
  }
  if (sample.length < rowsAtFirst || limit === rowsAtFirst) return;
  const { key } = sample.at(-1)!;
  const rest =
    options.reverse === true ? { lt: key } : { gte: concatBytes(key, new Uint8Array(1)) };
  yield* engine.scan(
    { ...range, ...rest },
    {
      ...options,
      limit: options.limit && limit - rowsAtFirst,
      batchEntries: rowsPerRead(pageBytesOf(sample) / rowsAtFirst),
    },
  );
}
