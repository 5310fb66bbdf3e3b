// A read of many keys that stops at a limit in bytes.
import { awaited, partGrowth, perform, Prng } from '@themisdb/base';
import type { Awaitable, Random, Task } from '@themisdb/base';

type Values = (Uint8Array | undefined)[];

/** Stands for the value of a key that a bounded read has left for a later one. Compare it by identity. */
export const unread: Uint8Array = new Uint8Array(0);

/** So many keys are always read together. */
export const boundedKeysMin = 4;
const partKeysMax = 256;

/**
 * Reads keys in growing parts, and stops before a part that is likely to exceed the limit. The first key is always read.
 * The others are dealt to the parts at random: however a caller has arranged its keys, the first part that has any large
 * rows then has only a few.
 */
export function readBounded(
  keys: readonly Uint8Array[],
  bytesMax: number,
  random: Random,
  read: (keys: readonly Uint8Array[]) => Awaitable<Values>,
): Awaitable<Values> {
  if (keys.length <= boundedKeysMin) return read(keys);
  return perform(readParts(keys, dealt(keys.length, new Prng(random.u32())), bytesMax, read));
}

function* readParts(
  keys: readonly Uint8Array[],
  parts: readonly (readonly number[])[],
  bytesMax: number,
  read: (keys: readonly Uint8Array[]) => Awaitable<Values>,
): Task<Values> {
  const values: Values = keys.map(() => unread);
  let count = 0;
  let bytes = 0;
  for (const positions of parts) {
    if (bytes * (count + positions.length) > count * bytesMax) break;
    const part = yield* awaited(read(positions.map((position) => keys[position]!)));
    for (let i = 0; i < part.length; i++) {
      values[positions[i]!] = part[i];
      bytes += part[i]?.length ?? 0;
    }
    count += part.length;
  }
  return values;
}

/** Returns the positions of each part in ascending order, so that sorted keys stay sorted. */
function dealt(count: number, prng: Prng): number[][] {
  const partOf = new Uint32Array(count);
  const parts: number[][] = [];
  for (let start = 0, size = boundedKeysMin; start < count;) {
    partOf.fill(parts.length, start, start + size);
    parts.push([]);
    start += size;
    size = Math.min(partGrowth * size, partKeysMax);
  }
  for (let i = count - 1; i > 1; i--) {
    const other = 1 + Math.floor(prng.float() * i);
    const part = partOf[other]!;
    partOf[other] = partOf[i]!;
    partOf[i] = part;
  }
  for (let i = 0; i < count; i++) parts[partOf[i]!]!.push(i);
  return parts;
}
