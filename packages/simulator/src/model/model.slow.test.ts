import { expect, test } from 'vitest';
import { searchModel } from './model.ts';
import { builtRules } from './rules.ts';
import { scenes } from './scenes.ts';

for (const [name, scene] of Object.entries(scenes))
  test(`all promises hold in every order: ${name}, elections: ${scene.slow}`, async ({
    annotate,
  }) => {
    const { states, violation } = searchModel({ scene, rules: builtRules, elections: scene.slow });
    expect(violation).toBeUndefined();
    await annotate(`${states} states`);
  });
