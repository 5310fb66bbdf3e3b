import { afterAll, describe, expect, test } from 'vitest';
import { Prng, type Thresholds } from '@themisdb/base';
import { withThresholds } from '@themisdb/testing';
import { hasFixedSamples, seedsByEffort } from '@themisdb/testing/effort';
import { needs } from '@themisdb/testing/needs';
import { withResults } from '@themisdb/testing/stored-results';
import { startReference } from '../testing/postgres-reference.ts';
import { randomPages, randomWorkload } from '../testing/random-workload.ts';
import {
  compareRowsRead,
  corpus,
  corpusPath,
  corpusText,
  measurePostgres,
} from '../testing/rows-read.ts';

/** The rules for pages are as usual, apply wherever they may, or are off. */
const ruleSettings: readonly Partial<Thresholds>[] = [
  {},
  { rewrittenCostMin: 0, skippedRowsMin: 0, entriesPerSavedFetch: 1e9 },
  {
    rewrittenCostMin: Infinity,
    skippedRowsMin: Infinity,
    entriesPerSavedFetch: 0,
    movedNodesMax: 0,
    rememberedResultsMax: 0,
    directRowsMax: 0,
  },
];

const postgres = await startReference();
afterAll(() => postgres?.end());

describe('the rows that PostgreSQL reads', needs('PostgreSQL', postgres !== undefined), () => {
  test('are stored in the corpus', async () => {
    const lines = (await measurePostgres(postgres!, corpus)).map(
      ({ rowsRead, result }) => `${rowsRead} read, ${result}`,
    );
    await expect(await withResults(corpusText, ';', () => [lines.shift()!])).toMatchFileSnapshot(
      corpusPath,
    );
  });

  test.each(seedsByEffort(1, 2, 20))(
    'bound ours for random schemas, indexes and queries, seed %i',
    async (seed) => {
      const workload = randomWorkload(new Prng(seed));
      const expected = await measurePostgres(postgres!, workload);
      const { wrong, slow } = await compareRowsRead(workload, expected, seed % 2 === 0 ? 4 : 1);
      expect(wrong.join('\n\n')).toBe('');
      if (hasFixedSamples)
        expect(slow.length, slow.join('\n\n')).toBeLessThanOrEqual(0.02 * workload.queries.length);
    },
  );

  test.each(seedsByEffort(1, 2, 20))(
    'give our results for random pages, with the rules on and off, seed %i',
    async (seed) => {
      const workload = randomPages(new Prng(seed));
      const expected = await measurePostgres(postgres!, workload);
      for (const settings of ruleSettings)
        await withThresholds(settings, async () => {
          const { wrong } = await compareRowsRead(workload, expected, seed % 2 === 0 ? 4 : 1);
          expect(wrong.join('\n\n')).toBe('');
        });
    },
  );
});
