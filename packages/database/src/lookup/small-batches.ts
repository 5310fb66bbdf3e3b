import type { StoredRecord } from '@themisdb/storage';

const batchBytesMax = 1024 * 1024;

/**
 * Regroups the records of a scan into batches of about 1 MB, for callers that decode or copy a batch at once. A scan
 * of many shards returns batches of a few records, each of which would cost such a caller a transaction.
 *
 * @param addedBytes The number of bytes that the caller adds to each record.
 */
export async function* inSmallBatches(
  batches: AsyncIterable<readonly StoredRecord[]>,
  { addedBytes = 0, rowsMax = 2000 }: { addedBytes?: number; rowsMax?: number } = {},
): AsyncGenerator<readonly StoredRecord[]> {
  let [records, bytes] = [[] as StoredRecord[], 0];
  for await (const batch of batches)
    for (const record of batch) {
      bytes += record.byteLength + addedBytes;
      if (records.push(record) < rowsMax && bytes < batchBytesMax) continue;
      yield records;
      [records, bytes] = [[], 0];
    }
  if (records.length > 0) yield records;
}
