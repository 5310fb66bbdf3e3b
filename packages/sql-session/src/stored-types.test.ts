// The types that have a stored form of their own, on the paths that PostgreSQL cannot be asked about.
import { byEffort, longTest } from '@themisdb/testing/effort';
import { restoreBackup, takeBackup } from '@themisdb/backup/testing';
import { withDatabase } from '@themisdb/database/testing';
import { expect, test } from 'vitest';
import { TestConnection } from './testing/sql-connection.ts';
import { TestSql } from './testing/sql.ts';

const price = '{"a": [1.0, {"b": 2.50}], "p": 19.90}';

/** A type, a value, and an index with a condition that it serves. */
const columns: readonly (readonly [string, string, string?, string?])[] = [
  ['jsonb', price, 'gin (#)', `# @> '{"p": 19.9}'`],
  ['jsonb', price, "btree ((#->>'p'))", "#->>'p' = '19.90'"],
  ['int[]', '{{1,2},{3,NULL}}', 'gin (#)', "# && '{3}'"],
  ['tsvector', "'cat':1A 'dog':2", 'gin (#)', "# @@ 'cat <-> dog'"],
  ['hstore', '"a"=>"1", "b"=>NULL', 'gin (#)', "# ? 'b'"],
  ['text COLLATE "de-x-icu"', 'Äpfel', 'gin (# gin_trgm_ops)', "# LIKE '%pfe%'"],
  ['citext', 'Ada', 'btree (#)', "# = 'ADA'"],
  ['inet', '10.0.0.1/8', 'btree (#)', "# = '10.0.0.1/8'"],
  ['macaddr', '08:00:2b:01:02:03'],
  ['varbit', '0101'],
  ['timetz', '10:00:00+02'],
  ['jsonpath', '$."a"[*]'],
  ['tsquery', "'a' & !'b'"],
];

test.each(byEffort([3], [1, 3]))(
  'values and indexes survive COPY, renaming and a chain of backups, on %i shards',
  longTest,
  (shards) =>
    withDatabase({ shards }, async (source) => {
      const own = new TestConnection(source.open);
      const values = columns.map(([, value]) => value);
      await own.must(`CREATE EXTENSION hstore; CREATE EXTENSION citext; CREATE EXTENSION pg_trgm;
      CREATE TABLE t (id int PRIMARY KEY, ${columns.map(([type], i) => `old${i} ${type}`).join()})`);
      const copy = async (id: number): Promise<void> =>
        expect(await own.query('COPY t FROM STDIN', [`${[id, ...values].join('\t')}\n`])).toBe(
          'COPY 1',
        );
      await copy(1);
      await own.must('INSERT INTO t SELECT generate_series(10, 700)');
      for (const [i, [, , index]] of columns.entries()) {
        if (index)
          await own.must(
            `CREATE INDEX CONCURRENTLY i${i} ON t USING ${index.replace('#', `old${i}`)}`,
          );
        await own.must(`ALTER TABLE t RENAME old${i} TO c${i}`);
      }
      const full = await takeBackup(source);
      await copy(2);
      const restored = await restoreBackup(source.env, await takeBackup(source, full), { shards });
      for (const { open, database } of [source, restored]) {
        const sql = new TestSql(open);
        expect(await sql.rows('SELECT * FROM t WHERE id < 3 ORDER BY id')).toEqual(
          [1, 2].map((id) => [id, ...values].join('|')),
        );
        for (const [i, [, , , condition]] of columns.entries()) {
          if (condition === undefined) continue;
          const query = `SELECT sum(id) FROM t WHERE ${condition.replace('#', `c${i}`)}`;
          expect(await sql.rows(query), query).toEqual(['3']);
          expect((await sql.rows(`EXPLAIN ${query}`)).join('\n')).toContain(` i${i}`);
        }
        const plain =
          'FOR r IN t FILTER r.c1 == { a: [1, { b: 2.5 }], p: 19.9 } RETURN LENGTH(r.c0)';
        expect(await database.query(plain).all()).toEqual([2, 2]);
      }
      own.session.close();
      await restored.open.close();
    }),
);

test('the digits of a jsonb number last until AQL changes the number', () =>
  withDatabase({}, async ({ open, database }) => {
    const sql = new TestSql(open);
    await sql.rows('CREATE TABLE t (j jsonb, n int)', `INSERT INTO t VALUES ('${price}')`);
    await database.query('FOR r IN t UPDATE r WITH { n: 1 } IN t').all();
    expect(await sql.rows('SELECT j FROM t')).toEqual([price]);
    await database.query('FOR r IN t UPDATE r WITH { j: { p: 5 } } IN t').all();
    expect(await sql.rows("SELECT j->>'p', j->'p' FROM t")).toEqual(['5|5']);
  }));

test('a patch of a jsonb object keeps the digits of its other numbers', () =>
  withDatabase({}, async ({ open, database }) => {
    const sql = new TestSql(open);
    await sql.rows(
      'CREATE TABLE t (j jsonb)',
      `INSERT INTO t VALUES ('{"a": 1.0, "b": [2.0], "c": {"d": 3.0}}')`,
    );
    await database.query('FOR r IN t UPDATE r WITH { j: { a: 1, c: { e: 4 } } } IN t').all();
    expect(await sql.rows('SELECT j FROM t')).toEqual([
      '{"a": 1, "b": [2.0], "c": {"d": 3.0, "e": 4}}',
    ]);
  }));

test('no writer stores U+0000 in a table, whose dump could not be restored', () =>
  withDatabase({}, async ({ open, database }) => {
    const sql = new TestConnection(open);
    await sql.must(`CREATE TYPE pair AS (a text, j json);
      CREATE TABLE t (s text, v varchar(9), a text[], h hstore, p pair, j jsonb)`);
    const bad = 'a\0b';
    const rows = [
      { s: bad },
      { s: '\0json 1' },
      { v: bad },
      { a: [[bad]] },
      { h: { [bad]: '' } },
      { p: { a: bad } },
      { j: [{ k: bad }] },
      { j: { '\0': 1 } },
      { j: { '\0': [] } },
      { j: { '\0': '7', more: 1 } },
      { j: [{ '\0digits': 1 }] },
    ];
    for (const row of rows) {
      const refusal = { code: 'SCHEMA_VIOLATION', details: { sqlstate: '22021' } };
      await expect(database.collection('t').insert(row)).rejects.toMatchObject(refusal);
      await expect(database.query('INSERT @row INTO t', { row }).all()).rejects.toMatchObject(
        refusal,
      );
    }
    for (const type of ['text', 'name', 'citext', 'hstore', 'tsvector'])
      expect((await new TestSql(open).outcome(`SELECT $1::${type}`, [bad])).sqlstate, type).toBe(
        '22021',
      );
    for (const line of ['a\0b', 'a\\0b', 'a\\x00'])
      expect(await sql.query('COPY t (s) FROM STDIN', [`${line}\n`])).toBe('ERROR 22021');

    await (await database.createCollection({ name: 'documents' })).insert({ text: bad });
    for (const statement of [
      "INSERT INTO t (s) SELECT doc->>'text' FROM documents",
      "INSERT INTO t (a) SELECT ARRAY[doc->>'text'] FROM documents",
      'INSERT INTO t (j) SELECT doc FROM documents',
      "CREATE TABLE copied AS SELECT doc->>'text' FROM documents",
      "INSERT INTO t (s) SELECT convert_from('\\x00', 'UTF8')",
      "INSERT INTO t DEFAULT VALUES; UPDATE t SET s = (SELECT doc->>'text' FROM documents)",
    ])
      expect(await sql.query(statement), statement).toBe('ERROR 22021');
    expect(await sql.must('SELECT count(*) FROM t')).toBe('0');
    expect(await sql.query('COPY documents TO STDOUT')).toBe('ERROR 22P05');
  }));
