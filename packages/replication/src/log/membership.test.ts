import { tryFromHex } from '@themisdb/base';
import { expect, test } from 'vitest';
import { votersOnly } from '../contract/conf-state.ts';
import {
  changedMembership,
  decodeMembership,
  encodeMembership,
  firstMembership,
  replicaOn,
} from './membership.ts';

function bytesOf(hex: string): Uint8Array {
  return tryFromHex(hex)!;
}

test('a membership survives a round trip', () => {
  const first = firstMembership([1, 2, 7]);
  expect(first.nextReplica).toBe(8);
  const confState = { ...votersOnly([1, 2]), learners: [8], votersOutgoing: [1, 2, 7] };
  const changed = changedMembership(first, confState, new Map([[8, 7]]));
  expect(changed.nextReplica).toBe(9);
  expect(decodeMembership(encodeMembership(changed))).toEqual(changed);
});

test('ids of removed replicas are not reused', () => {
  const grown = changedMembership(
    firstMembership([1, 2]),
    votersOnly([1, 2, 3]),
    new Map([[3, 5]]),
  );
  expect(replicaOn(grown, 5)).toBe(3);
  const shrunk = changedMembership(grown, votersOnly([1, 2]), new Map());
  expect(replicaOn(shrunk, 5)).toBeUndefined();
  expect(shrunk.nextReplica).toBe(4);
});

test.each([
  { bytes: '', code: 'DATA_CORRUPT' },
  { bytes: '0203', code: 'DATA_CORRUPT' },
  { bytes: '010301020300000000', code: 'FORMAT_UNKNOWN' },
  { bytes: '09', code: 'FORMAT_UNKNOWN' },
])('invalid membership bytes are rejected: $bytes', ({ bytes, code }) => {
  expect(() => decodeMembership(bytesOf(bytes))).toThrow(expect.objectContaining({ code }));
});
