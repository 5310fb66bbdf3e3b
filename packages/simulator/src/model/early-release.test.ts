import { expect, test } from 'vitest';
import { longTest } from '@themisdb/testing/effort';
import { releaseRules, searchEarlyRelease, type Writer } from './early-release.ts';

const writers: Writer[] = ['blind', 'revealing', 'scanning'];
/** All choices of three transactions, with repetition. */
const scenes = writers.flatMap((a, i) =>
  writers.slice(i).flatMap((b, j) => writers.slice(i + j).map((c) => [a, b, c])),
);
// Locking reads meet each kind of writer.
for (const writer of writers) scenes.unshift(['selecting', 'sharing', writer]);

test(
  'no interleaving of three transactions loses an update or reveals an uncommitted one',
  longTest,
  () => {
    const results = scenes.map((scene) => searchEarlyRelease(scene));
    expect(results.flatMap(({ violation }) => violation ?? [])).toEqual([]);
    expect(results.reduce((sum, { states }) => sum + states, 0)).toBeGreaterThan(5000);
  },
);

test.each(releaseRules)('the rule is needed: %s', (rule) => {
  expect(scenes.some((scene) => searchEarlyRelease(scene, rule).violation !== undefined)).toBe(
    true,
  );
});
