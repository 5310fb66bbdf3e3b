import { expect, test } from 'vitest';
import { longTest } from '@themisdb/testing/effort';
import { withCountingSql } from '../testing/rows-read.ts';

const define = (body: string): string =>
  `CREATE OR REPLACE FUNCTION f(n int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$DECLARE m int := n; BEGIN ${body}; END$$`;

test('an index on a function serves queries, also after a rename, and binds every writer', () =>
  withCountingSql(2, async ({ sql, measure, database }) => {
    await sql.rows(
      define('RETURN abs(m)'),
      'CREATE TABLE t AS SELECT generate_series(1, 500) AS n',
      'CREATE UNIQUE INDEX ON t (f(n))',
    );
    expect((await measure('SELECT n FROM t WHERE f(n) = f($1)', ['-7'])).rowsRead).toBe(1);
    expect((await measure('SELECT n FROM t ORDER BY f(n) LIMIT 1')).rowsRead).toBeLessThan(100);
    await sql.rows('ALTER FUNCTION f RENAME TO g');
    expect((await measure('SELECT n FROM t WHERE g(n) = 7')).rowsRead).toBe(1);
    await expect(database.collection('t').insert({ n: -7 })).rejects.toMatchObject({
      code: 'UNIQUE_VIOLATION',
    });
  }));

test('a function that needs a session or does not end cannot be indexed', longTest, () =>
  withCountingSql(1, async ({ sql }) => {
    await sql.rows('CREATE TABLE t AS SELECT 1 AS n');
    for (const [body, sqlstate] of [
      ['RETURN (SELECT count(*) FROM t)', '0A000'],
      ['SELECT 1 INTO m FROM t', '0A000'],
      ["EXECUTE 'SELECT 1' INTO m", '0A000'],
      ['PERFORM 1; RETURN FOUND::int', '0A000'],
      ['RETURN f(m - 1)', '0A000'],
      ['RETURN random()', '0A000'],
      ['RETURN length(current_user)', '0A000'],
      ['LOOP END LOOP; EXCEPTION WHEN OTHERS THEN RETURN 0', '54000'],
    ] as const) {
      await sql.rows(define(body));
      expect(await sql.outcome('CREATE INDEX ON t (f(n))'), body).toMatchObject({ sqlstate });
    }
  }),
);
