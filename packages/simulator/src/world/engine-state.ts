import { crc32c } from '@themisdb/base';
import type { KvEngine } from '@themisdb/kv';

const metaSpace = 1;
const letter = (text: string): number => text.charCodeAt(0);

/**
 * Returns a hash of a shard's state, excluding node-local statistics, and the applied index of that
 * state.
 */
export async function stateOf(
  engine: KvEngine,
  shard: number,
): Promise<{ index: number; hash: number }> {
  const range = { gte: startOf(shard), lt: startOf(shard + 1) };
  let hash = 0;
  let index = 0;
  for await (const batch of engine.scan(range, { batchEntries: 4096 })) {
    for (const { key, value } of batch) {
      if (key[4] === metaSpace && key[5] === letter('s')) continue;
      if (key[4] === metaSpace && key[5] === letter('a')) index = indexIn(value);
      hash = crc32c(value, 0, value.length, crc32c(key, 0, key.length, hash));
    }
  }
  return { index, hash };
}

/** Returns the first key of a shard. Every key is prefixed with its shard's number. */
function startOf(shard: number): Uint8Array {
  const start = new Uint8Array(4);
  new DataView(start.buffer).setUint32(0, shard);
  return start;
}

/** Decodes `[crc32c u32][index u64]…`, the format of `log/applied.ts` in storage. */
function indexIn(value: Uint8Array): number {
  const view = new DataView(value.buffer, value.byteOffset, value.byteLength);
  return Number(view.getBigUint64(4));
}
