// No interface shows how the values of SQL are stored, and every interface can alter a table.

import { restoreBackup, takeBackup } from '@themisdb/backup/testing';
import { makeDatabase } from '@themisdb/database';
import { withDatabase } from '@themisdb/database/testing';
import { expect, test } from 'vitest';
import { embeddedSql, SqlEngine } from './index.ts';
import { TestConnection } from './testing/sql-connection.ts';

const schema = `CREATE TABLE t (id int PRIMARY KEY, x float8, d date, at timestamp, js json, jb jsonb, xs float4[], jss json[]);
  CREATE INDEX ON t (x); CREATE TABLE copy (LIKE t INCLUDING ALL);
  INSERT INTO t VALUES (1, '-Infinity', '0044-03-15 BC', '12345-01-01', '{"a":  1}', 'null', '{1,-Infinity}', ARRAY['[1]'::json]),
    (2, -5, '2026-01-01', '2026-01-01', '"7"', '{"a": 1}', NULL, NULL)`;
const first = {
  id: 1,
  x: '-Infinity',
  d: '-000043-03-15',
  at: '+012345-01-01T00:00:00.000000Z',
  js: { a: 1 },
  jb: null,
  xs: [1, '-Infinity'],
  jss: [[1]],
};

test.each([
  'ALTER TABLE t RENAME TO other; CREATE TABLE t (jb text)',
  'ALTER TABLE t RENAME jb TO other; ALTER TABLE t RENAME x TO jb; ALTER TABLE t ADD x text',
  'ALTER TABLE t DROP jb, DROP x; ALTER TABLE t ADD x text',
  'DROP TABLE t',
])('an earlier change keeps its external values after %s', (change) =>
  withDatabase({}, async ({ open, database }) => {
    const connection = new TestConnection(open);
    await connection.must(schema);
    await connection.must(change);
    for await (const event of database.changes({ collection: 't' }))
      if (event.document?.['id'] === 1) {
        expect(event.document).toMatchObject(first);
        break;
      }
  }),
);

test('AQL, entities and the change feed show external values', () =>
  withDatabase({ shards: 3 }, async ({ open, database }) => {
    await new TestConnection(open)
      .must(`${schema}; CREATE TABLE docs () USING document; CREATE VIEW v AS SELECT * FROM t;
      CREATE TABLE e () USING edge; INSERT INTO docs (_key, x) VALUES ('a', false); INSERT INTO e (_from, _to) VALUES ('docs/a', 't/1')`);
    const all = (text: string, params = {}): Promise<unknown[]> =>
      database.query(text, params).all();
    expect(await database.collection('t').get('1')).toMatchObject(first);
    for await (const { document } of database.changes({ collection: 't' }))
      if (document?.['id'] === 1) {
        expect(document).toMatchObject(first);
        break;
      }
    for (const query of [
      'FOR r IN t SORT r.x LIMIT 1 RETURN r',
      'FOR r IN v SORT r.d LIMIT 1 RETURN r',
      'FOR r IN t FILTER r.x == "-Infinity" AND r.d < "-000001-01-01" AND r.jb == null AND r.js == {a: 1} RETURN r',
      'RETURN DOCUMENT(NOOPT("t/1"))',
      'FOR r IN OUTBOUND "docs/a" e RETURN r',
      'RETURN FIRST(FOR r IN t SORT r.at DESC RETURN JSON_PARSE(JSON_STRINGIFY(r)))',
      'FOR r IN t FILTER r.x < -9 COLLECT id = r.id INTO g RETURN g[0].r',
      'UPDATE "1" WITH {} IN t RETURN NEW',
    ])
      expect(await all(query), query).toMatchObject([first]);
    expect(
      await all(
        'FOR r IN t FILTER r.at == @at RETURN [r.x, false, r.js.a, MERGE(r, {x: false}).x]',
        { at: first.at },
      ),
    ).toEqual([['-Infinity', false, 1, false]]);
    expect(
      await all('FOR r IN t COLLECT AGGREGATE x = MIN(r.x), d = MIN(r.d) RETURN {x, d}'),
    ).toEqual([{ x: first.x, d: first.d }]);
    expect(await all('FOR r IN 0..1 OUTBOUND "docs/a" e RETURN r.x')).toEqual([false, '-Infinity']);
    expect(await all('FOR r IN t FILTER r.id == 1 INSERT r INTO docs RETURN NEW')).toMatchObject([
      first,
    ]);
    expect(
      JSON.stringify(database.explain('FOR r IN t FILTER r.x == @x RETURN r', { x: 1 })),
    ).toContain('t_x_idx');
  }));

test('a row can be written as it was read', () =>
  withDatabase({}, async (source) => {
    const { open, database } = source;
    const sql = new TestConnection(open);
    await sql.must(schema);
    const texts = 'SELECT t::text FROM t ORDER BY id';
    const before = await sql.must(texts);
    const t = database.collection('t');
    for (const key of ['1', '2']) await t.put(key, (await t.get(key))!);
    expect(await sql.must(texts)).toEqual(before);
    const restored = await restoreBackup(source.env, await takeBackup(source), { shards: 1 });
    expect(await new TestConnection(restored.open).must(texts)).toEqual(before);

    expect(
      await database.query('FOR r IN t SORT r.id INSERT r INTO copy RETURN NEW').all(),
    ).toMatchObject([first, { js: '7' }]);
    expect((await t.patch('1', { jb: { b: 2 } }))['jb']).toEqual({ b: 2 });
    for (const write of [
      () => t.insert({ id: 3, x: false }),
      () => t.patch('2', { xs: [false] }),
      () => database.query('INSERT {id: 3, x: false} INTO t').all(),
    ])
      await expect(write()).rejects.toMatchObject({ code: 'SCHEMA_VIOLATION' });
  }));

test('alter changes a table of SQL atomically, together with its constraints and views', () =>
  withDatabase({ shards: 3 }, async ({ open }) => {
    await new TestConnection(open).must(`CREATE TABLE p (id int PRIMARY KEY);
      CREATE TABLE t (id serial PRIMARY KEY, n int CHECK (n > 0), old text, price text);
      CREATE VIEW v AS SELECT n FROM t; INSERT INTO t (n, price) VALUES (1, '1.5')`);
    const database = makeDatabase(open, 'default', embeddedSql(new SqlEngine(open)));
    const t = database.collection('t');
    await expect(
      t.alter({ dropColumns: ['old'], addColumns: [{ name: 'a', type: 'int', notNull: true }] }),
    ).rejects.toThrow('null');
    await expect(t.alter({ dropColumns: ['n'] })).rejects.toThrow('depend');
    await expect(
      t.alter({ addColumns: [{ name: 'a', type: 'int', generated: 'n' }] }),
    ).rejects.toThrow('ALTER TABLE');
    await t.alter({
      name: 'u',
      dropColumns: ['old'],
      renameColumns: { n: 'Count' },
      alterColumns: [
        { name: 'price', type: 'decimal', precision: 5, scale: 2, default: 2, notNull: true },
      ],
      addColumns: [
        { name: 'note', type: 'string', default: "it's" },
        { name: 'p', type: 'int' },
      ],
      addForeignKeys: [
        { column: 'p', references: { collection: 'p', column: 'id' }, onDelete: 'cascade' },
      ],
    });
    const u = database.collection('u');
    expect(await u.insert({ Count: 2 })).toMatchObject({ id: 2, price: 2, note: "it's" });
    await expect(u.insert({ Count: 0 })).rejects.toThrow('check constraint');
    await expect(u.insert({ p: 1 })).rejects.toMatchObject({ code: 'FOREIGN_KEY_VIOLATION' });
    expect(await database.query('FOR r IN v SORT r.n RETURN r.n').all()).toEqual([1, 2]);
  }));

test('domains and the fields of composite types have external values too', () =>
  withDatabase({}, async ({ open, database }) => {
    const sql = new TestConnection(open);
    await sql.must(
      'CREATE DOMAIN level AS float8; CREATE TYPE pair AS (x float8, js json); CREATE TABLE t (l level, p pair)',
    );
    const row = { l: '-Infinity', p: { x: '-Infinity', js: [1] } };
    expect(await database.collection('t').insert(row)).toMatchObject(row);
    expect(await database.query('FOR r IN t RETURN r').all()).toMatchObject([row]);
    expect(await sql.must('SELECT p FROM t')).toBe('(-Infinity,[1])');
  }));
