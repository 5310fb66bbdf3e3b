import { afterAll, beforeAll, describe, vi } from 'vitest';
import { sampleByEffort, seedsByEffort } from '@themisdb/testing/effort';

// Runs the tests of query results again, with other settings of the column cache.
// Drawn thresholds vary the size of segments too, so only full effort takes all settings.
const settings = [
  ['without a cache', { segmentRows: 31, columnCacheBytes: 0 }],
  ['with segments of three rows', { segmentRows: 3 }],
  ['without kernels, because every scan counts as small', { segmentRows: 2 ** 30 }],
] as const;

describe.each(sampleByEffort(settings, 1, 1))('%s', async (_, columns) => {
  // A file that this worker has already loaded would not declare its tests again.
  vi.resetModules();
  const { TestDatabase } = await import('./testing/test-database.ts');
  await import('./exec/gather.test.ts');
  (await import('./testing/metamorphic.ts')).testRandomQueries(seedsByEffort(1, 1, 40));
  await import('./script.test.ts');
  // The same holds if this worker runs one of these files later.
  vi.resetModules();

  const usual = TestDatabase.columns;
  beforeAll(() => void (TestDatabase.columns = columns));
  afterAll(() => void (TestDatabase.columns = usual));
});
