import { TestSql } from '@themisdb/sql-session/testing';
import { restoreBackup, takeBackup } from '@themisdb/backup/testing';
import { describe, expect, test, vi } from 'vitest';
import { objectFrom } from '@themisdb/base';
import type { ColumnSpec, ForeignKeySpec } from '@themisdb/catalog';
import { byEffort } from '@themisdb/testing/effort';
import type { Collection, Database } from '../embedded/types.ts';
import { openTestDatabase, testRootKeys, withDatabase } from '../testing/test-database.ts';

const text = (name: string): ColumnSpec => ({ name, type: 'string' });
const toParent: ForeignKeySpec = { column: 'p', references: { collection: 'parent' } };
const child = {
  name: 'child',
  model: 'relational',
  columns: [text('p')],
  foreignKeys: [toParent],
} as const;
const failure = (code: string, message = ''): object => ({
  code,
  message: expect.stringContaining(message),
});

async function people(database: Database, count: number): Promise<Collection> {
  const columns = [text('n'), text('fax')];
  const collection = await database.createCollection({
    name: 'people',
    model: 'relational',
    columns,
  });
  await database
    .query('FOR i IN 1..@count INSERT { _key: CONCAT("k", i), n: CONCAT(i) } INTO people', {
      count,
    })
    .all();
  return collection;
}

describe.each(byEffort([3], [1, 3]))('on %i shards', (shards) => {
  test('columns are added, dropped, renamed and retyped at once, and keep their indexes', () =>
    withDatabase({ shards }, async ({ database }) => {
      const table = await people(database, 3);
      await table.createIndex({ type: 'persistent', fields: ['n'], name: 'by_n' });
      const altered = await table.alter({
        name: 'folk',
        dropColumns: ['fax'],
        renameColumns: { n: 'age' },
        alterColumns: [{ name: 'age', type: 'int' }],
        addColumns: [{ ...text('tier'), notNull: true, default: 'basic' }],
      });
      expect(altered.indexes).toMatchObject([{ name: 'by_n', fields: ['age'] }]);
      const query = 'FOR p IN folk FILTER p.age == 2 RETURN UNSET(p, "_rev", "_urn")';
      expect(await database.query(query).all()).toEqual([
        { _key: 'k2', _id: 'folk/k2', age: 2, tier: 'basic' },
      ]);
      expect(database.collections().map(({ name }) => name)).toEqual(['folk']);
    }));

  test.each([
    [{ alterColumns: [{ name: 'fax', notNull: true }] }, 'SCHEMA_VIOLATION'],
    [{ alterColumns: [{ name: 'n', type: 'uuid' }] }, 'SCHEMA_VIOLATION'],
    [{ addColumns: [{ ...text('z'), unique: true, default: 'same' }] }, 'UNIQUE_VIOLATION'],
    [
      { addForeignKeys: [{ column: 'n', references: { collection: 'people' } }] },
      'FOREIGN_KEY_VIOLATION',
    ],
  ] as const)('%j is refused with the key of a row, and changes nothing', (change, code) =>
    withDatabase({ shards }, async ({ database, open }) => {
      const table = await people(database, 2);
      const { schemaVersion: _, publicVersion: __, ...before } = table.info();
      await expect(table.alter(change)).rejects.toMatchObject(failure(code, 'the key "k'));
      expect(table.info()).toMatchObject({ ...before, state: undefined });
      expect(open.store.catalog().byId(before.id + 1)).toBeUndefined();
      await table.put('new', {});
    }),
  );

  test('writers wait for a rewrite, and none of their writes is lost', () =>
    withDatabase({ shards }, async ({ database }) => {
      const table = await people(database, 600);
      let isDone = false;
      const altering = table
        .alter({ alterColumns: [{ name: 'n', type: 'int' }] })
        .finally(() => (isDone = true));
      const write = async (
        put: (key: string) => Promise<unknown>,
        prefix: string,
      ): Promise<number> => {
        for (let n = 1; ; n++) {
          await put(`${prefix}${n}`);
          if (isDone) return n;
        }
      };
      const [puts, inserts] = await Promise.all([
        write((key) => table.put(key, {}), 'put'),
        write(
          (key) => database.query('INSERT { _key: @key } INTO people', { key }).all(),
          'insert',
        ),
        altering,
      ]);
      expect(await table.count()).toBe(600 + puts + inserts);
    }));

  test('the change feed reports a rewrite, and not the copied rows', () =>
    withDatabase({ shards }, async ({ database, open }) => {
      const table = await people(database, 2);
      const after = await open.store.changesEnd();
      await table.alter({ alterColumns: [{ name: 'n', type: 'int' }] });
      await table.put('new', {});
      const { changes } = await open.store.readChanges({ after, limit: 10 });
      expect(changes.map(({ operation }) => operation)).toEqual(['rewrite', 'insert']);
    }));

  test('a removal at snapshot isolation conflicts with a new reference', () =>
    withDatabase({ shards }, async ({ database }) => {
      const parent = await database.createCollection({ name: 'parent' });
      await database.createCollection(child);
      await parent.put('a', {});
      const removal = database.transaction(
        async (transaction) => {
          await transaction.collection('parent').delete('a');
          await database.collection('child').put('x', { p: 'a' });
        },
        { isolation: 'snapshot', attemptsMax: 1 },
      );
      await expect(removal).rejects.toMatchObject(failure('WRITE_CONFLICT'));
      await expect(parent.truncate()).rejects.toMatchObject(failure('FOREIGN_KEY_VIOLATION'));
      await expect(parent.drop()).rejects.toMatchObject(failure('FOREIGN_KEY_VIOLATION'));
      await database.dropNamespace();
      expect(database.collections()).toEqual([]);
    }));

  test('a UUID is one value in either case', () =>
    withDatabase({ shards }, async ({ database }) => {
      const columns = [{ name: 'id', type: 'uuid', unique: true }] as const;
      const table = await database.createCollection({ name: 't', model: 'relational', columns });
      const id = '550E8400-E29B-41D4-A716-446655440000';
      await table.put('a', { id });
      await expect(table.put('b', { id: id.toLowerCase() })).rejects.toMatchObject(
        failure('UNIQUE_VIOLATION'),
      );
      const query = 'FOR r IN t FILTER r.id == @id AND r.id IN [@id] RETURN r.id';
      expect(await database.query(query, { id }).all()).toEqual([id.toLowerCase()]);
    }));

  test('the columns and the implied indexes of a table are limited', () =>
    withDatabase({ shards }, async ({ database }) => {
      const table = await people(database, 1);
      for (const [length, unique, limit] of [
        [1599, false, '1600'],
        [101, true, '100'],
      ] as const) {
        const addColumns = Array.from({ length }, (_, i) => ({ ...text(`c${i}`), unique }));
        await expect(table.alter({ addColumns })).rejects.toMatchObject(
          failure('INVALID_FIELD', `may have ${limit}`),
        );
      }
    }));

  test('a long cascade yields to the event loop', () =>
    withDatabase({ shards }, async ({ database, env }) => {
      const foreignKeys = [
        { column: 'p', references: { collection: 'child' }, onDelete: 'cascade' },
      ] as const;
      const chain = await database.createCollection({ ...child, foreignKeys });
      const fill =
        'FOR i IN 1..50 INSERT { _key: CONCAT(i), p: i > 1 ? CONCAT(i - 1) : null } INTO child';
      await database.query(fill).all();
      await database.transaction(async (transaction) => {
        // Simulated time does not pass during a computation.
        let nowMs = env.clock.monotonicMs();
        const clock = vi.spyOn(env.clock, 'monotonicMs').mockImplementation(() => (nowMs += 10));
        const yields = vi.spyOn(env.timers, 'yield');
        await transaction.collection('child').delete('1');
        expect(yields.mock.calls.length).toBeGreaterThan(10);
        for (const spy of [clock, yields]) spy.mockRestore();
      });
      expect(await chain.count()).toBe(0);
    }));

  test('a namespace is dropped in one commit, or not at all', () =>
    withDatabase({ shards }, async (source) => {
      const { database, env, open } = source;
      const table = await people(database, 500);
      await database.createCollection({ name: 'parent' });
      await database.createCollection(child);
      const edgeDefinitions = [{ collection: 'knows', from: ['parent'], to: ['parent'] }];
      await database.createGraph({ name: 'g', edgeDefinitions });
      await open.store.createAnalyzer('default', 'plain', objectFrom({ type: 'identity' }));
      await open.store.createCollection('other', { name: 'people' });
      const state = (catalog = open.store.catalog()): string =>
        [
          catalog.collections('default').length,
          catalog.graphs('default').length,
          catalog.analyzers('default').length,
          catalog.find('default', 'child')?.foreignKeys?.length ?? 0,
          catalog.collections('other').length,
        ].join();

      const altering = table.alter({ alterColumns: [{ name: 'n', type: 'int' }] });
      while (table.info().state === undefined) await env.timers.yield();
      await expect(database.dropNamespace()).rejects.toMatchObject(failure('WRITE_CONFLICT'));
      await altering;
      expect(state()).toBe('4,1,1,1,1');

      const full = await takeBackup(source);
      await database.dropNamespace();
      expect(state()).toBe('0,0,0,0,1');
      const { changes } = await open.store.readChanges({ limit: 10_000, omitsDocuments: true });
      const drops = changes.filter(({ operation }) => operation === 'drop');
      expect([drops.length, new Set(drops.map(({ timestamp }) => timestamp)).size]).toEqual([4, 1]);
      const copy = await restoreBackup(env, await takeBackup(source, full));
      expect(state(copy.open.store.catalog())).toBe('0,0,0,0,1');
      await copy.open.close();
    }));

  test('a foreign key binds transactions that were open when it was declared', () =>
    withDatabase({ shards }, async ({ database }) => {
      await (await database.createCollection({ name: 'parent' })).put('a', {});
      const removal = database.transaction(
        async (transaction) => {
          await transaction.collection('parent').delete('a');
          await (await database.createCollection(child)).put('x', { p: 'a' });
        },
        { attemptsMax: 1 },
      );
      await expect(removal).rejects.toMatchObject(failure('WRITE_CONFLICT'));
    }));
});

test('a column that is dropped and added again does not inherit its foreign keys', () =>
  withDatabase({}, async ({ database }) => {
    const unique = { ...text('u'), unique: true };
    const foreignKeys = [{ column: 'p', references: { collection: 'parent', column: 'u' } }];
    const parent = await database.createCollection({
      name: 'parent',
      model: 'relational',
      columns: [unique],
    });
    const children = await database.createCollection({ ...child, foreignKeys });
    await parent.put('a', { u: 'a' });
    await children.put('x', { p: 'a' });
    const refused = failure('FOREIGN_KEY_VIOLATION');
    await expect(parent.alter({ dropColumns: ['u'], addColumns: [unique] })).rejects.toMatchObject(
      refused,
    );
    const again = { dropColumns: ['p'], addColumns: [{ ...text('p'), default: 'b' }], foreignKeys };
    await expect(children.alter(again)).rejects.toMatchObject(refused);
  }));

test('a migration that a restart interrupts is undone', () =>
  withDatabase({ shards: 3 }, async ({ env, database, open, files }) => {
    const table = await people(database, 2);
    const info = table.info();
    await new TestSql(open).rows('BEGIN', 'ALTER TABLE people ADD luck float8 DEFAULT random()');
    await open.close();
    const again = await openTestDatabase(env, { shards: 3, files });
    expect(again.database.collection('people').info().state).toBe('locked');
    await again.database.collection('people').put('new', {});
    await env.timers.sleep(1000);
    expect(again.open.store.catalog().byId(info.id + 1)).toBeUndefined();
    expect(await again.database.collection('people').count()).toBe(3);
    await again.open.close();
  }));

test('after a restart, a shard without rows still defends the unique values that it holds', () =>
  withDatabase({ shards: 3 }, async ({ env, database, open, files }) => {
    const names = ['a', 'b', 'c', 'd'];
    const columns = [{ ...text('u'), unique: true }];
    for (const name of names)
      await (
        await database.createCollection({ name, model: 'relational', columns })
      ).put('first', { u: name });
    await database.checkpoint();
    await open.close();
    const again = await openTestDatabase(env, { shards: 3, files });
    for (const name of names)
      await expect(
        again.database.collection(name).put('second', { u: name }),
      ).rejects.toMatchObject(failure('UNIQUE_VIOLATION'));
    await again.open.close();
  }));

test('an encrypted column stays encrypted and searchable under new names', () => {
  const rootKeys = (): ReturnType<typeof testRootKeys> => testRootKeys(1);
  return withDatabase({ rootKeys }, async (source) => {
    const encryption = { fields: { mail: ['equality'] } } as const;
    const table = await source.database.createCollection({
      name: 'a',
      model: 'relational',
      columns: [text('mail')],
      encryption,
    });
    await table.createIndex({ type: 'persistent', fields: ['mail'], unique: true });
    await table.put('ada', { mail: 'secret' });
    await table.alter({ name: 'b', renameColumns: { mail: 'email' } });
    const parts = await takeBackup(source);
    expect(parts.flat().join()).not.toContain('secret');
    const copy = await restoreBackup(source.env, parts, { rootKeys });
    expect(
      await copy.database.query('FOR r IN b FILTER r.email == "secret" RETURN r._key').all(),
    ).toEqual(['ada']);
    await copy.open.close();
  });
});

test('timestamp columns compare by instant, and unknown columns are errors', () =>
  withDatabase({}, async ({ database }) => {
    const columns = [text('email'), { name: 'at', type: 'timestamp' } as const];
    const visits = await database.createCollection({
      name: 'visits',
      model: 'relational',
      columns,
    });
    await visits.createIndex({ type: 'persistent', fields: ['at'], name: 'by_at' });
    await visits.put('early', { at: '2026-01-01T10:00:00+02:00' });
    await visits.put('late', { at: '2026-01-01T09:00:00Z' });
    const queryOf = (clause: string): string => `FOR v IN visits ${clause} RETURN v._key`;
    const keys = async (clause: string): Promise<string> =>
      (await database.query(queryOf(clause)).all()).join();
    expect(await keys('SORT v.at')).toBe('early,late');
    expect(await keys('FILTER v.at == "2026-01-01T08:00:00Z"')).toBe('early');
    expect(await keys('LET t = v.at FILTER t IN ["2026-01-01T04:00:00-05:00"]')).toBe('late');
    expect(
      await keys(
        'FILTER DATE_TIMESTAMP(v.at) > 0 AND v.at > DATE_TIMESTAMP("2026-01-01T08:30:00Z")',
      ),
    ).toBe('late');
    expect(
      JSON.stringify(database.explain(queryOf('FILTER v.at > @t'), { t: '2026-01-01' })),
    ).toContain('by_at');
    const unknown = failure('UNKNOWN_COLUMN', 'did you mean "email"?');
    for (const clause of ['FILTER v.emial != 1', 'LET w = v SORT w["emial"]'])
      await expect(keys(clause)).rejects.toMatchObject(unknown);
    await expect(
      database.query('UPSERT { emial: 1 } INSERT {} UPDATE {} IN visits').all(),
    ).rejects.toMatchObject(unknown);
    await expect(
      visits.createIndex({ type: 'persistent', fields: ['emial'] }),
    ).rejects.toMatchObject(unknown);
  }));
