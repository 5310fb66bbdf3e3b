import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { EntryCache } from './entry-cache.ts';

test('the data of a dropped entry is freed at once', async () => {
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
