import type { Awaitable } from '@themisdb/base';
import { expect, test } from 'vitest';
import { themisError } from '@themisdb/protocol';
import type { CollectionInfo } from '@themisdb/catalog';
import { type StoredRecord, verify, runTransaction } from '@themisdb/storage';
import { doc, idOf, plain, withStore, write, type OneShard } from '@themisdb/storage/testing';

async function withEntity(
  body: (place: { readonly store: OneShard; readonly c: CollectionInfo }) => Promise<void>,
): Promise<void> {
  await withStore(1, async ({ store }) => {
    const made = await store.createCollection('default', { name: 'c' });
    await store.createIndex(made, {
      type: 'persistent',
      fields: ['u'],
      unique: true,
      sparse: true,
    });
    const c = store.catalog().byId(made.id)!;
    await write(store, (t) => t.writer(c).insert(doc({ _key: 'a', u: 1, o: { x: 1 } })));
    await body({ store, c });
    expect((await verify(store)).faults).toEqual([]);
  });
}

test('put creates an entity, or replaces it, or patches it', () =>
  withEntity(async ({ store, c }) => {
    await write(store, async (t) => {
      const created = await t.writer(c).put(doc({ _key: 'b', n: 1 }));
      expect([created.before, created.key]).toEqual([undefined, 'b']);
      const again = await t.writer(c).put(doc({ _key: 'b', n: 2 }));
      expect(plain(again.before)).toEqual({ _key: 'b', n: 1 });
      const replaced = await t.writer(c).put(doc({ _key: 'a', o: { y: 2 } }));
      expect(plain(replaced.after)).toEqual({ _key: 'a', o: { y: 2 } });
      const patched = await t
        .writer(c)
        .put(doc({ _key: 'a', o: { z: 3 } }), { existing: 'update' });
      expect(plain(patched.after)).toEqual({ _key: 'a', o: { y: 2, z: 3 } });
      expect((await t.writer(c).put(doc({ n: 9 }))).before).toBeUndefined();
      await t.writer(c).remove(idOf(c, 'b'));
      expect(
        (await t.writer(c).put(doc({ _key: 'b' }), { existing: 'update' })).before,
      ).toBeUndefined();
      expect(await t.reader(c).count()).toBe(3);
    });
  }));

test('a version that is asked for must be there', () =>
  withEntity(async ({ store, c }) => {
    const t = store.begin();
    const { version } = (await t.reader(c).get(idOf(c, 'a')))!;
    const put = (_key: string, ifVersion: bigint): Awaitable<unknown> =>
      t.writer(c).put(doc({ _key, n: 1 }), { ifVersion });
    await expect(put('new', version)).rejects.toMatchObject({ code: 'ENTITY_NOT_FOUND' });
    await expect(put('a', version - 1n)).rejects.toMatchObject({ code: 'PRECONDITION_FAILED' });
    await put('a', version);
    t.rollback();
  }));

test('a precondition sees the current version, and runs before other checks', () =>
  withEntity(async ({ store, c }) => {
    const refusal = themisError('PRECONDITION_FAILED', { message: 'not like this' });
    const seen: unknown[] = [];
    const check = (current: StoredRecord | undefined): void => {
      seen.push(current?.read({ steps: ['u'] }));
      throw refusal;
    };
    const t = store.begin();
    const a = idOf(c, 'a');
    await expect(t.writer(c).put(doc({ _key: 'a' }), { check })).rejects.toBe(refusal);
    await expect(t.writer(c).put(doc({ _key: 'b' }), { check })).rejects.toBe(refusal);
    await expect(t.writer(c).insert(doc({ _key: 'a' }), { check })).rejects.toBe(refusal);
    await expect(t.writer(c).insert(doc({}), { check })).rejects.toBe(refusal);
    await expect(t.writer(c).replace(a, doc({}), { check })).rejects.toBe(refusal);
    await expect(t.writer(c).update(idOf(c, 'b'), doc({}), { check })).rejects.toBe(refusal);
    await expect(t.writer(c).remove(a, { check, ifVersion: 1n })).rejects.toBe(refusal);
    expect(seen).toEqual([1, undefined, 1, undefined, 1, undefined, 1]);
    expect(t.writes).toBe(0);
    t.rollback();
  }));

test('when two transactions create the same entity, the retry of the second updates it', () =>
  withEntity(async ({ store, c }) => {
    const results = await Promise.all(
      [1, 2].map((n) =>
        runTransaction(store, { isolation: 'snapshot' }, (t) =>
          t.writer(c).put(doc({ _key: 'new', [`n${n}`]: n }), { existing: 'update' }),
        ),
      ),
    );
    expect(results.filter(({ result }) => result.before === undefined).length).toBe(1);
    const t = store.begin();
    expect(plain(await t.reader(c).get(idOf(c, 'new')))).toMatchObject({ n1: 1, n2: 2 });
    t.rollback();
  }));

test('a put that violates a unique index leaves the transaction as it was', () =>
  withEntity(async ({ store, c }) => {
    await write(store, async (t) => {
      await t.writer(c).put(doc({ _key: 'b', u: 2 }));
      const taken = t.writer(c).put(doc({ _key: 'b', u: 1 }));
      await expect(taken).rejects.toMatchObject({ code: 'UNIQUE_VIOLATION' });
      expect(plain(await t.reader(c).get(idOf(c, 'b')))).toEqual({ _key: 'b', u: 2 });
    });
  }));
