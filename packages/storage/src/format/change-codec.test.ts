import { expect, test } from 'vitest';
import { Prng } from '@themisdb/base';
import { uuidFromBytes } from '@themisdb/protocol';
import {
  changeCount,
  decodeChanges,
  encodeChanges,
  type ChangeExtras,
  type ChangeRecord,
} from './change-codec.ts';

const prng = new Prng(1);
const uuid = uuidFromBytes(prng.bytes(16), 0);
const lists: (readonly ChangeRecord[])[] = [
  [],
  [{ operation: 'drop', collectionId: 2 ** 32 - 1 }],
  [
    { operation: 'insert', collectionId: 1, uuid },
    {
      operation: 'remove',
      collectionId: 255,
      uuid,
      previousVersion: 2n ** 63n,
      detail: prng.bytes(17),
    },
    { operation: 'define', collectionId: 0, detail: prng.bytes(70_000) },
  ],
];

const extras: (ChangeExtras | undefined)[] = [undefined, {}, { version: 5n }];

test.each(lists.flatMap((changes) => extras.map((each) => ({ changes, extras: each }))))(
  'changes round-trip, case %#',
  ({ changes, extras }) => {
    const bytes = encodeChanges(77n, changes, extras);
    expect(changeCount(bytes)).toBe(changes.length);
    expect(decodeChanges(bytes)).toEqual({
      timestamp: 77n,
      version: extras?.version ?? 77n,
      changes: changes.map((each) => ({ uuid: undefined, previousVersion: undefined, ...each })),
    });
    bytes[bytes.length - 1]! ^= 1;
    expect(() => decodeChanges(bytes)).toThrow(expect.objectContaining({ code: 'DATA_CORRUPT' }));
  },
);

test('what most commands write has no room for extras', () => {
  expect(encodeChanges(1n, lists[2]!.slice(0, 1)).length).toBe(12 + 29);
});
