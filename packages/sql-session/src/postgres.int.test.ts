import { afterAll, describe, expect, test } from 'vitest';
import {
  randomStatements,
  scriptNames,
  scriptStatements,
  seeds,
  startReference,
} from './testing/postgres-reference.ts';

const postgres = await startReference();
afterAll(() => postgres?.end());

describe.skipIf(postgres === undefined)('the same as PostgreSQL', () => {
  test.each(scriptNames)('%s', { timeout: 120_000 }, async (name) => {
    const setups = [{ shards: 1 }, { shards: 3 }];
    expect((await postgres!.differences(scriptStatements(name), setups)).join('\n')).toBe('');
  });

  test('long lists, which the parser packs', { timeout: 120_000 }, async () => {
    const list = (count: number, item: (i: number) => string, separator = ','): string =>
      Array.from({ length: count }, (_, i) => item(i)).join(separator);
    const mixed = (i: number): string =>
      [`${i}`, `${i}.50`, `'${i}'`, 'NULL', `${i}00000000000`][i % 5]!;
    const bound = (count: number): string =>
      ` \\bind [${list(count, (i) => (i % 7 === 6 ? 'null' : `"${i}"`))}]`;
    const statements = [
      'CREATE TABLE t (id serial PRIMARY KEY, n numeric, s varchar(5), d date, a int[])',
      `INSERT INTO t VALUES ${list(400, (i) => `(${i % 2 ? 'DEFAULT' : -i - 1}, ${mixed(i)}, upper('s${i}'), '${1600 + i}-02-03', ARRAY[${i}, 1])`)}`,
      `INSERT INTO t (s, n) VALUES ${list(1000, (i) => `('${i * 101}', 1)`)}`,
      'SELECT * FROM t',
      `SELECT id, n IN (${list(2000, mixed)}) FROM t WHERE id IN (${list(2000, (i) => `${3 * i}`)})`,
      `SELECT count(*) FROM t WHERE ${list(2000, (i) => `s = 'S${2 * i}'`, ' OR ')}`,
      `SELECT count(*) FROM t WHERE id = ANY (ARRAY[${list(2000, (i) => `$${i + 1}::int`)}])${bound(2000)}`,
      `SELECT count(*) FROM t WHERE id <> $2001 AND n IN (${list(2000, (i) => `$${i + 1}`)})${bound(2001)}`,
      `SELECT sum(a), max(b) FROM (VALUES ${list(1000, (i) => `(${mixed(i)}, $${i + 1})`)}) v (a, b)${bound(1000)}`,
    ];
    expect((await postgres!.differences(statements, [{ shards: 3 }])).join('\n')).toBe('');
  });

  test.each(seeds(process.env['SQL_SEEDS']))(
    'random queries, seed %i',
    { timeout: 120_000 },
    async (seed) => {
      const setups = [{ shards: seed % 2 === 0 ? 1 : 3 }];
      expect((await postgres!.differences(randomStatements(seed), setups)).join('\n')).toBe('');
    },
  );
});
