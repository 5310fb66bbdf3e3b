import { Prng } from '@themisdb/base';
import { withDatabase } from '@themisdb/database/testing';
import { byEffort, longTest, seedsByEffort } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { TestConnection } from './testing/sql-connection.ts';

const columns = '(id int, k int, n int, PRIMARY KEY (id, k))';
const schema = `CREATE TABLE t ${columns} PARTITION BY RANGE (k);
  CREATE TABLE low PARTITION OF t FOR VALUES FROM (0) TO (3); CREATE TABLE rest PARTITION OF t DEFAULT;
  CREATE TABLE mid PARTITION OF t FOR VALUES FROM (3) TO (6) PARTITION BY LIST (k);
  CREATE TABLE four PARTITION OF mid FOR VALUES IN (4); CREATE TABLE odd PARTITION OF mid DEFAULT; CREATE INDEX ON t (n)`;

test.each(seedsByEffort(1, 3, 100))(
  'a partitioned table under a policy equals a plain table of its visible rows: seed %i',
  longTest,
  (seed) =>
    withDatabase({ shards: 3 }, async ({ open }) => {
      const [prng, sql] = [new Prng(seed), new TestConnection(open)];
      await sql.must(`${schema}; CREATE TABLE plain ${columns}; INSERT INTO t SELECT -i, i, i FROM generate_series(1, 8) i;
      CREATE ROLE r; GRANT ALL ON t, plain TO r; ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON t USING (id > 0); SET ROLE r`);
      const value = (): number => prng.between(0, 8);
      const term = (): string =>
        `${prng.pick(['k', 'k', 'n'])} ${prng.pick(['=', '<', '<=', '>', '>=', '<>'])} ${value()}`;
      for (let id = 1; id < byEffort(6, 40); id++) {
        const where = prng.pick([
          term(),
          `${term()} AND ${term()}`,
          `${term()} OR ${term()}`,
          `k IN (${value()}, ${value()})`,
        ]);
        const insert = `INSERT INTO § VALUES (${id}, ${value()}, ${value()}), (${id + 100}, ${value()}, NULL)`;
        const text = prng.pick([
          insert,
          insert,
          `INSERT INTO § SELECT * FROM § WHERE ${where} ON CONFLICT (id, k) DO UPDATE SET n = excluded.k RETURNING *`,
          `UPDATE § SET ${prng.pick(['k = (k + 2) % 9', 'n = k'])} WHERE ${where} RETURNING *`,
          `MERGE INTO § o USING (SELECT id, n FROM § WHERE ${where} UNION SELECT ${id}, 4) s ON o.id = s.id
            WHEN MATCHED AND s.n = 1 THEN DELETE WHEN MATCHED AND s.n > 4 THEN UPDATE SET k = s.n
            WHEN MATCHED THEN UPDATE SET n = k WHEN NOT MATCHED THEN INSERT VALUES (s.id, s.n)`,
          `WITH d AS (DELETE FROM § WHERE ${where} AND n > 3 RETURNING id) SELECT * FROM § LEFT JOIN d USING (id)`,
          `SELECT * FROM § WHERE ${where} ORDER BY n, id LIMIT 3 FOR UPDATE`,
          `SELECT k, count(*) FROM § WHERE ${where} GROUP BY k`,
        ]);
        expect(await sql.must(text.replaceAll('§', 't')), text).toBe(
          await sql.must(text.replaceAll('§', 'plain')),
        );
      }
      expect(await sql.must('RESET ROLE; SELECT count(*) FROM t WHERE k = -id AND n = k')).toBe(
        '8',
      );
    }),
);

test('bounds rule out partitions, COPY routes its rows, and AQL reads the parent', () =>
  withDatabase({}, async ({ open, database }) => {
    const sql = new TestConnection(open);
    await sql.must(schema);
    await sql.must('COPY t FROM STDIN', ['1\t1\t1\n2\t4\t2\n3\t9\t3\n']);
    expect((await sql.must('EXPLAIN SELECT * FROM t WHERE k = 4')).match(/(?<= on )\w+/g)).toEqual([
      'four',
    ]);
    expect(await database.query('FOR r IN t SORT r.id RETURN r.k').all()).toEqual([1, 4, 9]);
    await expect(database.query('INSERT { id: 4, k: 1 } INTO four').all()).rejects.toThrow(
      'partition constraint',
    );
  }));
