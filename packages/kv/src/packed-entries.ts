import { ByteReader, ByteWriter } from '@themisdb/base';
import type { KvEntry, PackedEntries } from './engine.ts';

/** Regroups batches of entries into buffers of about `chunkBytes`. */
export async function* packEntries(
  batches: AsyncIterable<readonly KvEntry[]> | Iterable<readonly KvEntry[]>,
  chunkBytes: number,
): AsyncGenerator<PackedEntries, void> {
  let out = new ByteWriter(4096);
  let count = 0;
  for await (const batch of batches) {
    for (const { key, value } of batch) {
      out.sized(key);
      out.sized(value);
      count++;
      if (out.length < chunkBytes) continue;
      yield { bytes: out.subarray(), count };
      out = new ByteWriter(out.length + 4096);
      count = 0;
    }
  }
  if (count > 0) yield { bytes: out.subarray(), count };
}

/** Returns the entries of a buffer, as views into it. */
export function unpackEntries({ bytes }: PackedEntries): KvEntry[] {
  const entries: KvEntry[] = [];
  for (const from = new ByteReader(bytes); !from.isAtEnd;)
    entries.push({ key: from.sized(), value: from.sized() });
  return entries;
}
