import { expect, test } from 'vitest';
import { MemoryBudget, Prng } from '@themisdb/base';
import { longTest, seedsByEffort } from '@themisdb/testing/effort';
import type { KeyText } from '../format/keys.ts';
import { RecentWrites, writtenKeyBytes } from './recent-writes.ts';

// Compares commits, rollbacks and pruning with a model that keeps a plain list of all writes.
test.each(seedsByEffort(1, 3, 6))('agrees with a list of all writes, seed %i', longTest, (seed) => {
  const prng = new Prng(seed);
  const recent = new RecentWrites();
  let log: { index: number; keys: KeyText[]; range?: { gte: KeyText; lt: KeyText } }[] = [];
  let index = 0;
  let floor = 0;
  const key = (): KeyText => String.fromCharCode(97 + prng.below(26)) as KeyText;
  const range = (): { gte: KeyText; lt: KeyText } => {
    const [gte, lt] = [key(), key()].sort() as [KeyText, KeyText];
    return { gte, lt };
  };
  for (let step = 0; step < 3000; step++) {
    const kind = prng.below(10);
    if (kind < 4) {
      index += prng.between(1, 2);
      const keys = Array.from({ length: prng.below(4) }, key);
      const entry = prng.chance(0.1) ? { index, keys, range: range() } : { index, keys };
      log.push(entry);
      recent.record(
        index,
        keys.map((text) => ({ text })),
        'range' in entry ? [entry.range!] : [],
      );
    } else if (kind === 4 && log.length > 0) {
      const from = Math.max(floor + 1, index - prng.below(4));
      recent.undo(from);
      log = log.filter((entry) => entry.index < from);
      index = from - 1;
    } else if (kind === 5 && prng.chance(0.3)) {
      floor = Math.min(index, floor + prng.below(10));
      recent.forget(floor);
    } else {
      const since = prng.between(floor, index + 1);
      const after = log.filter((entry) => entry.index > since);
      const k = key();
      const hit = after.some(
        (entry) =>
          entry.keys.includes(k) ||
          (entry.range !== undefined && k >= entry.range.gte && k < entry.range.lt),
      );
      expect(recent.changedSince(k, since)).toBe(hit);
      const r = range();
      const rangeHit = after.some(
        (entry) =>
          entry.keys.some((each) => each >= r.gte && each < r.lt) ||
          (entry.range !== undefined && entry.range.gte < r.lt && r.gte < entry.range.lt),
      );
      if (r.gte < r.lt) expect(recent.rangeChangedSince(r, since)).toBe(rangeHit);
    }
    expect(recent.isForgotten(floor)).toBe(false);
    if (floor > 0) expect(recent.isForgotten(floor - 1)).toBe(true);
  }
});

test('past the limit the oldest commits are forgotten', () => {
  const recent = new RecentWrites(new MemoryBudget(10 * writtenKeyBytes));
  for (let index = 1; index <= 5; index++) {
    const keys = Array.from({ length: 4 }, (_, i) => ({ text: `${index}.${i}` as KeyText }));
    recent.record(index, keys, []);
  }
  expect(recent.size).toBeLessThanOrEqual(10);
  expect(recent.isForgotten(2)).toBe(true);
  expect(recent.isForgotten(3)).toBe(false);
  expect(recent.changedSince('5.0' as KeyText, 4)).toBe(true);
});

test('a list for a handover leaves out the older commits whose keys exceed its bytes', () => {
  const recent = new RecentWrites();
  for (const index of [1, 2, 3])
    recent.record(index, [{ text: `${index}`.repeat(100) as KeyText }], []);
  const { floor, commits } = recent.list(1000, 250);
  expect([floor, commits.map(([index]) => index)]).toEqual([1, [2, 3]]);
});
