import { expect, test } from 'vitest';
import { sampleByEffort } from '@themisdb/testing/effort';
import { spillDocuments, spillQueries } from '../../testing/spill-cases.ts';
import { TestDatabase } from '../../testing/test-database.ts';

test('every operator completes within a memory limit that its rows exceed', () =>
  TestDatabase.with(async (database) => {
    await database.load('docs', spillDocuments(3000), [{ fields: ['few'] }]);
    for (const text of sampleByEffort(spillQueries, 3)) {
      const expected = await (await database.start(text)).all();
      const run = await database.start(text, {}, { memoryLimit: 400_000, batchSize: 50 });
      expect(await run.all(), text).toEqual(expected);
      expect(run.stats.spilledBytes, text).toBeGreaterThan(0);
    }
  }));
