// The scripts in testdata/ carry PostgreSQL's results. After changing one, store its results with
// `npm run test:system -- sql-session/src/postgres --update`.
import { describe, expect, test } from 'vitest';
import { byEffort } from '@themisdb/testing/effort';
import { runScript, scripts, spilling } from './testing/postgres-reference.ts';

const usual = { shards: 3 };
const others = [{ segmentRows: 8192 }, { segmentRows: 3 }, ...spilling];
const setups = byEffort([usual], others, [usual, ...others]);

describe.each(scripts)('$name', ({ text }) => {
  test.each(setups)('has the results of PostgreSQL with %j', async (setup) => {
    expect(await runScript(text, setup)).toBe(text);
  });
});
