import { expect, test } from 'vitest';
import { concatBytes } from '@themisdb/base';
import { KeySpace, ownerBytes, space } from '@themisdb/storage/format';
import { LargeRecords } from './large-records.ts';

const keyOf = (row: number, table = 1, of: number = space.record): Uint8Array =>
  concatBytes(new KeySpace(0).owned(of, table), new Uint8Array(ownerBytes).fill(row));

test('a large record says nothing about other keys', () => {
  const records = new LargeRecords();
  records.note(1, keyOf(1), 4_000_000);
  records.note(1, keyOf(2), 100);
  const keys = [keyOf(1), keyOf(2), keyOf(1, 2), keyOf(1, 1, space.placed)];
  expect(keys.map((key) => records.bytesOf(key))).toEqual([4_000_000, 0, 0, 0]);
});

test('no record is underestimated when the list of its table overflows', () => {
  const records = new LargeRecords(8);
  const sizes = Array.from({ length: 100 }, (_, row) => 20_000 + ((row * 37) % 50) * 1000);
  records.note(1, keyOf(200), 4_000_000);
  sizes.forEach((bytes, row) => records.note(1, keyOf(row), bytes));
  expect(sizes.filter((bytes, row) => records.bytesOf(keyOf(row)) < bytes)).toEqual([]);
  expect(records.bytesOf(keyOf(200))).toBe(4_000_000);
  expect(records.bytesOf(keyOf(201))).toBeLessThan(70_000);
});
