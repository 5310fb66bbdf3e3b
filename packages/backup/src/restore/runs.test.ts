import { concatBytes, utf8Encode } from '@themisdb/base';
import {
  openTestDatabase,
  testRootKeys,
  withDatabase,
  type TestDatabase,
} from '@themisdb/database/testing';
import { plainOperations } from '@themisdb/kv';
import { equalArcs } from '@themisdb/sharding';
import { TestSql } from '@themisdb/sql-session/testing';
import { tryTimestamp, verify } from '@themisdb/storage';
import { holdState } from '@themisdb/storage/log';
import { space, spaceOf, writesOfRun } from '@themisdb/storage/format';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { expect, test, vi } from 'vitest';
import { BackupSnapshot, runsOf } from '../snapshot/backup.ts';
import {
  restoreBackup,
  restoreIntoRunning,
  takeBackup,
  takeRunBackup,
  type Part,
} from '../testing/backups.ts';

function withTable(body: (source: TestDatabase, sql: TestSql) => Promise<void>): Promise<void> {
  return withDatabase({ shards: 2 }, async (source) => {
    const sql = new TestSql(source.open);
    await sql.rows(
      'CREATE TABLE t (id int PRIMARY KEY, u text UNIQUE, g int)',
      'CREATE INDEX by_g ON t (g) WITH (global)',
      "INSERT INTO t SELECT i, 'u' || i, i % 7 FROM generate_series(1, 300) i",
    );
    await body(source, sql);
  });
}

const rowsOf = ({ open }: TestDatabase, name = 't'): Promise<string[]> =>
  new TestSql(open).rows(`SELECT * FROM ${name} ORDER BY id`);

async function mustBeIntact({ stores }: TestDatabase): Promise<void> {
  expect((await verify(...stores.values())).faults).toEqual([]);
}

test.each(byEffort([3], [1, 3]))(
  'a restore into %i shards links records, indexes and claims, and writes none of them as a key',
  (shards) =>
    withTable(async (source) => {
      const parts = await takeRunBackup(source);
      const copy = await openTestDatabase(source.env, { shards });
      const writes = vi.spyOn(copy.stores.get(1)!.context.engine, 'write');
      const onIndex = vi.fn();
      expect((await restoreIntoRunning(copy, parts, {}, { onIndex })).count).toBe(300);
      const written = writes.mock.calls.flatMap(([batch]) => batch);
      const spaces = new Set(
        [...plainOperations(written)].flatMap((each) =>
          each.type === 'put' ? spaceOf(each.key) : [],
        ),
      );
      expect(written.map(({ type }) => type)).toContain('link');
      expect([space.record, space.index, space.placed].filter((each) => spaces.has(each))).toEqual(
        [],
      );
      expect(onIndex).not.toHaveBeenCalled();
      expect(await rowsOf(copy)).toEqual(await rowsOf(source));
      await expect(new TestSql(copy.open).rows("INSERT INTO t VALUES (0, 'u9')")).rejects.toThrow(
        't_u_key',
      );
      await mustBeIntact(copy);
      await copy.open.close();
    }),
);

test.each(['t', 'renamed'])(
  'later writes, columns and indexes are replayed over the run files of a table that is restored as %s',
  longTest,
  (as) =>
    withTable(async (source, sql) => {
      const full = await takeRunBackup(source);
      await sql.rows(
        'DELETE FROM t WHERE id < 9',
        "UPDATE t SET u = 'u1', g = 99 WHERE id = 9",
        'ALTER TABLE t RENAME g TO h',
        'ALTER TABLE t ADD g int DEFAULT 4',
        'CREATE INDEX ON t (g, h)',
        'ALTER TABLE t RENAME TO interim',
        'DELETE FROM interim WHERE id = 10',
        'ALTER TABLE interim RENAME TO t',
      );
      const [parts, rows] = [await takeBackup(source, full), await rowsOf(source)];
      await sql.rows('DROP TABLE t');
      await restoreIntoRunning(source, parts, { namespace: 'default', collection: 't', as });
      expect(await rowsOf(source, as)).toEqual(rows);
      expect(await sql.rows(`SELECT h FROM ${as} WHERE id = 9`)).toEqual(['99']);
      await mustBeIntact(source);
      // The chain continues across the restore.
      const copy = await restoreBackup(source.env, await takeBackup(source, parts));
      expect(await rowsOf(copy, as)).toEqual(rows);
      await copy.open.close();
    }),
);

test('a snapshot that is opened again after further writes has the same records and index entries', () =>
  withTable(async (source, sql) => {
    const [snapshot, rows] = [await BackupSnapshot.open(source.open, {}), await rowsOf(source)];
    await sql.rows(
      "UPDATE t SET u = 'new' || id, g = 50 WHERE id < 20",
      'DELETE FROM t WHERE id > 290',
    );
    const again = await source.open.store.beginSnapshot({
      readOnly: true,
      sameAs: tryTimestamp(snapshot.head.version),
    });
    const part: Part[number][] = [...snapshot.header(true)];
    const request = { collectionIds: snapshot.collectionIds, ringRanges: equalArcs(1).ranges };
    for await (const chunk of runsOf(source.open, again, request, () => undefined))
      part.push(chunk);
    again.rollback();
    snapshot.close();
    const copy = await restoreBackup(source.env, [part]);
    expect(await rowsOf(copy)).toEqual(rows);
    await mustBeIntact(copy);
    await copy.open.close();
  }));

test('a torn, altered or foreign run file is refused, and leaves nothing behind', longTest, () =>
  withTable(async (source, sql) => {
    const [part] = await takeRunBackup(source);
    await sql.rows('DROP TABLE t');
    const at = part!.findLastIndex((chunk) => chunk instanceof Uint8Array);
    const file = part![at] as Uint8Array;
    for (const [damaged, code] of [
      [[...part!.slice(0, at), file.subarray(1)], 'BACKUP_CORRUPT'],
      [part!.slice(0, at + 1), 'BACKUP_CORRUPT'],
      [part!.with(at, file.with(9, file[9]! ^ 1)), 'DATA_CORRUPT'],
      [part!.with(0, (part![0] as string).replace('"dataFormat":', '$&9')), 'FORMAT_UNKNOWN'],
    ] as const) {
      await expect(restoreIntoRunning(source, [damaged], {})).rejects.toMatchObject({ code });
      expect([source.database.collections(), source.open.store.stats().transactionsOpen]).toEqual([
        [],
        0,
      ]);
    }
    // Frames do not depend on the boundaries of chunks.
    const bytes = concatBytes(
      ...part!.map((chunk) => (typeof chunk === 'string' ? utf8Encode(chunk) : chunk)),
    );
    const chunks = Array.from({ length: Math.ceil(bytes.length / 7) }, (_, n) =>
      bytes.subarray(7 * n, 7 * n + 7),
    );
    expect((await restoreIntoRunning(source, [chunks], {})).count).toBe(300);
  }),
);

test('encrypted attributes in run files get the keys of their new collection', () =>
  withDatabase({ rootKeys: () => testRootKeys(1) }, async (source) => {
    const people = await source.database.createCollection({
      name: 'people',
      encryption: { fields: { mail: ['equality'] } },
    });
    await people.createIndex({ type: 'persistent', fields: ['mail'], unique: true });
    await people.put('ada', { mail: 'secret' });
    await restoreIntoRunning(source, await takeRunBackup(source), {
      namespace: 'default',
      collection: 'people',
      as: 'copy',
    });
    expect(
      await source.database.query('FOR p IN copy FILTER p.mail == "secret" RETURN p._key').all(),
    ).toEqual(['ada']);
  }));

test('an incremental backup is refused if loaded rows were deleted early, and does not leave them out', () =>
  withTable(async (source, sql) => {
    const full = await takeRunBackup(source);
    await sql.rows('DROP TABLE t');
    await restoreIntoRunning(source, full, {});
    for (const { context } of source.stores.values())
      Object.assign(context, { retention: { ...context.retention, historyMs: 0 } });
    await sql.rows('DROP TABLE t');
    await expect(takeBackup(source, full)).rejects.toMatchObject({ code: 'CHANGES_TRIMMED' });
  }));

test('many small tables are loaded, restored and moved without a file of their own', longTest, () =>
  withDatabase({}, async (source) => {
    const tables = byEffort(20, 100, 5000);
    const copy = await openTestDatabase(source.env);
    const spies = [source, copy].map(({ files }) => vi.spyOn(files.engine, 'write'));
    const sql = new TestSql(source.open);
    for (let n = 0; n < tables; n++)
      await sql.rows(`CREATE TABLE t${n} AS SELECT ${n} + i AS id FROM generate_series(1, 10) i`);
    expect((await restoreIntoRunning(copy, await takeRunBackup(source), {})).count).toBe(
      10 * tables,
    );
    expect(await rowsOf(copy, `t${tables - 1}`)).toEqual(await rowsOf(source, `t${tables - 1}`));
    await mustBeIntact(copy);

    const written = spies.flatMap(({ mock }) => mock.calls.flatMap(([batch]) => batch));
    const { context } = copy.stores.get(1)!;
    const state = holdState(context);
    for await (const run of state.runs())
      if (spaceOf(run.region) === space.record) written.push(...writesOfRun(run, context.limits));
    state.release();
    expect(written.length).toBeGreaterThan(30 * tables);
    expect(written.filter(({ type }) => type === 'ingest')).toHaveLength(0);
    await copy.open.close();
  }),
);

test('partitions, domains, functions, triggers and policies work after a restore, which fires nothing', () =>
  withDatabase({ shards: 2 }, async (source) => {
    await new TestSql(source.open).rows(
      'CREATE DOMAIN positive AS int CHECK (VALUE > 0)',
      'CREATE TABLE t (id positive, n int) PARTITION BY LIST (id)',
      'CREATE TABLE one PARTITION OF t FOR VALUES IN (1)',
      'CREATE TABLE rest PARTITION OF t DEFAULT',
      "CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.n = NEW.n + 1; RETURN NEW; END'",
      'CREATE TRIGGER f BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION f()',
      'CREATE POLICY p ON t USING (id = 1)',
      'INSERT INTO t VALUES (1, 0)',
    );
    const copy = await openTestDatabase(source.env);
    await restoreIntoRunning(copy, await takeRunBackup(source), {});
    const sql = new TestSql(copy.open);
    await sql.rows('INSERT INTO t VALUES (2, 0)');
    expect(await sql.rows('SELECT tableoid::regclass::text || n FROM t ORDER BY id')).toEqual([
      'one1',
      'rest1',
    ]);
    expect(await sql.rows('SELECT policyname FROM pg_policies')).toEqual(['p']);
    await expect(sql.rows('INSERT INTO t VALUES (-1, 0)')).rejects.toThrow('positive');
    await copy.open.close();
  }));

test('a partitioned table is restored with its partitions, also as a copy', longTest, () =>
  withDatabase({}, async (source) => {
    const sql = new TestSql(source.open);
    await sql.rows(
      'CREATE TABLE other (n int PRIMARY KEY)',
      'CREATE TABLE t (id serial PRIMARY KEY, n int REFERENCES other) PARTITION BY LIST (id)',
      'CREATE TABLE t_one PARTITION OF t FOR VALUES IN (1)',
      'CREATE TABLE mid PARTITION OF t DEFAULT PARTITION BY LIST (id)',
      'CREATE TABLE rest PARTITION OF mid DEFAULT',
      'INSERT INTO t VALUES (DEFAULT), (DEFAULT)',
    );
    const [parts, table] = [await takeRunBackup(source), { namespace: 'default', collection: 't' }];
    await restoreIntoRunning(source, parts, { ...table, as: 'u' });
    await sql.rows('DROP TABLE t', 'INSERT INTO u_mid_rest DEFAULT VALUES');
    await restoreIntoRunning(source, parts, table);
    await expect(sql.rows('UPDATE t SET n = 1')).rejects.toThrow('foreign key');
    const places = (name: string): Promise<unknown> =>
      sql.rows(`SELECT tableoid::regclass::text FROM ${name} ORDER BY id`);
    expect(await places('t')).toEqual(['t_one', 'rest']);
    expect(await places('u')).toEqual(['u_one', 'u_mid_rest', 'u_mid_rest']);
  }),
);
