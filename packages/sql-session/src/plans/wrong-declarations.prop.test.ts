// PostgreSQL calls a function for each row, whatever it declares. Ids from such a function must therefore all differ.
import { Prng } from '@themisdb/base';
import { withDatabase } from '@themisdb/database/testing';
import { drawThresholds } from '@themisdb/testing';
import { seedsByEffort } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { TestConnection } from '../testing/sql-connection.ts';

const sources = [
  'gen_random_uuid()',
  'random()',
  `nextval('s')`,
  'uuidv7()',
  '(SELECT md5(random()::text) FROM generate_series(1, 1))',
];

/** Each returns the value of an expression. */
const bodies = [
  (value: string) => `LANGUAGE sql AS $f$SELECT (${value})::text$f$`,
  (value: string) => `LANGUAGE sql AS $f$SELECT (${value})::text FROM generate_series(1, 1)$f$`,
  (value: string) => `LANGUAGE plpgsql AS $f$BEGIN RETURN ${value}; END$f$`,
  (value: string) =>
    `LANGUAGE plpgsql SECURITY DEFINER AS $f$DECLARE t text := ${value}; BEGIN RETURN t; END$f$`,
  (value: string) =>
    `LANGUAGE plpgsql AS $f$DECLARE t text; BEGIN EXECUTE $e$SELECT ${value} FROM (SELECT 1 AS x) o$e$ INTO t; RETURN t; END$f$`,
];

/** Each leaves three rows in `ids`. The column `n` has one value. */
const statements = [
  'INSERT INTO ids SELECT id(n), id(n) FROM three',
  'INSERT INTO ids SELECT a, b FROM three, LATERAL (SELECT id(n) AS a, id(n) AS b OFFSET 0) l',
  'INSERT INTO ids SELECT (SELECT id(n)), CASE WHEN n > 0 THEN id(n) END FROM three ORDER BY n LIMIT 5',
  'INSERT INTO ids (a) SELECT NULL FROM three; UPDATE ids SET a = id(n), b = id(n)',
  'MERGE INTO ids USING three t ON false WHEN NOT MATCHED THEN INSERT VALUES (id(t.n), id(t.n))',
];

test.each(seedsByEffort(1, 5, 50))('wrongly declared functions, seed %i', (seed) =>
  withDatabase({ ...(seed > 1 && { thresholds: drawThresholds(seed) }) }, async ({ open }) => {
    const [prng, sql] = [new Prng(seed), new TestConnection(open)];
    await sql.must(`CREATE SEQUENCE s; CREATE TABLE ids (a text, b text, n int DEFAULT 1);
      CREATE TABLE three AS SELECT 1 AS n FROM generate_series(1, 3)`);
    const define = (name: string, value: string): string =>
      `CREATE OR REPLACE FUNCTION ${name}(x int) RETURNS text ${prng.pick(['STABLE', 'IMMUTABLE'])} ${prng.pick(bodies)(value)};`;
    for (const statement of statements) {
      const source = prng.pick(sources);
      const script = `${define('inner_id', source)} ${define('id', prng.pick([source, 'inner_id(x)']))}
        DELETE FROM ids; ${statement}; SELECT count(DISTINCT v) FROM ids, unnest(ARRAY[a, b]) v`;
      expect(await sql.must(script), script).toBe('6');
    }
  }),
);
