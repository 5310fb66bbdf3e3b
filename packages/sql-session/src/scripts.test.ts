// The scripts in testdata/ carry PostgreSQL's results. After changing one, store its results with
// `npm run test:system -- sql-session/src/postgres --update`.
import { describe, expect, test } from 'vitest';
import { drawThresholds } from '@themisdb/testing';
import { byEffort, seedsByEffort } from '@themisdb/testing/effort';
import { runScript, scripts, spilling } from './testing/postgres-reference.ts';

const usual = { shards: 1 };
const others = [{ shards: 3 }, { segmentRows: 8192 }, { segmentRows: 3 }, ...spilling];
const setups = byEffort([usual], spilling.slice(1), [usual, ...others]);

describe.each(scripts)('$name', ({ name, text }) => {
  test.each(setups)('has the results of PostgreSQL with %j', async (setup) => {
    expect(await runScript(text, setup)).toBe(text);
  });

  // Each script has seeds of its own, so that together they try many combinations.
  const first = 100 * scripts.findIndex((script) => script.name === name);
  for (const seed of seedsByEffort(0, 1, 12).map((each) => first + each + 1))
    test(`has the results of PostgreSQL with the thresholds of seed ${seed}`, async () => {
      const setup = { shards: seed % 2 === 0 ? 1 : 3, thresholds: drawThresholds(seed) };
      expect(await runScript(text, setup), JSON.stringify(setup)).toBe(text);
    });
});
