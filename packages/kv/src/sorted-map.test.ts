import { Prng, toHex } from '@themisdb/base';
import { expect, test } from 'vitest';
import { SortedMap } from './sorted-map.ts';

test('floor agrees with a sorted list, between changes and in an earlier fork', () => {
  const prng = new Prng(7);
  // Short keys, keys that end in zeros, and keys that differ only after their sixteenth byte.
  const anyKey = (): Uint8Array =>
    Uint8Array.from([
      ...new Uint8Array(prng.pick([0, 13, 16])),
      ...Array.from({ length: prng.below(7) }, () => prng.pick([0, 1, 0x80, 0xff])),
    ]);
  const check = (checked: SortedMap<string>, texts: readonly string[]): void => {
    const keys = Array.from({ length: 1500 }, anyKey);
    const expected = keys.map(toHex).map((key) => texts.findLast((text) => text <= key));
    expect(keys.map((key) => checked.floor(key))).toEqual(expected);
  };
  const map = new SortedMap<string>();
  const model = new Set<string>();
  for (let round = 0; round < 8; round++) {
    const fork = round % 2 === 0 ? undefined : map.fork();
    const before = [...model].sort();
    for (const key of Array.from({ length: 150 }, anyKey)) {
      map.put(key, toHex(key));
      model.add(toHex(key));
    }
    for (const key of Array.from({ length: 40 }, anyKey)) {
      map.delete(key);
      model.delete(toHex(key));
    }
    check(map, [...model].sort());
    if (fork !== undefined) check(fork, before);
  }
});
