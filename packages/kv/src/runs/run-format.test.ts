import { expect, test } from 'vitest';
import { compareBytes, concatBytes, Prng, toHex } from '@themisdb/base';
import { blockOf, removalMarker } from './block.ts';
import { describeRun, findInStored, RunWriter } from './run-format.ts';

test('a search of a stored block finds exactly its entries', () => {
  const prng = new Prng(1);
  const prefix = Uint8Array.of(9, 9);
  const randomKey = (): Uint8Array =>
    Uint8Array.from({ length: prng.between(1, 4) }, () => prng.below(3));
  for (let round = 0; round < 40; round++) {
    const header = prng.pick([undefined, Uint8Array.of(7)]);
    const values = [undefined, removalMarker, new Uint8Array(0), new Uint8Array(200).fill(round)];
    const entries = new Map(
      Array.from({ length: 30 }, randomKey).map((key) => [
        toHex(key),
        { key, value: prng.pick(values) },
      ]),
    );
    const writer = new RunWriter(false, 2 ** 20);
    writer.addBlock(blockOf([...entries.values()].sort((a, b) => compareBytes(a.key, b.key))), 0);
    const file = writer.finish();
    const stored = file.subarray(0, describeRun(file).indexAt);
    const placed = (value: Uint8Array | undefined): Uint8Array | undefined =>
      header !== undefined && value === removalMarker
        ? undefined
        : value?.map((byte, i) => header?.[i] ?? byte);
    for (const key of Array.from({ length: 40 }, randomKey)) {
      const entry = entries.get(toHex(key));
      expect(findInStored(stored, concatBytes(prefix, key), { prefix, header })).toEqual(
        entry && { value: placed(entry.value) },
      );
    }
  }
});
