// Deferred constraints and materialized views hold for AQL and the entity API too, and survive a restore.

import { withDatabase } from '@themisdb/database/testing';
import type { Authorizer } from '@themisdb/database';
import { restoreBackup, takeBackup } from '@themisdb/backup/testing';
import { byEffort } from '@themisdb/testing/effort';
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

test.each(byEffort([3], [1, 3]))(
  'every writer draws serial values from the same sequence, on %i shards',
  (shards) =>
    withDatabase({ shards, limits: { bulkBytesMin: 0 } }, async ({ open, database }) => {
      const sql = new TestConnection(open);
      await sql.must(`CREATE SCHEMA s; CREATE SEQUENCE s."Q" START 100;
      CREATE TABLE t (id serial PRIMARY KEY, i int GENERATED ALWAYS AS IDENTITY, q int DEFAULT nextval('s."Q"'), x text);
      INSERT INTO t (x) VALUES ('sql')`);
      const table = database.collection('t');
      await table.insert({ x: 'one' });
      await table.insertMany([{ x: 'many' }]);
      await database.query('INSERT {x: "aql"} INTO t').all();
      await table.put('-7', { x: 'new' });
      await table.put('2', { x: 'put' });
      expect(await sql.must('TABLE t')).toBe(
        '-7|5|104|new, 1|1|100|sql, 2|2|101|put, 3|3|102|many, 4|4|103|aql',
      );
      await database.query('FOR n IN 1..50 INSERT {} INTO t').all();
      expect(await sql.must('INSERT INTO t DEFAULT VALUES RETURNING id')).toBe('55');

      expect(database.collections().map(({ name }) => name)).toEqual(['t']);
      for (const write of [
        () => database.query('REMOVE "state" IN t_id_seq').all(),
        () => database.collection('t_id_seq').delete('state'),
      ])
        await expect(write()).rejects.toThrow('t_id_seq is a sequence');
    }),
);

test('outside SQL too, now() is one time for all rows, columns and triggers of a transaction', () =>
  withDatabase({}, async ({ open, database, env }) => {
    const sql = new TestConnection(open);
    await sql.must(`CREATE TABLE t (a timestamptz DEFAULT now(), b timestamptz DEFAULT now(), c timestamptz);
      CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_sleep(1); NEW.c := now(); RETURN NEW; END $$;
      CREATE TRIGGER stamp BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION stamp()`);
    await database.transaction(async (transaction) => {
      await transaction.query('FOR i IN 1..2 INSERT {} INTO t').all();
      await env.timers.sleep(1000);
      await transaction.collection('t').insert({});
    });
    await database.collection('t').insert({});
    expect(await sql.must('SELECT count(*) FROM t, unnest(ARRAY[a, b, c]) at GROUP BY at')).toBe(
      '3, 9',
    );
  }));

test('a statement with a large read set does not conflict with its own sequence', () =>
  withDatabase(
    { shards: 3, thresholds: { readKeysMax: 20, readRangesMax: 2 } },
    async ({ open }) => {
      const sql = new TestConnection(open);
      await sql.must('CREATE TABLE t (id serial PRIMARY KEY, code int UNIQUE)');
      await sql.must('INSERT INTO t (code) SELECT generate_series(1, 40)');
      expect(await sql.must('SELECT min(id), max(id) FROM t')).toBe('1|40');
    },
  ));

test('AQL reads views and schemas, and knows enums and json', () =>
  withDatabase({ shards: 3 }, async ({ open, database }) => {
    await new TestConnection(open)
      .must(`CREATE SCHEMA shop; CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy');
      CREATE TABLE shop.t (m mood, js json, n numeric(4, 2));
      INSERT INTO shop.t VALUES ('happy', NULL, 0.1), ('sad', '{"a": 1}', 0.2);
      CREATE VIEW v AS SELECT max(m), sum(n), now() > '1970-01-01' AND to_tsvector('cats') @@ 'cat' AND 'a' % 'a' AS fine FROM shop.t WHERE m <> 'ok'::mood;
      CREATE VIEW dice AS SELECT random() FROM shop.t`);
    const all = (text: string): Promise<unknown[]> => database.query(text).all();
    await all('INSERT {m: "ok", js: {a: 2}} INTO shop.t');
    expect(await all('FOR r IN shop.t SORT r.m RETURN CONCAT(r.m, r.js.a)')).toEqual([
      'sad1',
      'ok2',
      'happy',
    ]);
    expect(await all('FOR r IN shop.t FILTER r.m > "sad" COLLECT m = r.m RETURN m')).toEqual([
      'ok',
      'happy',
    ]);
    expect(
      await all(
        'FOR r IN shop.t COLLECT AGGREGATE a = MIN(r.m), b = SORTED_UNIQUE(r.m) RETURN [a, b, MAX(b)]',
      ),
    ).toEqual([['sad', ['sad', 'ok', 'happy'], 'happy']]);
    expect(await all('FOR a IN v FOR b IN v FILTER a.sum == 0.3 RETURN b')).toEqual([
      { max: 'happy', sum: '0.30', fine: true },
    ]);
    const roll = (): Promise<unknown[]> =>
      database.query('FOR r IN dice RETURN r', {}, { cache: true }).all();
    expect(await roll()).not.toEqual(await roll());
    await expect(all('FOR r IN mood RETURN r')).rejects.toThrow('mood is a type');
    await expect(all('RETURN LENGTH(v)')).rejects.toThrow('v is a view');
  }));
