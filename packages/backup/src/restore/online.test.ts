import { hasAuditOption, limitsOf } from '@themisdb/catalog';
import { KeyManager } from '@themisdb/database';
import { testRootKeys, withDatabase, type TestDatabase } from '@themisdb/database/testing';
import type { RestoreRequest } from '@themisdb/protocol';
import { tokensEnd } from '@themisdb/sharding';
import { expect, test } from 'vitest';
import { restoreBackup, restoreIntoRunning, takeBackup, type Part } from '../testing/backups.ts';
import { TestSql } from '@themisdb/sql-session/testing';
import { longTest } from '@themisdb/testing/effort';
import { BackupSnapshot, documentsAsOf } from '../snapshot/backup.ts';

async function all(lines: AsyncIterable<Part[number]> | Iterable<string>): Promise<Part[number][]> {
  const chunks: Part[number][] = [];
  for await (const chunk of lines) chunks.push(chunk);
  return chunks;
}

const sumOf = ({ database }: TestDatabase, name: string): Promise<unknown> =>
  database.query(`RETURN SUM(FOR d IN ${name} RETURN d.n)`).first();

async function fill({ database }: TestDatabase, name: string, count: number): Promise<void> {
  await database.createCollection({ name });
  await database.query(`FOR n IN 1..${count} INSERT { n } INTO ${name}`).all();
}

test('pieces that are read later, from the history, form the backup of the snapshot', () =>
  withDatabase({ shards: 3 }, async (source) => {
    await fill(source, 'items', 100);
    const snapshot = await BackupSnapshot.open(source.open, {});
    await source.database.query('FOR i IN items FILTER i.n <= 50 REMOVE i IN items').all();
    await source.database.query('FOR i IN items UPDATE i WITH { n: 0 } IN items').all();
    const part = await all(snapshot.header(false));
    const request = { version: snapshot.head.version, collectionIds: snapshot.collectionIds };
    const [low, high] = [tokensEnd / 4n, tokensEnd / 2n];
    const outer = [
      { start: 0n, end: low },
      { start: high, end: tokensEnd },
    ];
    part.push(
      ...(await all(documentsAsOf(source.open, { ...request, ringRanges: outer }, snapshot.homes))),
    );
    part.push(...(await all(snapshot.runs([{ start: low, end: high }], () => undefined))));
    snapshot.close();
    const copy = await restoreBackup(source.env, [part]);
    expect(await sumOf(copy, 'items')).toBe(5050);
    await copy.open.close();
  }));

test('one chain recovers the state before and after every kind of schema change', longTest, () =>
  withDatabase({ shards: 2 }, async (live) => {
    const sql = new TestSql(live.open);
    await sql.rows(
      'CREATE TABLE t (id serial PRIMARY KEY, a int UNIQUE, b text)',
      "INSERT INTO t (a, b) VALUES (1, 'x')",
    );
    let parts = await takeBackup(live);
    const states: [string, unknown][] = [];
    const query = 'SELECT to_jsonb(t) FROM t ORDER BY id';
    for (const [n, changes] of [
      ['ALTER TABLE t ADD c int NOT NULL DEFAULT 7'],
      ['ALTER TABLE t RENAME a TO z', 'ALTER TABLE t RENAME c TO a'],
      ["ALTER TABLE t DROP b, ADD b text DEFAULT 'new'"],
      ['ALTER TABLE t ALTER z TYPE text', 'DELETE FROM t WHERE id = 2'],
      ['ALTER TABLE t RENAME TO u', 'UPDATE u SET a = id', 'ALTER TABLE u RENAME TO t'],
      ['TRUNCATE t'],
    ].entries()) {
      await sql.rows(...changes, 'INSERT INTO t DEFAULT VALUES');
      states.push([await live.open.store.changesEnd(), await sql.rows(query)]);
      if (n === 1) parts = await takeBackup(live, parts);
    }
    await sql.rows('DROP TABLE t');
    parts = await takeBackup(live, parts);
    for (const [n, [upTo, rows]] of states.entries()) {
      await restoreIntoRunning(live, parts, { namespace: 'default', as: `n${n}`, upTo });
      expect(await new TestSql(live.open, undefined, `n${n}`).rows(query)).toEqual(rows);
    }
  }),
);

test('a chain that begins during a rewrite, and continues across a restore, has all rows', () =>
  withDatabase({ shards: 2 }, async (live) => {
    await fill(live, 'a', 4);
    const sql = new TestSql(live.open);
    await sql.rows('BEGIN', 'ALTER TABLE a RENAME TO b');
    const full = await takeBackup(live);
    await sql.rows('COMMIT');
    await restoreIntoRunning(live, full, { namespace: 'default', collection: 'a' });
    const copy = await restoreBackup(live.env, await takeBackup(live, full));
    expect([await sumOf(copy, 'a'), await sumOf(copy, 'b')]).toEqual([10, 10]);
    await copy.open.close();
  }));

test('an interrupted restore leaves nothing, and a later attempt overwrites nothing', () =>
  withDatabase({ shards: 2 }, async (live) => {
    await fill(live, 'first', 3);
    await fill(live, 'second', 4);
    const parts = await takeBackup(live);
    await live.open.store.dropNamespace('default');
    const savedIds: number[] = [];
    const run = (onProgress?: (count: number) => void) =>
      restoreIntoRunning(live, parts, { namespace: 'default' }, { savedIds, onProgress });
    await expect(
      run((count) => {
        expect(live.database.collections()).toEqual([]);
        if (count > 3) throw new Error('crash');
      }),
    ).rejects.toThrow('crash');
    await live.env.timers.sleep(2000);
    expect(live.stores.get(1)!.context.views.current.catalog.all()).toEqual([]);

    await fill(live, 'second', 1);
    await expect(run()).rejects.toMatchObject({ code: 'COLLECTION_EXISTS' });
    expect(await sumOf(live, 'second')).toBe(1);

    await live.database.collection('second').drop();
    expect(await run()).toEqual({ count: 7, warnings: [] });
    await live.database.collection('first').put('a', { n: 10 });
    await run();
    expect([await sumOf(live, 'first'), await sumOf(live, 'second')]).toEqual([16, 10]);
  }));

test.each([
  ['DROP TABLE t', 't', 't_id_seq t_n_seq', 'by_name t_name_key t_pkey'],
  ['ALTER TABLE t RENAME TO old', 't', 't_id_seq1 t_n_seq1', 'by_name1 t_name_key1 t_pkey1'],
  ['TRUNCATE t', 'c', 'c_id_seq c_n_seq', 'by_name1 c_name_key c_pkey'],
])(
  'after %s, a table is restored with sequences and indexes of its own',
  (change, to, sequences, indexes) =>
    withDatabase({ shards: 2 }, async (live) => {
      const sql = new TestSql(live.open);
      await sql.rows(
        'CREATE TABLE t (id serial PRIMARY KEY, n int GENERATED ALWAYS AS IDENTITY, name text UNIQUE)',
        'CREATE INDEX by_name ON t (lower(name))',
        "INSERT INTO t (name) VALUES ('ada')",
      );
      const parts = await takeBackup(live);
      await sql.rows("INSERT INTO t (name) VALUES ('later')", change);
      const savedIds: number[] = [];
      const request = { namespace: 'default', collection: 't', as: to };
      // The second round is an attempt that resumes a finished restore.
      for (let round = 0; round < 2; round++)
        expect((await restoreIntoRunning(live, parts, request, { savedIds })).count).toBe(1);
      const names = (): string[] =>
        savedIds.flatMap((id) => live.open.store.catalog().byId(id)?.name ?? []);
      expect(names().join(' ')).toBe(`${sequences} ${to}`);
      const listed = await sql.rows(
        `SELECT indexname FROM pg_indexes WHERE tablename = '${to}' ORDER BY 1`,
      );
      expect(listed.join(' ')).toBe(indexes);
      expect(
        await sql.rows(`INSERT INTO ${to} (name) VALUES ('bob') RETURNING id * 10 + n`),
      ).toEqual(['22']);
      await expect(sql.rows(`INSERT INTO ${to} (name) VALUES ('ada')`)).rejects.toThrow(listed[1]);
      await sql.rows(`DROP INDEX ${listed[0]}`, `DROP TABLE ${to}`);
      expect(names()).toEqual([]);
    }),
);

test('a restored copy does not take the names of the vector indexes of its original', () =>
  withDatabase({}, async (live) => {
    const sql = new TestSql(live.open);
    await sql.rows(
      'CREATE TABLE t (e vector(2))',
      'CREATE INDEX near ON t USING hnsw (e vector_l2_ops)',
      'CREATE INDEX ON t USING hnsw (e vector_cosine_ops)',
    );
    const request = { namespace: 'default', collection: 't', as: 'c' };
    await restoreIntoRunning(live, await takeBackup(live), request);
    await sql.rows('DROP INDEX near');
    const listed = await sql.rows(
      "SELECT tablename || '.' || indexname FROM pg_indexes WHERE schemaname = 'public' ORDER BY 1",
    );
    expect(listed).toEqual(['c.c_e_idx', 'c.near1', 't.t_e_idx']);
  }));

test.each([
  ['s-t', 's.t'],
  ['s-copy', 's.copy'],
  ['copy', 'copy'],
])('a table of another schema is restored as %s with a sequence of its own', (to, table) =>
  withDatabase({}, async (live) => {
    const sql = new TestSql(live.open);
    await sql.rows(
      'CREATE SCHEMA s',
      'CREATE TABLE s.t (id serial PRIMARY KEY)',
      'INSERT INTO s.t DEFAULT VALUES',
    );
    const parts = await takeBackup(live);
    await sql.rows('DROP TABLE s.t');
    await restoreIntoRunning(live, parts, { namespace: 'default', collection: 's-t', as: to });
    expect(await sql.rows(`INSERT INTO ${table} DEFAULT VALUES RETURNING id`)).toEqual(['2']);
    await sql.rows(`DROP TABLE ${table}`, 'DROP SCHEMA s');
    expect(live.database.collections()).toEqual([]);
  }),
);

test('a copy gets no default and passes no check that applies to new rows', () =>
  withDatabase({}, async (live) => {
    const sql = new TestSql(live.open);
    await sql.rows(
      'CREATE TABLE t (due timestamptz CHECK (due > clock_timestamp()))',
      "INSERT INTO t VALUES (now() + interval '5 seconds')",
      'ALTER TABLE t ADD consent boolean',
      'ALTER TABLE t ALTER consent SET DEFAULT true',
    );
    await live.env.timers.sleep(6000);
    const parts = await takeBackup(live);
    await restoreIntoRunning(live, parts, {
      namespace: 'default',
      collection: 't',
      as: 'restored',
    });
    expect(await sql.rows('SELECT * FROM restored')).toEqual(await sql.rows('SELECT * FROM t'));
  }));

test('a recovery gives the definitions of its time, which neither backup around it has', () =>
  withDatabase({ shards: 2 }, async (live) => {
    const sql = new TestSql(live.open);
    await sql.rows('CREATE TABLE t (n int)', 'INSERT INTO t VALUES (-1), (-1)');
    const full = await takeBackup(live);
    await sql.rows('ALTER TABLE t ALTER n SET DEFAULT -1', 'CREATE VIEW v AS SELECT sum(n) FROM t');
    const upTo = await live.open.store.changesEnd();
    await sql.rows(
      'DROP VIEW v',
      'DELETE FROM t',
      'ALTER TABLE t ALTER n DROP DEFAULT, ADD CHECK (n >= 0), ADD UNIQUE (n), ADD later int',
    );
    await restoreIntoRunning(live, await takeBackup(live, full), {
      namespace: 'default',
      as: 'before',
      upTo,
    });
    const before = new TestSql(live.open, undefined, 'before');
    expect(await before.rows('INSERT INTO t DEFAULT VALUES RETURNING *')).toEqual(['-1']);
    expect(await before.rows('SELECT * FROM v')).toEqual(['-3']);
  }));

test('the change log has no data keys', () =>
  withDatabase({ rootKeys: () => testRootKeys(1) }, async ({ database, open }) => {
    await database.createCollection({ name: 'secret', encryption: { fields: { pin: [] } } });
    const { definitions } = await open.store.readChanges({ limit: 1, isForBackup: true });
    expect(definitions).toMatchObject([
      { collections: [{ encryption: { keyring: { wrapped: '' } } }] },
    ]);
  }));

test('a restore keeps the sign of zero', () =>
  withDatabase({}, async (live) => {
    await new TestSql(live.open).rows(
      'CREATE TABLE t (f float8, a float8[])',
      "INSERT INTO t VALUES ('-0', '{0,-0}')",
    );
    await restoreIntoRunning(live, await takeBackup(live), { namespace: 'default', as: 'copy' });
    expect(await new TestSql(live.open, undefined, 'copy').rows('SELECT * FROM t')).toEqual([
      '-0|{0,-0}',
    ]);
  }));

test('a database can be restored into one that was created empty', () =>
  withDatabase({}, async (live) => {
    await fill(live, 'first', 3);
    await new TestSql(live.open).rows('CREATE EXTENSION pgcrypto', 'CREATE DATABASE copy');
    expect(
      await restoreIntoRunning(live, await takeBackup(live), { namespace: 'default', as: 'copy' }),
    ).toEqual({ count: 3, warnings: [] });
  }));

test('a restore names the placement policies that have to be set again', () =>
  withDatabase({}, async (source) => {
    await fill(source, 'items', 1);
    const policy = {
      type: 'namespace',
      name: 'default',
      home: 'eu',
      survive: 'node',
      read_replicas: [],
      only: ['eu'],
    };
    Object.assign(source.open.store, { placement: { policies: [policy], soleRegionOf() {} } });
    const parts = await takeBackup(source);
    await source.database.collection('items').drop();
    expect((await restoreIntoRunning(source, parts, {})).warnings).toEqual([]);
    await source.database.collection('items').drop();
    Object.assign(source.open.store, { placement: undefined });
    expect((await restoreIntoRunning(source, parts, {})).warnings).toEqual([
      expect.stringContaining(
        'themisdb place --namespace default --home eu --survive node --only eu',
      ),
    ]);
  }));

test('a restore of a namespace keeps all oids, and one of a table takes new ones', () =>
  withDatabase({}, async (live) => {
    const sql = new TestSql(live.open);
    await sql.rows(
      'CREATE SCHEMA s',
      "CREATE TYPE mood AS ENUM ('ok')",
      'CREATE TABLE s.t (id serial PRIMARY KEY, up int REFERENCES s.t, m mood)',
      'TRUNCATE s.t',
    );
    const lists = ['pg_class', 'pg_namespace', 'pg_type', 'pg_constraint', 'pg_enum', 'pg_attrdef'];
    const query = lists
      .map((name) => `SELECT oid FROM ${name} WHERE oid BETWEEN 16384 AND 99999`)
      .join(' UNION ALL ');
    const oids = await sql.rows(query);
    const parts = await takeBackup(live);
    await sql.rows('CREATE DATABASE clone TEMPLATE "default"');
    expect(await new TestSql(live.open, undefined, 'clone').rows(query)).toEqual(oids);

    const copy = await restoreBackup(live.env, parts);
    const restored = new TestSql(copy.open);
    expect(await restored.rows(query)).toEqual(oids);
    await restored.rows(
      'ALTER SCHEMA s RENAME TO old',
      'CREATE TABLE later (id serial PRIMARY KEY)',
    );
    await restoreIntoRunning(copy, parts, { namespace: 'default', collection: 's-t' });
    const all = await restored.rows(query);
    expect(new Set(all).size).toBe(all.length);
    expect(all).toEqual(
      expect.arrayContaining([...oids, ...(await restored.rows("SELECT 's'::regnamespace::oid"))]),
    );
    await copy.open.close();
  }));

test("a tenant's restored copy ends with its keys", async () => {
  let keys = testRootKeys(1, ['default', 2]);
  await withDatabase({ rootKeys: () => keys }, async (live) => {
    await new TestSql(live.open).rows(
      `CREATE TABLE t (ssn text) WITH (encryption = '{"fields": {"ssn": []}}')`,
      `INSERT INTO t VALUES ('x')`,
    );
    await restoreIntoRunning(live, await takeBackup(live), { namespace: 'default', as: 'copy' });
    const copy = new TestSql(live.open, undefined, 'copy');
    expect(await copy.rows('CREATE TABLE u AS TABLE t', 'TABLE u')).toEqual(['x']);
    const manager = new KeyManager(live.open);
    const rootKeys = (): unknown[] => live.open.cipher.keyrings.rootKeysOf(manager.collections());
    expect(rootKeys()).toEqual(Array(3).fill({ line: 2, namespace: 'default' }));
    keys = testRootKeys(1);
    expect(rootKeys()).toEqual([undefined, undefined, undefined]);
    await manager.destroy('default');
    await expect(copy.rows('TABLE u')).rejects.toThrow('were destroyed');
  });
});

test('a namespace is replaced in one commit, or not at all', () =>
  withDatabase({ shards: 2 }, async (live) => {
    const sql = new TestSql(live.open);
    const { store } = live.open;
    const graphOver = (collection: string) => ({
      name: 'g',
      edgeDefinitions: [{ collection, from: ['docs'], to: ['docs'] }],
    });
    await fill(live, 'docs', 3);
    for (const name of ['knows', 'likes'])
      await live.database.createCollection({ name, type: 'edge' });
    await store.createGraph('default', graphOver('knows'));
    await sql.rows(
      'CREATE TABLE a (id serial PRIMARY KEY, b int)',
      'CREATE TABLE b (id int PRIMARY KEY, a int REFERENCES a)',
      'ALTER TABLE a ADD FOREIGN KEY (b) REFERENCES b',
      'CREATE VIEW v AS SELECT count(*)::int FROM a',
      'INSERT INTO a DEFAULT VALUES',
      'INSERT INTO b VALUES (1, 1)',
    );
    const parts = await takeBackup(live);
    await store.dropGraph('default', 'g');
    await store.createGraph('default', graphOver('likes'));
    await live.database.query('FOR d IN docs REMOVE d IN docs').all();
    await sql.rows(
      'INSERT INTO a DEFAULT VALUES',
      'CREATE TABLE later (a int REFERENCES a)',
      'ALTER DATABASE postgres request_limit 7',
      'ALTER TABLE b SET (audit)',
      'ALTER TABLE docs SET (audit)',
    );
    const state = async () => [await sql.rows('SELECT * FROM v'), await sumOf(live, 'docs')];
    const before = await state();
    const savedIds: number[] = [];
    const run = (onProgress?: () => void) =>
      restoreIntoRunning(
        live,
        parts,
        { namespace: 'default', replace: true },
        { savedIds, onProgress },
      );
    await expect(
      run(() => {
        throw new Error('crash');
      }),
    ).rejects.toThrow('crash');
    expect(await state()).toEqual(before);
    await sql.rows('INSERT INTO later VALUES (2)');

    let meanwhile: Promise<unknown> | undefined;
    await run(() => void (meanwhile ??= state()));
    expect(await meanwhile).toEqual(before);
    expect(await state()).toEqual([await sql.rows('SELECT 1'), 6]);
    const catalog = store.catalog();
    expect(catalog.find('default', 'later')).toBeUndefined();
    const isAudited = (name: string): boolean => hasAuditOption(catalog.find('default', name)!);
    expect(['a', 'b', 'docs'].filter(isAudited)).toEqual(['b', 'docs']);
    expect(catalog.graphs('default')).toMatchObject([graphOver('knows')]);
    expect(limitsOf(catalog, 'default')).toEqual({ requestsPerSecond: 7 });
    await expect(sql.rows('INSERT INTO b VALUES (2, 99)')).rejects.toThrow('foreign key');
    // A resumed attempt finds that the first one has committed.
    await sql.rows('INSERT INTO a DEFAULT VALUES');
    await run();
    expect(await sql.rows('SELECT * FROM v')).toEqual(await sql.rows('SELECT 2'));
    const copy = await restoreBackup(live.env, await takeBackup(live, parts));
    expect(await sumOf(copy, 'docs')).toBe(6);
    expect(limitsOf(copy.open.store.catalog(), 'default')).toEqual({ requestsPerSecond: 7 });
    await copy.open.close();
  }));

test('an empty state replaces a namespace too', () =>
  withDatabase({}, async (live) => {
    await new TestSql(live.open).rows('ALTER DATABASE postgres request_limit 7');
    const parts = await takeBackup(live);
    await fill(live, 'later', 1);
    await restoreIntoRunning(live, parts, { namespace: 'default', replace: true });
    const catalog = live.open.store.catalog();
    expect(catalog.find('default', 'later')).toBeUndefined();
    expect(limitsOf(catalog, 'default')).toEqual({ requestsPerSecond: 7 });
  }));

test('a table that is audited now is audited in every restore of an earlier backup', () =>
  withDatabase({}, async (live) => {
    const sql = new TestSql(live.open);
    await sql.rows('CREATE TABLE a (id int)', 'CREATE TABLE b (id int)', 'CREATE TABLE c (id int)');
    const parts = await takeBackup(live);
    await sql.rows(
      'ALTER TABLE a SET (audit)',
      'ALTER TABLE b SET (audit)',
      'ALTER TABLE b RENAME TO d',
    );
    const auditedAfter = async (request: RestoreRequest): Promise<string[]> => {
      await restoreIntoRunning(live, parts, { namespace: 'default', ...request });
      const namespace = request.collection === undefined ? request.as : undefined;
      const tables = live.open.store.catalog().collections(namespace ?? 'default');
      return tables
        .filter(hasAuditOption)
        .map(({ name }) => name)
        .toSorted();
    };
    expect(await auditedAfter({ as: 'copy' })).toEqual(['a', 'b']);
    expect(await auditedAfter({ collection: 'a', as: 'old' })).toEqual(['a', 'd', 'old']);
    expect(await auditedAfter({ replace: true })).toEqual(['a', 'b']);
  }));
