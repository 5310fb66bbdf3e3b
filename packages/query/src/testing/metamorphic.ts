import { parse } from '@themisdb/aql';
import { objectFrom, Prng, type Value } from '@themisdb/base';
import { indexKinds } from '@themisdb/models';
import { stringifyJson } from '@themisdb/protocol';
import { expect, test } from 'vitest';
import { ruleNames } from '@themisdb/planner';
import { byEffort } from '@themisdb/testing/effort';
import { evaluateNaively } from './naive.ts';
import { randomDocuments, randomQuery } from './random-query.ts';
import { TestDatabase } from './test-database.ts';

const rules = ruleNames(indexKinds);

/**
 * A query returns the same rows as the naive evaluator, regardless of optimizer rules, indexes and batch size. One
 * database has indexes of every kind, and the other has none.
 */
const indexes = [
  { fields: ['a'] },
  { fields: ['b', 'a'], storedValues: ['c'] },
  { fields: ['c'], sparse: true },
  { fields: ['a', 'c', 'b'], sparse: true },
  { fields: ['t[*]'] },
  { fields: ['b', 't[*]'] },
  { fields: ['o.x', 'c'] },
  { type: 'text', fields: ['a', 'o.x', 't'] },
  ...['cosine', 'innerProduct', 'l2'].map((metric) => ({
    type: 'vector',
    fields: ['v'],
    params: objectFrom({ dimension: 3, metric }),
  })),
];
const queriesPerSeed = byEffort(10, 60);

export function testRandomQueries(seeds: readonly number[]): void {
  test.each(seeds)('rules, indexes and batches do not change results (seed %i)', (seed) =>
    checkRandomQueries(seed),
  );
}

export async function checkRandomQueries(seed: number): Promise<void> {
  const prng = new Prng(seed);
  const left = randomDocuments(prng, 40);
  const right = randomDocuments(prng, 25);
  const queries = Array.from({ length: queriesPerSeed }, () => randomQuery(prng));
  const plain: string[][] = [];
  await TestDatabase.with(async (database) => {
    await database.load('left', left);
    await database.load('right', right);
    const stored = await storedDocuments(database);
    for (const text of queries) {
      const meant = asRows(text, evaluateNaively(parse(text).clauses, stored));
      expect(await rowsOf(database, text, {}), text).toEqual(meant);
      const off = await rowsOf(database, text, { optimizer: { rules: ['-all'] } });
      expect(off, text).toEqual(meant);
      plain.push(meant);
    }
  });
  await TestDatabase.with(async (database) => {
    await database.load('left', left, indexes);
    await database.load('right', right, indexes);
    for (const [i, text] of queries.entries()) {
      expect(await rowsOf(database, text, {}), text).toEqual(plain[i]);
      expect(await rowsOf(database, text, { batchSize: 1 }), text).toEqual(plain[i]);
      const off = `-${prng.pick(rules)}`;
      const without = await rowsOf(database, text, { optimizer: { rules: [off] } });
      expect(without, `${off}\n${text}`).toEqual(plain[i]);
    }
  });
}

async function storedDocuments(database: TestDatabase): Promise<Map<string, readonly Value[]>> {
  const all = async (name: string): Promise<[string, readonly Value[]]> => {
    const run = await database.start(`FOR d IN ${name} RETURN d`);
    return [name, await run.all()];
  };
  return new Map([await all('left'), await all('right')]);
}

async function rowsOf(
  database: TestDatabase,
  text: string,
  options: Parameters<TestDatabase['query']>[2],
): Promise<string[]> {
  return asRows(text, await database.query(text, {}, options));
}

/**
 * Removes `_rev`, which differs between databases, and sorts the rows unless the query defines their order.
 */
function asRows(text: string, values: readonly unknown[]): string[] {
  const rows = values.map((row) => stringifyJson(row as Value).replace(/"_rev":"\w+",/g, ''));
  return /^(SORT|COLLECT)/m.test(text) ? rows : rows.sort();
}
