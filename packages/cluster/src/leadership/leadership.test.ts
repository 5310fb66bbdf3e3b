import { beforeEach, expect, test } from 'vitest';
import type { ReadMode, Replica, ReplicaStatus } from '@themisdb/replication';
import { makeSimEnv } from '@themisdb/testing';
import { Leadership } from './leadership.ts';

let leadership: Leadership;
/** Reads that wait for a majority to respond. */
let waiting: (() => void)[];
/** Reads that wait only for commits this node knows of. */
let committedReads: number;
let change: (status: Partial<ReplicaStatus>) => void;

beforeEach(() => {
  waiting = [];
  committedReads = 0;
  let status = { nodeId: 1, role: 'leader', term: 1, leader: 1, isMember: true } as ReplicaStatus;
  const listeners: ((status: ReplicaStatus) => void)[] = [];
  change = (next) => {
    status = { ...status, ...next };
    for (const listener of listeners) listener(status);
  };
  const replica = {
    nodeId: 1,
    isAlone: false,
    isQuorumWith: (node: number) => node === 2,
    status: () => status,
    get leadingTerm() {
      return status.role === 'leader' ? status.term : undefined;
    },
    awaitReadable({ type }: ReadMode) {
      if (type === 'committed') return Promise.resolve(void committedReads++);
      return new Promise<void>((resolve) => waiting.push(resolve));
    },
    onRoleChange: (listener: (status: ReplicaStatus) => void) => listeners.push(listener),
  } as unknown as Replica;
  leadership = Leadership.of(replica, makeSimEnv(1));
  // The first read is issued by `Leadership` itself, to detect when the node has caught up.
  for (const response of waiting.splice(0)) response();
});

test('the first requests of a term wait for a majority, others for commits the leader knows of', async () => {
  let begun = 0;
  const first = Promise.resolve(leadership.begin({ timeoutMs: 1000 })).then(() => begun++);
  await Promise.resolve();
  expect([begun, waiting.length]).toEqual([0, 1]);
  waiting.pop()!();
  await first;
  expect(await leadership.begin({ timeoutMs: 1000 })).toBe(1);
  expect([waiting.length, committedReads]).toEqual([0, 1]);
  change({ term: 3 });
  const again = leadership.begin({ timeoutMs: 1000 });
  expect(waiting).toHaveLength(1);
  waiting.pop()!();
  expect(await again).toBe(3);
});

test('the leadership check fails on a node that was deposed or leads in another term', async () => {
  const begin = leadership.begin({ timeoutMs: 1000 });
  change({ role: 'follower', leader: 2, term: 2 });
  waiting.pop()!();
  await expect(begin).rejects.toMatchObject({ code: 'NOT_LEADER', details: { leader: 2 } });
  await expect(async () => leadership.confirm(1, { timeoutMs: 1000 })).rejects.toMatchObject({
    code: 'NOT_LEADER',
  });
  change({ role: 'leader', leader: 1, term: 3 });
  const confirm = leadership.confirm(1, { timeoutMs: 1000 });
  waiting.pop()!();
  await expect(confirm).rejects.toMatchObject({ code: 'NOT_LEADER' });
});

test('a leadership check waits for a majority, even on a node that believes it leads', async () => {
  let isConfirmed = false;
  const confirm = Promise.resolve(leadership.confirm(1, { timeoutMs: 1000 })).then(
    () => (isConfirmed = true),
  );
  await Promise.resolve();
  expect([isConfirmed, waiting.length]).toEqual([false, 1]);
  waiting.pop()!();
  expect(await confirm).toBe(true);
});

test('callers without a signal wait for a leader', async () => {
  change({ role: 'follower', leader: undefined, term: 2 });
  const waits = [leadership.awaitLeader(1000), leadership.awaitChange(1000)];
  change({ leader: 2 });
  expect(await Promise.all(waits)).toEqual([2, undefined]);
});

test('a follower proves the leadership only in its own term', () => {
  const proves = (node: number, term: number): boolean =>
    leadership.isProvenBy({ node, term, isCheckedBySender: false });
  change({ term: 3 });
  expect([proves(2, 3), proves(2, 4), proves(4, 3)]).toEqual([true, false, false]);
  change({ role: 'follower', leader: 2 });
  expect(proves(2, 3)).toBe(false);
});
