import { expect, test } from 'vitest';
import { byEffort, sampleByEffort } from '@themisdb/testing/effort';
import { searchModel } from './model.ts';
import { omissions } from './omissions.ts';
import { builtRules } from './rules.ts';
import { scenes } from './scenes.ts';

for (const [name, scene] of Object.entries(scenes)) {
  const elections = byEffort(scene.quick, scene.slow);
  if (elections === undefined) continue;
  test(`all promises hold in every order: ${name}, elections: ${elections}`, () => {
    expect(searchModel({ scene, rules: builtRules, elections }).violation).toBeUndefined();
  });
}

for (const { rule, instead, scene, elections = 0, breaks } of sampleByEffort(omissions, 8))
  test(`the rule is needed: ${rule}`, () => {
    const rules = { ...builtRules, ...instead };
    expect(searchModel({ scene: scenes[scene]!, rules, elections }).violation?.what).toContain(
      breaks,
    );
    // Check that the test above ran the same search with the rule in place, where it found no violation.
    expect(elections).toBeLessThanOrEqual(scenes[scene]!.quick!);
  });

test('each rule is left out once', () => {
  const omitted = omissions.flatMap(({ instead }) => Object.keys(instead));
  expect(new Set(omitted)).toEqual(new Set(Object.keys(builtRules)));
});

test('a violation comes with its shortest trace', () => {
  const rules = { ...builtRules, expectationsRunOut: false };
  expect(
    searchModel({ scene: scenes['one commit']!, rules, elections: 1 }).violation?.steps,
  ).toEqual([
    'T0 reads at 0',
    'shard 0 expects T0',
    'shard 1 prepares T0',
    'shard 1 applies "prepare T0"',
  ]);
});
