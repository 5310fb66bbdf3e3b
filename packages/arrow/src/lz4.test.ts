import { expect, test } from 'vitest';
import { decompressLz4 } from './lz4.ts';

/** The literal `a`, a match of four bytes at this distance, and the literal `b`. */
const frame = (distance: number): Uint8Array =>
  Buffer.from(`04224d184070df0600000010610${distance}00106200000000`, 'hex');

test('a match before the start of the output, and an output of another length, are refused', () => {
  expect(Buffer.from(decompressLz4(frame(1), 6)).toString()).toBe('aaaaab');
  expect(() => decompressLz4(frame(9), 6)).toThrow('not valid LZ4');
  expect(() => decompressLz4(frame(1), 3)).toThrow('not valid LZ4');
  expect(() => decompressLz4(frame(1), 7)).toThrow('not valid LZ4');
});
