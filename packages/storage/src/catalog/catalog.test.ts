import { describe, expect, test } from 'vitest';
import type { MemoryEngine } from '@themisdb/kv';
import { makeSimEnv } from '@themisdb/testing';
import type { CollectionSpec } from '@themisdb/catalog';
import { allOf, doc, openTestStore, withStore, write } from '../testing/test-store.ts';
import { verify } from '../verify.ts';
import { CatalogView, type CatalogEntry } from './catalog.ts';
import { columnIndexes } from './definition.ts';

test('a changed catalog leaves the earlier one intact, and does not revisit dropped collections', () =>
  withStore(1, async ({ store }) => {
    const info = await store.createCollection('default', { name: 'a' });
    let visits = 0;
    const entry = (id: number, name: string, isDropped = false): CatalogEntry => ({
      get info() {
        visits++;
        return { ...info, id, name };
      },
      historyStart: 0n,
      isDropped,
    });
    const before = new CatalogView(
      1,
      Array.from({ length: 300 }, (_, id) => entry(id, 'm', id > 0)),
    );
    visits = 0;
    const after = before.with([entry(300, 'm'), entry(0, 'm', true), entry(900, 'b')]).asVersion(9);
    expect(after.collections('default').map(({ id }) => id)).toEqual([900, 300]);
    expect(visits).toBeLessThan(30);
    expect([before, after].map((each) => each.find('default', 'm')!.id)).toEqual([0, 300]);
    expect([before, after].map((each) => [...each.content.entries].length)).toEqual([300, 302]);
  }));

test('collections are found by namespace, name and id; ids are not used again', () =>
  withStore(1, async ({ store }) => {
    const a = await store.createCollection('default', { name: 'a' });
    const b = await store.createCollection('tenant', { name: 'a', model: 'graph', type: 'edge' });
    const catalog = store.catalog();
    expect(catalog.find('default', 'a')).toEqual(a);
    expect(catalog.find('tenant', 'a')).toEqual(b);
    expect(catalog.byId(b.id)).toEqual(b);
    expect(catalog.namespaces()).toEqual(['default', 'tenant']);
    expect(catalog.collections('tenant')).toEqual([b]);
    await expect(store.createCollection('default', { name: 'a' })).rejects.toMatchObject({
      code: 'COLLECTION_EXISTS',
    });
    await store.dropCollection(a);
    expect(store.catalog().find('default', 'a')).toBeUndefined();
    expect(catalog.find('default', 'a')).toEqual(a);
    const again = await store.createCollection('default', { name: 'a' });
    expect(again.id).toBeGreaterThan(b.id);
    await expect(store.dropCollection(a)).rejects.toMatchObject({ code: 'COLLECTION_NOT_FOUND' });
    await expect(store.truncateCollection(a)).rejects.toMatchObject({
      code: 'COLLECTION_NOT_FOUND',
    });
    const t = store.begin();
    await expect(t.writer(a).insert(doc({}))).rejects.toMatchObject({
      code: 'COLLECTION_NOT_FOUND',
    });
    t.rollback();
  }));

const columns = [{ name: 'a', type: 'int' }] as const;

test.each<[string, Partial<CollectionSpec>, string]>([
  ['a bad name', { name: '9' }, 'INVALID_NAME'],
  ['an unknown model', { model: 'blob' as 'graph' }, 'INVALID_FIELD'],
  ['an unknown type', { type: 'x' as 'edge' }, 'INVALID_FIELD'],
  ['columns without relational', { columns }, 'INVALID_FIELD'],
  ['a column twice', { model: 'relational', columns: [...columns, ...columns] }, 'INVALID_FIELD'],
])('%s is refused', (_, spec, code) =>
  withStore(2, async ({ store }) => {
    await expect(store.createCollection('default', { name: 'c', ...spec })).rejects.toMatchObject({
      code,
    });
    expect(store.catalog().collections('default')).toEqual([]);
    expect(store.stats().appliedIndex).toBe(0);
  }),
);

describe('relational declarations', () => {
  const spec: CollectionSpec = {
    name: 'orders',
    model: 'relational',
    columns: [
      { name: 'number', type: 'int', unique: true },
      { name: 'customer', type: 'string' },
    ],
    foreignKeys: [{ column: 'customer', references: { collection: 'orders' } }],
  };

  test('unique columns and foreign keys get their indexes, also later ones', () =>
    withStore(3, async ({ store }) => {
      const made = await store.createCollection('default', spec);
      const brief = (): unknown =>
        store
          .catalog()
          .byId(made.id)!
          .indexes.map(({ name, unique, state }) => [name, unique, state]);
      const first = [
        ['unique_number', true, 'ready'],
        ['foreign_customer', false, 'ready'],
      ];
      expect(brief()).toEqual(first);
      await write(store, (t) =>
        t.writer(made).insertMany([1, 2].map((number) => doc({ number, code: number }))),
      );
      const next: CollectionSpec = {
        ...spec,
        columns: [...spec.columns!, { name: 'code', type: 'int', unique: true }],
      };
      const transaction = store.begin({ isolation: 'read committed', lockSession: 'a' });
      const altered = await transaction.locks!.runStatement(
        () =>
          transaction.schema!.migrateCollection(made, {
            spec: next,
            indexes: columnIndexes(next),
            keptColumns: new Map(spec.columns!.map(({ name }) => [name, name])),
            changedColumns: new Set(),
            rewrites: false,
            prepare: undefined,
          }),
        {},
      );
      await transaction.commit();
      expect(altered.schemaVersion).toBeGreaterThan(made.schemaVersion);
      expect(brief()).toEqual([...first, ['unique_code', true, 'ready']]);
      expect((await verify(store)).faults).toEqual([]);
    }));
});

test('a change of one part of the declaration keeps the others', () =>
  withStore(4, async ({ store }) => {
    const schema = { rule: doc({ type: 'object' }), level: 'strict' } as const;
    const made = await store.createCollection('default', { name: 'c', schema });
    const foreignKeys = [{ column: 'x', references: { collection: 'c' } }];
    const next = await store.alterCollection(made, { foreignKeys });
    expect([next.schema, next.foreignKeys]).toEqual([schema, foreignKeys]);
  }));

test('truncation empties a collection for transactions that begin later', () =>
  withStore(5, async ({ store }) => {
    const made = await store.createCollection('default', { name: 'c' });
    await store.createIndex(made, { type: 'persistent', fields: ['n'] });
    let c = store.catalog().byId(made.id)!;
    await write(store, (t) => t.writer(c).insertMany([1, 2, 3].map((n) => doc({ n }))));
    const before = store.begin();
    c = await store.truncateCollection(c);
    expect([
      await before.reader(made).count(),
      (await allOf(before.reader(made).scan())).length,
    ]).toEqual([3, 3]);
    before.rollback();
    const after = store.begin();
    const { indexes } = after.catalog.byId(c.id)!;
    expect(await after.reader(c).count()).toBe(0);
    expect(await allOf(after.reader(c).scan())).toEqual([]);
    expect(await allOf(after.reader(c).scanIndex(indexes[0]!, { equal: [] }))).toEqual([]);
    after.rollback();
    expect(store.statistics.approximateCount(c)).toBe(0);
    await write(store, (t) => t.writer(c).insert(doc({ n: 4 })));
    expect((await verify(store)).faults).toEqual([]);
  }));

test('the catalog survives a crash whole', async () => {
  const env = makeSimEnv(6);
  const first = await env.run(async () => {
    const opened = await openTestStore(env);
    const { store } = opened;
    await store.createCollection('default', {
      name: 'r',
      model: 'relational',
      columns: [{ name: 'a', type: 'int', notNull: true, default: doc({ x: [1] }) }],
      schema: { rule: doc({ type: 'object' }), level: 'moderate', message: 'no' },
    });
    const e = await store.createCollection('tenant', { name: 'e', type: 'edge' });
    await store.createIndex(e, {
      type: 'persistent',
      fields: ['a.b', 'c[*].d'],
      sparse: true,
      storedValues: ['x'],
      deduplicate: false,
      name: 'mine',
    });
    const gone = await store.createCollection('default', { name: 'gone' });
    await store.dropCollection(gone);
    return opened;
  });
  const before = first.store.catalog();
  env.crash();
  await env.run(async () => {
    const engine = (first.engine as MemoryEngine).crash(env.prng);
    const { store } = await openTestStore(env, engine);
    const after = store.catalog();
    for (const namespace of ['default', 'tenant']) {
      const asText = (value: unknown): string => JSON.stringify(value);
      expect(asText(after.collections(namespace))).toBe(asText(before.collections(namespace)));
    }
    const next = await store.createCollection('default', { name: 'next' });
    expect(next.id).toBe(4);
  });
});

test('a rewrite whose copy has been removed by recovery fails with a conflict', () =>
  withStore(1, async ({ store }) => {
    const spec: CollectionSpec = {
      name: 'c',
      model: 'relational',
      columns: [{ name: 'n', type: 'int' }],
    };
    const made = await store.createCollection('default', spec);
    await write(store, (t) => t.writer(made).insert(doc({ n: 1 })));
    const transaction = store.begin({ isolation: 'read committed', lockSession: 'a' });
    const rewriting = transaction.locks!.runStatement(
      () =>
        transaction.schema!.migrateCollection(made, {
          spec,
          indexes: [],
          keptColumns: new Map([['n', 'n']]),
          changedColumns: new Set(),
          rewrites: true,
          async prepare(copy) {
            await store.recoverSchema([copy.id]);
            await write(store, (t) => t.writer(copy).insert(doc({ n: 1 })));
          },
        }),
      {},
    );
    await expect(rewriting).rejects.toMatchObject({
      code: 'WRITE_CONFLICT',
      message: expect.stringContaining('the change of "c" was interrupted') as unknown,
    });
    transaction.rollback();
  }));
