import { withDatabase } from '@themisdb/database/testing';
import { expect, test } from 'vitest';
import { TestConnection } from '../../testing/sql-connection.ts';

// An index on these columns stores sort keys.
const table = `CREATE TABLE t (n numeric, i interval, f numeric CONSTRAINT f UNIQUE);
  INSERT INTO t VALUES (1.5, '1 day', 1.1), (1.5, '1 day', 1.2)`;

test.each([
  ['CREATE UNIQUE INDEX u ON t (n, i)', 'u', '(n, i)=(1.5, 1 day)'],
  ['CREATE UNIQUE INDEX CONCURRENTLY u ON t (n)', 'u', '(n)=(1.5)'],
  ['UPDATE t SET n = 2; CREATE UNIQUE INDEX u ON t (n) WHERE f > 0', 'u', '(n)=(2)'],
  ['ALTER TABLE t ADD UNIQUE (i) DEFERRABLE', 't_i_key', '(i)=(1 day)'],
  ['ALTER TABLE t ADD PRIMARY KEY (n)', 't_pkey', '(n)=(1.5)'],
  ['ALTER TABLE t ALTER f TYPE int', 'f', '(f)=(1)'],
])('%s names the columns of a duplicate', (statement, index, key) =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(table);
    expect([await sql.query(statement), sql.lastMessage, sql.lastDetail]).toEqual([
      'ERROR 23505',
      `could not create unique index "${index}"`,
      `Key ${key} is duplicated.`,
    ]);
  }),
);

test('a load and a write without SQL name the column of a duplicate', () =>
  withDatabase({ limits: { bulkBytesMin: 1 } }, async ({ open, database }) => {
    const sql = new TestConnection(open);
    await sql.must(table);
    await sql.query('COPY t (f) FROM STDIN', ['7\n8\n7.0\n']);
    expect(sql.lastDetail).toBe('Key (f)=(7.0) already exists.');
    await expect(database.query('INSERT { f: "1.1" } INTO t').all()).rejects.toThrow(
      'cannot have this f:',
    );
  }));

test.each([
  ['ADD CHECK (n > 2)', 'check constraint "t_n_check" of relation "t" is violated by some row'],
  ['ADD z int NOT NULL', 'column "z" of relation "t" contains null values'],
])('%s reports an existing row in the words of PostgreSQL', (command, message) =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.query(`${table}; ALTER TABLE t ${command}`);
    expect(sql.lastMessage).toBe(message);
  }),
);
