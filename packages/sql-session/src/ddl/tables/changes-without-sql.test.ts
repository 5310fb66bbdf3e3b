import type { Database } from '@themisdb/database';
import { withDatabase } from '@themisdb/database/testing';
import { expect, test } from 'vitest';
import { TestConnection } from '../../testing/sql-connection.ts';

const insert = 'INSERT INTO t (n) VALUES (1)';
const addTrigger =
  "CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'; CREATE TRIGGER g BEFORE TRUNCATE ON t EXECUTE FUNCTION f()";
const drop = (database: Database) => database.collection('t').drop();
const truncate = (database: Database) => database.collection('t').truncate();

test.each<[string, string, (database: Database) => Promise<unknown>, string]>([
  ['drop', insert, drop, 'done'],
  ['truncate', insert, truncate, 'done'],
  ['dropIndex', insert, (database) => database.collection('t').dropIndex('extra'), 'done'],
  ['drop', 'CREATE VIEW v AS TABLE t', drop, 'COLLECTION_IN_USE'],
  ['truncate', 'CREATE TABLE c (id int REFERENCES t)', truncate, 'FOREIGN_KEY_VIOLATION'],
  ['truncate', addTrigger, truncate, 'COLLECTION_IN_USE'],
  [
    'create',
    'CREATE TABLE c ()',
    (database) => database.createCollection({ name: 'c' }),
    'COLLECTION_EXISTS',
  ],
])('%s waits for a transaction that has run %s', (_, statement, change, outcome) =>
  withDatabase({ shards: 3 }, async ({ open, database, env }) => {
    const sql = new TestConnection(open);
    await sql.must('CREATE TABLE t (id serial PRIMARY KEY, n int)');
    await database
      .collection('t')
      .createIndex({ name: 'extra', type: 'persistent', fields: ['n'] });
    await sql.must(`BEGIN; ${statement}`);
    const changing = change(database).then(
      () => 'done',
      (error: { code: string }) => error.code,
    );
    expect(await Promise.race([changing, env.timers.sleep(5000)])).toBeUndefined();
    await sql.must('COMMIT');
    expect(await changing).toBe(outcome);
  }),
);
