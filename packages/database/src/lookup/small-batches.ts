import type { StoredRecord } from '@themisdb/storage';

const batchBytesMax = 1024 * 1024;

/**
 * Cuts the batches of a scan after about a megabyte, for a caller that decodes or copies a whole batch at once.
 *
 * @param addedBytes The size by which the caller enlarges each record.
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
