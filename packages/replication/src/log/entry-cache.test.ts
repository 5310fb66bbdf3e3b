import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { Entry } from '@themisdb/raft';
import { longTest } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { EntryCache } from './entry-cache.ts';

test('the data of a dropped entry is freed at once', longTest, async () => {
  const cache = new EntryCache({ index: 0, term: 0 });
  const kept = [1, 2].map((index) => {
    const data = new Uint8Array(1000);
    cache.append([{ term: 1, index, type: undefined, data }]);
    return new WeakRef(data);
  });
  cache.compact(1);
  await nextTurn();
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
  expect(kept.map((data) => data.deref()?.length)).toEqual([undefined, 1000]);
  expect(cache.slice(2, 3, Infinity)).toHaveLength(1);
});

test('an entry does not keep the rest of its network buffer alive', () => {
  const cache = new EntryCache({ index: 0, term: 0 });
  const data = Buffer.alloc(65_536, 7).subarray(100, 400);
  cache.append([{ term: 1, index: 1, type: undefined, data }]);
  const [cached] = cache.slice(1, 2, Infinity) as readonly Entry[];
  expect(new Uint8Array(cached!.data!.buffer)).toEqual(new Uint8Array(300).fill(7));
});
