import { hasFixedSamples, seedsByEffort } from '@themisdb/testing/effort';
import { needs } from '@themisdb/testing/needs';
import { afterAll, describe, expect, test } from 'vitest';
import { startReference } from './testing/postgres-reference.ts';
import { compare, describeTrial, shrink, trialOf } from './testing/writes/compare.ts';
import { cellsOf, resultsPath, runCell } from './testing/writes/matrix.ts';
import { rules } from './testing/writes/rules.ts';

const reference = await startReference();
const postgres = await reference?.connect();
afterAll(() => reference?.end());

describe('the same as PostgreSQL', needs('PostgreSQL', postgres !== undefined), () => {
  test('the stored results of each rule under each writer', async () => {
    let text = '';
    for (const cell of rules.flatMap(cellsOf)) {
      await postgres!.reset();
      text += `${cell.name} --> ${await runCell(postgres!, cell)}\n`;
    }
    expect(text).not.toContain('in the setup');
    await expect(text).toMatchFileSnapshot(resultsPath);
  });

  test.each(seedsByEffort(2, 6, 400))('a random program of writes, seed %i', async (seed) => {
    const { trial, agreed, failed, refusals, difference } = await compare(postgres!, trialOf(seed));
    if (difference !== undefined)
      expect.fail(describeTrial(...(await shrink(postgres!, trial, difference))));
    // Statements that fail or are refused show little.
    if (hasFixedSamples) expect(failed + refusals.length).toBeLessThan(0.7 * agreed);
  });
});
