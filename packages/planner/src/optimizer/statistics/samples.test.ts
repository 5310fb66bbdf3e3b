import type { CollectionInfo } from '@themisdb/catalog';
import type { StoreStatistics } from '@themisdb/storage';
import { expect, test } from 'vitest';
import { Samples } from './samples.ts';

test('a busy table of steady size is sampled seldom, but again when it has grown or after a minute', async () => {
  const table = { id: 1 } as CollectionInfo;
  const state = { ms: 0, count: 1000, writes: 0 };
  const statistics = {
    approximateCount: () => state.count,
    approximateWrites: () => state.writes,
    sample: () => [],
  } as unknown as StoreStatistics;
  const samples = new Samples(statistics, { nowMs: () => state.ms, monotonicMs: () => state.ms });
  let loads = 0;
  for (; state.ms < 100_000; state.ms += 1000, state.writes += 3000) {
    if (samples.get(table) !== undefined) continue;
    await samples.load(table, 'local', () => undefined);
    loads++;
  }
  expect(loads).toBeLessThan(10);
  expect(samples.get(table)).toBeDefined();
  state.count = 2000;
  expect(samples.get(table)).toBeUndefined();
  state.count = 1000;
  state.ms += 60_000;
  expect(samples.get(table)).toBeUndefined();
});
