import { withDatabase } from '@themisdb/database/testing';
import { expect, test } from 'vitest';
import { TestConnection } from '../testing/sql-connection.ts';

test('a full join that would run a volatile part too often or too seldom is refused', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must('CREATE TABLE t (n int)');
    for (const query of [
      'SELECT * FROM t a FULL JOIN t b ON a.n = b.n AND random() < 0.5',
      'SELECT (SELECT count(*) FROM t a FULL JOIN (SELECT o.n, random()) b ON a.n = b.n) FROM t o',
    ])
      expect(await sql.query(query), query).toBe('ERROR 0A000');
  }));

test('a write computes a WITH query with LIMIT once for all references', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must('CREATE TABLE t (n int); CREATE TABLE source (n int)');
    const plan = await sql.must(`EXPLAIN WITH one AS (SELECT n FROM source LIMIT 1)
      INSERT INTO t SELECT n FROM one UNION ALL SELECT -n FROM one`);
    expect(plan).toContain('InitPlan');
  }));
