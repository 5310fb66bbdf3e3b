import { withDatabase } from '@themisdb/database/testing';
import { expect, test } from 'vitest';
import { TestConnection } from '../testing/sql-connection.ts';

test('a field of stored values cannot be replaced by another of the same name', () =>
  withDatabase({ shards: 1 }, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(
      'CREATE TYPE c AS (a int, b int); CREATE TABLE r (a int, b int); CREATE TABLE t (x c, y r[])',
    );
    const changes = [
      'ALTER TYPE c DROP ATTRIBUTE b, ADD ATTRIBUTE b int',
      'ALTER TABLE r DROP b, ADD b int',
    ];
    for (const change of changes) expect(await sql.query(change)).toBe('ERROR 0A000');
    await sql.must('DROP TABLE t');
    for (const change of changes) await sql.must(change);
  }));

test('the transition function of an aggregate keeps its strictness', () =>
  withDatabase({ shards: 1 }, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(`CREATE FUNCTION step(int, int) RETURNS int RETURN $1 + $2;
      CREATE AGGREGATE total(int) (sfunc = step, stype = int, initcond = 0)`);
    expect(await sql.query('ALTER FUNCTION step STRICT')).toBe('ERROR 0A000');
    await sql.must('ALTER FUNCTION step IMMUTABLE');
  }));
