import { seedsByEffort } from '@themisdb/testing/effort';
import { test } from 'vitest';
import { checkRandomQueries } from './testing/metamorphic.ts';
import { checkScript, scriptFiles } from './testing/scripts.ts';
import { TestDatabase } from './testing/test-database.ts';

test.each(seedsByEffort(1, 2, 40))('random queries with the thresholds of seed %i', (seed) =>
  TestDatabase.withDrawnThresholds(seed, () => checkRandomQueries(seed)),
);

// Each script has seeds of its own, so that together they try many combinations.
for (const [i, file] of scriptFiles.filter((each) => each.startsWith('query/')).entries())
  test.each(seedsByEffort(1, 2, 12).map((seed) => 100 * i + seed))(
    `script ${file} with the thresholds of seed %i`,
    (seed) =>
      TestDatabase.withDrawnThresholds(seed, () =>
        checkScript(file, seed % 2 === 0 ? 1 : 5, { onlyResults: true }),
      ),
  );
