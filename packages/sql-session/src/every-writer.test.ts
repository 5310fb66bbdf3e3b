// Deferred constraints and materialized views hold for AQL and the entity API too, and survive a restore.

import { withDatabase } from '@themisdb/database/testing';
import type { Authorizer } from '@themisdb/database';
import { restoreBackup, takeBackup } from '@themisdb/backup/testing';
import { expect, test } from 'vitest';
import { TestConnection } from './testing/sql-connection.ts';

const schema = `CREATE TABLE p (id int PRIMARY KEY);
  CREATE TABLE c (id int PRIMARY KEY, p int REFERENCES p INITIALLY DEFERRED, n int UNIQUE INITIALLY DEFERRED)`;

test('other writers check deferred constraints at their commit, and cannot write a materialized view', () =>
  withDatabase({ shards: 3 }, async (source) => {
    await new TestConnection(source.open)
      .must(`${schema}; CREATE EXTENSION pgcrypto; INSERT INTO p VALUES (1); INSERT INTO c VALUES (1, 1, 1);
      ALTER TABLE c ADD CHECK (id > 1) NOT VALID; CREATE MATERIALIZED VIEW m AS SELECT count(*) FROM p`);
    const { open, database } = await restoreBackup(source.env, await takeBackup(source), {
      shards: 1,
    });
    const outcome = (...queries: string[]): Promise<string> =>
      database
        .transaction(async (transaction) => {
          for (const query of queries) await transaction.query(query).all();
        })
        .then(
          () => 'ok',
          ({ code }: { code: string }) => code,
        );
    const child = 'INSERT {id: 2, p: 2, n: 1} INTO c';
    expect(await outcome(child, "REMOVE '1' IN c")).toBe('FOREIGN_KEY_VIOLATION');
    expect(await outcome(child, 'INSERT {id: 2} INTO p')).toBe('UNIQUE_VIOLATION');
    expect(await outcome(child, 'INSERT {id: 2} INTO p', "REMOVE '1' IN c")).toBe('ok');
    expect(await outcome('INSERT {id: 3, n: 1} INTO c')).toBe('UNIQUE_VIOLATION');
    // A batch that reports each item cannot wait for its commit.
    const results = await database.collection('c').insertMany([{ id: 4, p: 9 }, { id: 5 }]);
    expect(results.map((each) => 'error' in each)).toEqual([true, false]);

    for (const write of ['INSERT {count: 7} INTO m', 'FOR r IN m REMOVE r IN m'])
      expect(await outcome(write)).toBe('SCHEMA_VIOLATION');
    expect(await database.query('FOR r IN m RETURN r.count').all()).toEqual([1]);
    expect(
      await new TestConnection(open).must(
        'REFRESH MATERIALIZED VIEW m; SELECT count, extname FROM m, pg_extension',
      ),
    ).toBe('2|pgcrypto, 2|plpgsql');
    await open.close();
  }));

test('a bulk load can break deferred constraints until its commit', () =>
  withDatabase({ shards: 3, limits: { bulkBytesMin: 0 } }, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(schema);
    const load = (rows: string, repair = ''): Promise<string> =>
      sql.query(`BEGIN; COPY c FROM STDIN (FORMAT csv); ${repair}; COMMIT`, [rows]);
    expect(await load('1,,1\n2,,1\n')).toBe('ERROR 23505');
    expect(await load('1,,1\n2,,1\n', 'UPDATE c SET n = id')).toBe('COMMIT');
    expect(await load('3,,1\n', 'UPDATE c SET n = id')).toBe('COMMIT');
    expect(await load('4,9,4\n5,9,5\n', 'DELETE FROM c WHERE id = 4')).toBe('ERROR 23503');
    expect(await load('4,9,4\n5,9,5\n', 'DELETE FROM c WHERE id = 5')).toBe('ERROR 23503');
    expect(await load('4,9,4\n5,9,5\n', 'INSERT INTO p VALUES (9)')).toBe('COMMIT');
  }));

test('switching foreign keys off needs the right to manage, and a deferred error names no hidden table', () => {
  const isAllowed: Authorizer = ({ type }, { permission, collection = 'c' }) =>
    type === 'unrestricted' || (permission !== 'collection:manage' && collection === 'c');
  return withDatabase({ isAllowed }, async ({ open }) => {
    await new TestConnection(open).must(schema);
    const sql = new TestConnection(open, { type: 'user', name: 'ada' });
    for (const text of [
      'SET session_replication_role = replica',
      'ALTER TABLE c DISABLE TRIGGER ALL',
      'CREATE EXTENSION pgcrypto',
    ])
      expect(await sql.query(text)).toBe('ERROR 42501');
    expect(await sql.query('BEGIN; INSERT INTO c VALUES (1, 1); COMMIT')).toBe('ERROR 23503');
    expect(sql.lastMessage).toContain('a collection that you may not read');
  });
});

test('an UPDATE can repeat the value of a shard key, but not change it', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(
      'CREATE TABLE t (tenant int, id int, PRIMARY KEY (tenant, id)) WITH (shard_key = tenant); INSERT INTO t VALUES (1, 1)',
    );
    expect(await sql.query('UPDATE t SET tenant = 1, id = 2')).toBe('UPDATE 1');
    expect(await sql.query('UPDATE t SET tenant = 2')).toBe('ERROR 42P10');
  }));
