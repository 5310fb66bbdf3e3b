import { expect, test } from 'vitest';
import { copyWords, viewOf } from './copy-words.ts';
import { Prng } from './prng.ts';

test('every length is copied exactly, including bytes that spell a NaN', () => {
  const prng = new Prng(1);
  for (let length = 0; length < 300; length++) {
    const source = Uint8Array.from({ length: 310 }, () =>
      prng.pick([0, 1, 0x7f, 0x80, 0xf0, 0xf1, 0xff]),
    );
    const [target, expected] = [new Uint8Array(310), new Uint8Array(310)];
    expected.set(source.subarray(3, 3 + length), 5);
    expect(copyWords(viewOf(source), 3, 3 + length, viewOf(target), 5)).toBe(5 + length);
    expect(target).toEqual(expected);
  }
});
