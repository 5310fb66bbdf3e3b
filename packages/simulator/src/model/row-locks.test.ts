import { expect, test } from 'vitest';
import { longTest, sampleByEffort } from '@themisdb/testing/effort';
import { nestingRules, searchNestedStatements } from './nested-statements.ts';
import { lockRules, searchRowLocks, type Actor } from './row-locks.ts';

const actors: Actor[] = (['increment', 'add child', 'remove parent'] as const).flatMap(
  (operation) => [true, false].map((isPessimistic) => ({ operation, isPessimistic })),
);
/** All choices of three transactions, with repetition. */
const scenes = actors.flatMap((a, i) =>
  actors.slice(i).flatMap((b, j) => actors.slice(i + j).map((c) => [a, b, c])),
);

test('no interleaving of three transactions loses an update or leaves an orphan', longTest, () => {
  const results = scenes.map((scene) => searchRowLocks(scene));
  expect(results.flatMap(({ violation }) => violation ?? [])).toEqual([]);
  expect(results.reduce((sum, { states }) => sum + states, 0)).toBeGreaterThan(10_000);
});

test.each(sampleByEffort(lockRules, 2))('the rule is needed: %s', (rule) => {
  expect(scenes.some((scene) => searchRowLocks(scene, rule).violation !== undefined)).toBe(true);
});

test.each([undefined, ...nestingRules])(
  'nested statements are safe only with all rules; omitted: %s',
  (rule) => {
    expect(searchNestedStatements([true, true, false], rule).violation === undefined).toBe(
      rule === undefined,
    );
  },
);
