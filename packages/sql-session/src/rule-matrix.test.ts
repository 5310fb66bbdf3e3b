// After adding a rule or a writer, store PostgreSQL's results with `npm run test:system -- sql-session/src/writes -t stored --update`.
import { readFileSync } from 'node:fs';
import { isThemisError } from '@themisdb/base';
import { testRootKeys, withDatabase, type TestDatabaseOptions } from '@themisdb/database/testing';
import { alwaysStaged } from '@themisdb/testing';
import { byEffort, sampleByEffort } from '@themisdb/testing/effort';
import { describe, expect, test } from 'vitest';
import { TestConnection } from './testing/sql-connection.ts';
import { cellsOf, resultsPath, runCell, type Cell } from './testing/writes/matrix.ts';
import { rules } from './testing/writes/rules.ts';
import { otherWriters, sqlWriters, type OtherWriter } from './testing/writes/writers.ts';

const expected = new Map(
  readFileSync(resultsPath, 'utf8')
    .trimEnd()
    .split('\n')
    .map((line) => line.split(' --> ') as [string, string]),
);
/** Below full effort, each setup takes other diagonals of the matrix. */
const stride = byEffort(47, 7, 1);
const setups = byEffort([1], [1], [1, 3]).flatMap((shards) => [
  { name: 'buffered', shards },
  { name: 'staged', shards, thresholds: alwaysStaged },
]);

describe.each(setups)('$name, on $shards shards', (setup) => {
  test.each(
    sampleByEffort(
      rules.map((rule, i) => [rule.name, rule, i] as const),
      6,
    ),
  )('every writer obeys %s', async (_, rule, offset) => {
    const runs = cellsOf(rule).flatMap((cell) => [
      { cell, name: 'SQL', other: undefined },
      ...Object.entries(otherWriters)
        .filter(
          ([, { like, accepts }]) =>
            sqlWriters[like] === cell.writer && (accepts?.(cell.value) ?? true),
        )
        .map(([name, other]) => ({ cell, name, other })),
    ]);
    const differences = [];
    for (const { cell, name, other } of runs.filter(
      (_, i) => (i + offset + 3 * setups.indexOf(setup)) % stride === 0,
    )) {
      const ours = await resultOf(setup, cell, other);
      const stored = expected.get(cell.name);
      // The other interfaces have error codes of their own.
      const theirs = other === undefined ? stored : stored?.replace(/^ERROR \w+/, 'ERROR');
      if (ours !== theirs)
        differences.push(`${cell.name} by ${name}: ${ours}; PostgreSQL: ${theirs}`);
    }
    expect(differences.join('\n')).toBe('');
  });
});

async function resultOf(
  setup: TestDatabaseOptions,
  cell: Cell,
  other: OtherWriter | undefined,
): Promise<string> {
  let result = '';
  await withDatabase({ ...setup, rootKeys: () => testRootKeys(1) }, async (database) => {
    const write =
      other && (() => other.write(database, cell.value).then(() => 'ok', describeError));
    result = await runCell(new TestConnection(database.open), cell, write);
  });
  return result;
}

function describeError(error: unknown): string {
  if (!isThemisError(error) || error.kind === 'internal') throw error;
  return 'ERROR';
}
