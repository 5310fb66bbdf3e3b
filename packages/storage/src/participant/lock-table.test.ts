import { expect, test } from 'vitest';
import { makeSimEnv } from '@themisdb/testing';
import { KeySpace, type KeyText } from '../format/keys.ts';
import { lockModes } from '../commit/lock-modes.ts';
import { LockTable, type Holder } from './lock-table.ts';
import type { LockRequest } from './shard.ts';

const [table, row] = ['table', 'row'] as KeyText[] as [KeyText, KeyText];

function enter(locks: LockTable, id: string): Holder {
  return locks.enter({ holder: id, session: id } as LockRequest);
}

/** Passes a row through a queue, and returns how often a holder was examined, on average. */
function visitsPerWaiter(count: number, isUpgrade: boolean): number {
  const locks = new LockTable(makeSimEnv(1), new KeySpace(1));
  const modes = lockModes['no key update'];
  const woken: number[] = [];
  let visits = 0;
  const holders = Array.from({ length: count }, (_, i) => {
    const holder = Object.defineProperty(enter(locks, String(i)), 'session', {
      get: () => (visits++, String(i)),
    });
    locks.tryLock(holder, table, lockModes.intent);
    if (isUpgrade) locks.tryLock(holder, row, lockModes['key share']);
    expect(locks.tryLock(holder, row, modes).map(({ id }) => id)).toEqual(i === 0 ? [] : ['0']);
    if (i > 0) void locks.wait(holder, row, modes, 500);
    holder.wake = () => woken.push(i);
    return holder;
  });
  for (const [i, holder] of holders.entries()) {
    expect(locks.tryLock(holder, row, modes)).toEqual([]);
    woken.length = 0;
    locks.end(holder.id);
    expect(woken).toEqual(i + 1 < count ? [i + 1] : []);
  }
  return visits / count;
}

test.each([false, true])(
  'a thousand waiters cost no more each than ten (upgrades: %s)',
  (isUpgrade) => {
    expect(visitsPerWaiter(1000, isUpgrade)).toBeLessThan(1.3 * visitsPerWaiter(10, isUpgrade));
  },
);

test('a waiter names an earlier one that waits for another owner', () => {
  const locks = new LockTable(makeSimEnv(1), new KeySpace(1));
  const [reader, writer, remover, last] = ['reader', 'writer', 'remover', 'last'].map((id) =>
    enter(locks, id),
  );
  locks.tryLock(reader!, row, lockModes['key share']);
  locks.tryLock(writer!, row, lockModes['no key update']);
  void locks.wait(remover!, row, lockModes.remove, 500);
  expect(locks.tryLock(last!, row, lockModes.share)).toEqual([writer, remover]);
  expect(locks.tryLock(last!, row, lockModes['key share'])).toEqual([remover]);
});
