import type { StoredRecord } from '@themisdb/storage';

const batchBytesMax = 1024 * 1024;

/**
 * Splits the batches of a scan into pieces of about 1 MB, for callers that decode or copy a batch at once.
 *
 * @param addedBytes The number of bytes that the caller adds to each record.
 */
export async function* inSmallBatches(
  batches: AsyncIterable<readonly StoredRecord[]>,
  addedBytes = 0,
): AsyncGenerator<readonly StoredRecord[]> {
  for await (const batch of batches) {
    let [from, bytes] = [0, 0];
    for (const [i, record] of batch.entries()) {
      bytes += record.byteLength + addedBytes;
      if (bytes < batchBytesMax && i < batch.length - 1) continue;
      yield batch.slice(from, i + 1);
      [from, bytes] = [i + 1, 0];
    }
  }
}
