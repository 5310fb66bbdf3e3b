import {
  openTestDatabase,
  testRootKeys,
  withDatabase,
  type TestDatabase,
} from '@themisdb/database/testing';
import { utf8Encode } from '@themisdb/base';
import { restoreRules } from '@themisdb/models';
import { tokensEnd } from '@themisdb/sharding';
import { formatTimestamp } from '@themisdb/storage';
import { expect, test } from 'vitest';
import { restoreBackup, restoreIntoRunning, takeBackup } from '../testing/backups.ts';
import { TestSql } from '@themisdb/sql-session/testing';
import { BackupSnapshot, documentsAsOf } from '../snapshot/backup.ts';
import { copyRestored, type CopyRequest } from './copy-restored.ts';
import { Restore } from './restore.ts';

async function all(lines: AsyncIterable<string> | Iterable<string>): Promise<string[]> {
  const chunks: string[] = [];
  for await (const chunk of lines) chunks.push(chunk);
  return chunks;
}

async function* bytesOf(part: readonly string[]): AsyncGenerator<Uint8Array> {
  yield await Promise.resolve(utf8Encode(part.join('')));
}

/** Backs up a database, and replays one of its collections into a scratch database. */
async function replayed(live: TestDatabase, collection: string): Promise<TestDatabase> {
  const scratch = await openTestDatabase(live.env, { rules: restoreRules });
  const restore = new Restore(scratch.open, { only: { namespace: 'default', collection } });
  for (const part of await takeBackup(live)) await restore.read(bytesOf(part));
  await restore.finish();
  return scratch;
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
    const part = await all(snapshot.header());
    const request = { version: snapshot.head.version, collectionIds: snapshot.collectionIds };
    const [low, high] = [tokensEnd / 4n, tokensEnd / 2n];
    const outer = [
      { start: 0n, end: low },
      { start: high, end: tokensEnd },
    ];
    part.push(...(await all(documentsAsOf(source.open, { ...request, ringRanges: outer }))));
    part.push(...(await all(snapshot.documents([{ start: low, end: high }]))));
    snapshot.close();
    const copy = await restoreBackup(source.env, [part]);
    expect(await sumOf(copy, 'items')).toBe(5050);
    await copy.open.close();
  }));

test('writes that a truncation has erased are reported as a gap of that collection only', () =>
  withDatabase({}, async (source) => {
    const { database, open, env } = source;
    await fill(source, 'erased', 3);
    await fill(source, 'kept', 3);
    const after = await open.store.changesEnd();
    const parts = [...(await takeBackup(source))];
    for (const name of ['erased', 'kept']) await database.collection(name).put('a', { n: 10 });
    const before = formatTimestamp(open.store.lastCommit);
    await database.collection('erased').truncate();
    await database.collection('erased').put('b', { n: 100 });
    const snapshot = await BackupSnapshot.open(open, { after, acceptsGaps: true });
    parts.push(await all(snapshot.whole()));
    expect(snapshot.gaps).toMatchObject([{ collection: 'default/erased' }]);
    snapshot.close();
    for (const [upTo, expected] of [
      [before, [6, 16, 'default/erased']],
      [undefined, [100, 16]],
    ] as const) {
      const copy = await openTestDatabase(env, { rules: restoreRules });
      const gaps: string[] = [];
      const restore = new Restore(copy.open, { upTo, onGap: (name) => gaps.push(name) });
      for (const part of parts) await restore.read(bytesOf(part));
      await restore.finish();
      expect([await sumOf(copy, 'erased'), await sumOf(copy, 'kept'), ...gaps]).toEqual(expected);
      await copy.open.close();
    }
  }));

test('an interrupted copy shows no partial collection, and resumes without overwriting anything', () =>
  withDatabase({ shards: 2 }, async (live) => {
    const scratch = await openTestDatabase(live.env);
    await fill(scratch, 'first', 3);
    await fill(scratch, 'second', 2100);
    const ids = new Map<string, number>();
    const copy = (
      signal: AbortSignal,
      onCopied: CopyRequest['onCopied'] = () => undefined,
    ): Promise<void> =>
      copyRestored(scratch.open, live.open, {
        from: 'default',
        to: 'default',
        ledger: {
          get: (name) => ids.get(name),
          set: (name, id) => Promise.resolve(void ids.set(name, id)),
        },
        signal,
        onCopied,
      });
    const crash = new AbortController();
    const crashInSecond = (count: number): void =>
      void (count > 3 && crash.abort(new Error('crash')));
    await expect(copy(crash.signal, crashInSecond)).rejects.toThrow('crash');
    expect([await sumOf(live, 'first'), await sumOf(live, 'second')]).toEqual([6, 0]);

    const { signal } = new AbortController();
    await live.database.collection('first').put('a', { n: 10 });
    await live.database.collection('second').put('a', { n: 10 });
    await expect(copy(signal)).rejects.toMatchObject({ code: 'COLLECTION_EXISTS' });
    expect(await sumOf(live, 'second')).toBe(10);

    await live.database.collection('second').drop();
    let count = 0;
    await copy(signal, (more) => (count += more));
    expect(count).toBe(2103);
    expect([await sumOf(live, 'first'), await sumOf(live, 'second')]).toEqual([16, 2_206_050]);
    await scratch.open.close();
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
      const scratch = await replayed(live, 't');
      await sql.rows("INSERT INTO t (name) VALUES ('later')", change);
      const ids = new Map<string, number>();
      // The second round is an attempt that resumes a finished copy.
      for (let round = 0; round < 2; round++) {
        let count = 0;
        await copyRestored(scratch.open, live.open, {
          from: 'default',
          to: 'default',
          collection: { from: 't', to },
          ledger: {
            get: (name) => ids.get(name),
            set: (name, id) => Promise.resolve(void ids.set(name, id)),
          },
          signal: new AbortController().signal,
          onCopied: (more) => (count += more),
        });
        expect(count).toBe(1);
      }
      await scratch.open.close();
      expect([...ids.keys()].join(' ').replaceAll('default/', '')).toBe(`${sequences} ${to}`);
      const listed = await sql.rows(
        `SELECT indexname FROM pg_indexes WHERE tablename = '${to}' ORDER BY 1`,
      );
      expect(listed.join(' ')).toBe(indexes);
      expect(
        await sql.rows(`INSERT INTO ${to} (name) VALUES ('bob') RETURNING id * 10 + n`),
      ).toEqual(['22']);
      await expect(sql.rows(`INSERT INTO ${to} (name) VALUES ('ada')`)).rejects.toThrow(listed[1]);
      await sql.rows(`DROP INDEX ${listed[0]}`, `DROP TABLE ${to}`);
      expect(live.database.collections().filter(({ name }) => ids.has(`default/${name}`))).toEqual(
        [],
      );
    }),
);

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
    const scratch = await replayed(live, 's-t');
    await sql.rows('DROP TABLE s.t');
    await copyRestored(scratch.open, live.open, {
      from: 'default',
      to: 'default',
      collection: { from: 's-t', to },
      ledger: { get: () => undefined, set: () => Promise.resolve() },
      signal: new AbortController().signal,
      onCopied() {},
    });
    await scratch.open.close();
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
    const scratch = await replayed(live, 't');
    await copyRestored(scratch.open, live.open, {
      from: 'default',
      to: 'default',
      collection: { from: 't', to: 'restored' },
      ledger: { get: () => undefined, set: () => Promise.resolve() },
      signal: new AbortController().signal,
      onCopied() {},
    });
    await scratch.open.close();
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
    const { definitions } = await open.store.readChanges({ limit: 1, includesDefinitions: true });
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
