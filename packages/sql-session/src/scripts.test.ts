// The scripts in testdata/ carry PostgreSQL's results. After changing one, store its results with
// `npm run test:system -- sql-session/src/postgres --update`.
import { describe, expect, test } from 'vitest';
import { drawThresholds } from '@themisdb/testing';
import { byEffort, effort, longTest, seedsByEffort } from '@themisdb/testing/effort';
import { runScript, scripts, spilling } from './testing/postgres-reference.ts';

const usual = { shards: 3 };
const others = [{ segmentRows: 8192 }, { segmentRows: 3 }, ...spilling];
const setups = byEffort([], [usual, ...spilling.slice(1)], [usual, ...others]);

/** The scripts that take longest. */
const longScripts = new Set(
  `access column-privileges definitions dependents domains effects enums functions oids partitions
  schemas statements subqueries table-changes tables types`
    .split(/\s+/)
    .map((name) => `${name}.sql`),
);

describe.each(scripts)('$name', ({ name, text }) => {
  const options = longScripts.has(name) ? longTest : {};
  const oneShard = longScripts.has(name) && effort === 'standard' ? [] : [{ shards: 1 }];
  test.each([...oneShard, ...setups])(
    'has the results of PostgreSQL with %j',
    options,
    async (setup) => {
      expect(await runScript(text, setup)).toBe(text);
    },
  );

  // Each script has seeds of its own, so that together they try many combinations.
  const first = 100 * scripts.findIndex((script) => script.name === name);
  for (const seed of seedsByEffort(0, 1, 12).map((each) => first + each + 1))
    test(`has the results of PostgreSQL with the thresholds of seed ${seed}`, async () => {
      const setup = { shards: seed % 2 === 0 ? 1 : 3, thresholds: drawThresholds(seed) };
      expect(await runScript(text, setup), JSON.stringify(setup)).toBe(text);
    });
});
