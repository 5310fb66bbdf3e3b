import { concatBytes } from '@themisdb/base';
import type { KvEngine, KvEntry, KvRange, ScanOptions } from '@themisdb/kv';

/**
 * Begins a scan with a small batch. Without `options.batchEntries`, the size of its entries determines how many the later
 * batches have.
 */
export async function* sizedScan(
  engine: Pick<KvEngine, 'scan'>,
  range: KvRange,
  options: ScanOptions,
  rowsAtFirst: number = sampledRows,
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
      batchEntries:
        options.batchEntries ??
        rowsPerRead(sample.reduce((sum, { value }) => sum + value.length, 0) / rowsAtFirst),
    },
  );
}

/** Rows to read first in a collection whose record size is not known yet. */
const sampledRows = 32;

/** Returns how many rows of a size make up a read of about 1 MiB. */
export function rowsPerRead(rowBytes: number): number {
  return Math.min(512, Math.max(1, Math.floor(2 ** 20 / rowBytes)));
}
