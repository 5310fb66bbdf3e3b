import type { Wal, WalRecord } from '@themisdb/wal';
import { expect, test } from 'vitest';
import { LogReader } from './log-reader.ts';

test('replicas that open in one turn share one pass over the log, later ones read their own', async () => {
  const read: string[] = [];
  const wal: Partial<Wal> = {
    readGroups: async (groups) => {
      read.push(`all of ${groups.join(' ')}`);
      return new Map(groups.map((group) => [group, []]));
    },
    async *replay(group): AsyncIterableIterator<WalRecord[]> {
      read.push(`group ${group}`);
      yield [];
    },
  };
  const reader = new LogReader(wal as Wal);
  await Promise.all([reader.read([1, 11]), reader.read([2, 12])]);
  expect(read).toEqual(['all of 1 11 2 12']);
  expect([...(await reader.read([3, 13])).keys()]).toEqual([3, 13]);
  expect(read.slice(1)).toEqual(['group 3', 'group 13']);
});

test('a large log is read only from the applied index on', async () => {
  const read: unknown[] = [];
  const wal: Partial<Wal> = {
    bounds: () => ({ first: 1, last: 900 }),
    async *replay(group, from): AsyncIterableIterator<WalRecord[]> {
      read.push([group, from]);
      yield [];
    },
  };
  const reader = new LogReader(wal as Wal, true);
  await reader.read([1, 11], Promise.resolve(800));
  // The last record is always read, so that a log that ends too early is noticed.
  await reader.read([2], Promise.resolve(1000));
  expect(read).toEqual([
    [1, 800],
    [11, 1],
    [2, 900],
  ]);
});
