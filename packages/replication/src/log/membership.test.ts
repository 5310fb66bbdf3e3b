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
import { decodeState } from './state-record.ts';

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

// Written by the version before there were replica ids.
test('in records of format 1 replicas have the numbers of their nodes', () => {
  const membership = decodeMembership(bytesOf('010301020300000000'));
  expect([...membership.nodes]).toEqual([
    [1, 1],
    [2, 2],
    [3, 3],
  ]);
  // In the old format, any node id may have been used as a replica id.
  expect(membership.nextReplica).toBe(1_000_000_001);
  const state = decodeState(
    bytesOf('0103070201010108010902090103010203000000000d736e617073686f74732f312d7805'),
  );
  expect(state).toMatchObject({ nodeId: 3, replicaId: 3, incarnation: 7, term: 2, vote: 1 });
  expect(state).toMatchObject({ installing: { index: 9, file: 'snapshots/1-x' }, changedAt: 5 });
  expect([...state.peers]).toEqual([[1, { nodeId: 1, incarnation: 8 }]]);
});

test.each([
  { bytes: '', code: 'DATA_CORRUPT' },
  { bytes: '0203', code: 'DATA_CORRUPT' },
  { bytes: '09', code: 'FORMAT_UNKNOWN' },
])('invalid membership bytes are rejected: $bytes', ({ bytes, code }) => {
  expect(() => decodeMembership(bytesOf(bytes))).toThrow(expect.objectContaining({ code }));
});
