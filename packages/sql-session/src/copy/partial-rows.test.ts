import { expect, test, vi } from 'vitest';
import { withDatabase } from '@themisdb/database/testing';
import { verify } from '@themisdb/storage';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { TestConnection } from '../testing/sql-connection.ts';

const schema = `CREATE DOMAIN positive AS int CHECK (VALUE > 0);
  CREATE TABLE p (id int PRIMARY KEY, label text);
  INSERT INTO p SELECT generate_series(1, 40);
  CREATE TABLE t (id uuid PRIMARY KEY, gone int, parent int REFERENCES p ON DELETE SET NULL, low positive NOT NULL, high int,
    price numeric(6,2), at timestamptz, doc jsonb, note text, CHECK (low <= high), UNIQUE (low, price));
  CREATE INDEX ON t (at) INCLUDE (high);
  INSERT INTO t SELECT md5(n::text)::uuid, n, n, n, 50, n / 4.0, '2024-02-29', '{"a": 1.50}', repeat('é', 8 * n) FROM generate_series(1, 30) n`;

const statements = [
  'UPDATE t SET high = high + 1',
  'UPDATE t SET high = 0 WHERE low = 3',
  'UPDATE t SET low = NULL WHERE low = 3',
  'UPDATE t SET low = 4, price = 1 WHERE low = 3',
  'UPDATE t SET parent = 99 WHERE low = 3',
  `UPDATE t SET doc = '{"b": 2.0}', note = repeat('x', 300 - 10 * low), at = at + low * interval '1 day'`,
  'ALTER TABLE t DROP gone, ADD added int DEFAULT 7',
  'UPDATE t SET price = price + 0.005 WHERE low % 2 = 0',
  'UPDATE t SET price = NULL WHERE low % 3 = 0',
  'ALTER TABLE t RENAME high TO top; ALTER TABLE t ADD CHECK (top < 0) NOT VALID',
  "UPDATE t SET note = '' WHERE low = 6",
  'ALTER TABLE t DROP CONSTRAINT t_top_check; UPDATE t SET id = md5(id::text)::uuid WHERE low < 5',
  "UPDATE p SET label = 'x'; DELETE FROM p WHERE id % 5 = 0",
  'DELETE FROM t WHERE low % 4 = 0',
  'ALTER TABLE t DROP id; UPDATE t SET top = top + 1',
];

test(
  'updates and deletions that decode some columns have the results and errors of those that decode all',
  longTest,
  async () => {
    const outcomes: string[][] = [];
    for (const thresholds of [{ partialRowBytesMax: 0 }, {}, { stagedRowsMin: 3 }])
      await withDatabase({ thresholds }, async ({ open, stores }) => {
        const sql = new TestConnection(open);
        const seen: string[] = [];
        await sql.must(schema);
        for (const text of statements)
          seen.push(
            await sql.query(text),
            sql.lastMessage,
            await sql.must('SELECT _key, * FROM t'),
          );
        expect((await verify(...stores.values())).faults).toEqual([]);
        outcomes.push(seen);
      });
    expect(outcomes[0]!.filter((each) => each.startsWith('ERROR'))).toEqual(
      ['23514', '23502', '23505', '23503', '23514'].map((code) => `ERROR ${code}`),
    );
    expect(outcomes.slice(1)).toEqual([outcomes[0], outcomes[0]]);
  },
);

test.each(byEffort([3], [1, 3]))(
  'a load checks its references together, and locks their targets, on %i shards',
  (shards) =>
    withDatabase(
      { shards, thresholds: { bulkBytesMin: 1, fetchedBytes: 2000 } },
      async ({ open }) => {
        const sql = new TestConnection(open);
        await sql.must(`CREATE TABLE p (a int, b text, PRIMARY KEY (a, b)); INSERT INTO p SELECT generate_series(0, 59), 'x';
      CREATE TABLE c (a bigint, b text, FOREIGN KEY (a, b) REFERENCES p MATCH FULL)`);
        const lines = Array.from({ length: 200 }, (_, n) => `${n % 60}\tx\n`);
        for (const bad of ['60\tx\n', '1\t\\N\n'])
          expect(await sql.query('COPY c FROM STDIN', [...lines, bad])).toBe('ERROR 23503');
        expect(await sql.must('BEGIN; COPY c FROM STDIN', [...lines, '\\N\t\\N\n'])).toBe(
          'COPY 201',
        );
        const deleting = new TestConnection(open).query('DELETE FROM p WHERE a = 17');
        await sql.must('SELECT pg_sleep(1); COMMIT');
        expect(await deleting).toBe('ERROR 23503');
      },
    ),
);

test(
  'a statement that would fit into memory is staged only if its table lock delays no other writer',
  longTest,
  () =>
    withDatabase(
      { thresholds: { stagedRowsMin: 10, loadedRowsMin: 1, bulkBytesMin: 1, batchRows: 8 } },
      async ({ open, stores }) => {
        const sql = new TestConnection(open);
        const staging = vi.spyOn(stores.get(1)!.participant, 'stage');
        const isStaged = async (text: string): Promise<boolean> => {
          staging.mockClear();
          await sql.must(text);
          return staging.mock.calls.some(([name]) => name === 'addRun');
        };
        await sql.must('CREATE TABLE t (id int PRIMARY KEY, n int)');
        expect(await isStaged('INSERT INTO t SELECT generate_series(1, 500), 0')).toBe(true);
        expect(await isStaged('UPDATE t SET n = n + 1')).toBe(true);
        expect(await isStaged('UPDATE t SET n = n + 1 WHERE id BETWEEN 1 AND 12')).toBe(false);
        expect(await isStaged('BEGIN; UPDATE t SET n = n + 1; COMMIT')).toBe(false);
        await new TestConnection(open).must('BEGIN; INSERT INTO t VALUES (0, 0)');
        expect(await isStaged('UPDATE t SET n = n + 1')).toBe(false);
        expect(await sql.must('SELECT sum(n) FROM t')).toBe('1512');
      },
    ),
);
