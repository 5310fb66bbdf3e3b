// The scripts in testdata/ carry PostgreSQL's results. After changing one, store its results with
// `npm run test:system -- sql/src/expressions --update`.
import { expect, test } from 'vitest';
import { evaluateHere, runScript, scripts } from './testing/expression-scripts.ts';

test.each(scripts)('the expressions of $name have the results of PostgreSQL', async ({ text }) => {
  expect(await runScript(text, evaluateHere)).toBe(text);
});
