import { makeMemoryEngine } from '@themisdb/kv';
import { makeSimEnv } from '@themisdb/testing';
import { describe, expect, test } from 'vitest';
import type { CollectionInfo } from '@themisdb/catalog';
import { type Store, type Transaction, runTransaction } from '@themisdb/storage';
import { openHeld, doc, idOf, withStore, write } from '@themisdb/storage/testing';

/** Reads the stock, waits briefly, decrements the stock and inserts an order. */
async function buy(
  { products, orders }: { readonly products: CollectionInfo; readonly orders: CollectionInfo },
  t: Transaction,
  think: () => Promise<void>,
): Promise<boolean> {
  const chair = (await t.reader(products).get(idOf(products, 'chair')))!.document();
  await think();
  const stock = chair['stock'] as number;
  if (stock === 0) return false;
  await t.writer(products).update(idOf(products, 'chair'), doc({ stock: stock - 1 }));
  await t.writer(orders).insert(doc({}));
  return true;
}

async function numberOf(store: Store, collection: CollectionInfo): Promise<number> {
  const t = store.begin({ readOnly: true });
  const count = await t.reader(collection).count();
  t.rollback();
  return count;
}

describe('with retry priority after a conflict', () => {
  test('sixty buyers of one product all get one while there is stock', () =>
    withStore(1, async ({ store, env }) => {
      const shop = {
        products: await store.createCollection('default', { name: 'products' }),
        orders: await store.createCollection('default', { name: 'orders' }),
      };
      await write(store, (t) => t.writer(shop.products).insert(doc({ _key: 'chair', stock: 50 })));
      let attempts = 0;
      const bought = await Promise.all(
        Array.from({ length: 60 }, async () => {
          const { result } = await runTransaction(store, {}, (t) => {
            attempts++;
            return buy(shop, t, () => env.timers.sleep(env.random.float() * 5));
          });
          return result;
        }),
      );
      expect(bought.filter(Boolean)).toHaveLength(50);
      expect(await numberOf(store, shop.orders)).toBe(50);
      // Most transactions conflict once, then wait for their priority lock.
      expect(attempts).toBeLessThan(60 * 3);
    }));

  test('an update of a whole collection completes despite continuous inserts', () =>
    withStore(2, async ({ store, env }) => {
      const orders = await store.createCollection('default', { name: 'orders' });
      await write(store, (t) =>
        t.writer(orders).insertMany(Array.from({ length: 500 }, (_, n) => doc({ _key: `o${n}` }))),
      );
      let isDone = false;
      let inserted = 0;
      const inserts = (async () => {
        while (!isDone) {
          await write(store, (t) => t.writer(orders).insert(doc({})));
          inserted++;
          await env.timers.sleep(2);
        }
      })();
      let attempts = 0;
      await runTransaction(store, {}, async (t) => {
        attempts++;
        for await (const batch of t.reader(orders).scan({ batchRows: 50 })) {
          for (const { uuid } of batch) await t.writer(orders).update(uuid, doc({ checked: true }));
          await env.timers.sleep(1);
        }
      });
      isDone = true;
      await inserts;
      expect(attempts).toBeGreaterThan(1);
      expect(attempts).toBeLessThan(5);
      expect(await numberOf(store, orders)).toBe(500 + inserted);
    }));

  test('a cycle of conflicting transactions does not deadlock', () =>
    withStore(3, async ({ store, env }) => {
      const c = await store.createCollection('default', { name: 'c' });
      const keys = ['a', 'b', 'c', 'd'];
      await write(store, (t) => t.writer(c).insertMany(keys.map((_key) => doc({ _key, n: 0 }))));
      const add = async (t: Transaction, key: string): Promise<void> => {
        const n = (await t.reader(c).get(idOf(c, key)))!.document()['n'] as number;
        await env.timers.sleep(env.random.float() * 3);
        await t.writer(c).update(idOf(c, key), doc({ n: n + 1 }));
      };
      await Promise.all(
        Array.from({ length: 80 }, (_, i) =>
          runTransaction(store, {}, async (t) => {
            await add(t, keys[i % 4]!);
            await add(t, keys[(i + 1 + (i % 3)) % 4]!);
          }),
        ),
      );
      const t = store.begin({ readOnly: true });
      const records = await t.reader(c).getMany(keys.map((key) => idOf(c, key)));
      t.rollback();
      expect(records.reduce((sum, r) => sum + (r!.document()['n'] as number), 0)).toBe(160);
    }));

  test('a transaction that waits for another one outside of it does not wait for ever', () =>
    withStore(5, async ({ store, env }) => {
      const c = await store.createCollection('default', { name: 'c' });
      await write(store, (t) => t.writer(c).insert(doc({ _key: 'a' })));
      const start = env.clock.monotonicMs();
      let attempts = 0;
      await runTransaction(store, {}, async (t) => {
        await t.writer(c).update(idOf(c, 'a'), doc({ by: 'inner' }));
        if (++attempts < 3)
          await write(store, (other) => other.writer(c).update(idOf(c, 'a'), doc({})));
      });
      expect(attempts).toBe(3);
      expect(env.clock.monotonicMs() - start).toBeLessThan(5000);
    }));

  test.each([
    [false, ['retry', 'price', 'order']],
    [true, ['price', 'retry', 'order']],
  ])('with locksOnlyWrittenRows %s, the order of commits is %j', (locksOnlyWrittenRows, expected) =>
    withStore(4, async ({ store, env }) => {
      const c = await store.createCollection('default', { name: 'c' });
      await write(store, (t) =>
        t.writer(c).insertMany([doc({ _key: 'price' }), doc({ _key: 'order' })]),
      );
      const order: string[] = [];
      const change = (key: string): Promise<unknown> =>
        write(store, (t) => t.writer(c).update(idOf(c, key), doc({ at: order.length })));
      const first = store.begin({ locksOnlyWrittenRows });
      await first.reader(c).get(idOf(c, 'price'));
      await first.writer(c).update(idOf(c, 'order'), doc({ by: 'first' }));
      await change('price');
      await expect(first.commit()).rejects.toMatchObject({ code: 'WRITE_CONFLICT' });
      const priorityLock = await store.acquirePriority(first);
      const others = ['price', 'order'].map((key) => change(key).then(() => order.push(key)));
      await env.timers.sleep(500);
      order.push('retry');
      priorityLock.end();
      await Promise.all(others);
      expect(order).toEqual(expected);
    }),
  );

  test.each([
    [false, 'waits'],
    [true, 'removed'],
  ])(
    'with locksOnlyWrittenRows %s, a retry that has queued for a row that it reads: the next removal %s',
    (locksOnlyWrittenRows, expected) =>
      withStore(4, async ({ store }) => {
        const c = await store.createCollection('default', { name: 'c' });
        await write(store, (t) => t.writer(c).insert(doc({ _key: 'price' })));
        const remove = (t: Transaction): Promise<string> =>
          Promise.resolve(
            t.locks!.runStatement(() => t.writer(c).remove(idOf(c, 'price')), { timeoutMs: 100 }),
          ).then(
            () => 'removed',
            () => 'waits',
          );
        const first = store.begin({ locksOnlyWrittenRows, attempt: 1 });
        await first.reader(c).get(idOf(c, 'price'));
        await first.writer(c).insert(doc({ _key: 'order' }));
        const earlier = store.begin({ lockSession: 'earlier' });
        await remove(earlier);
        await expect(first.commit()).rejects.toMatchObject({ code: 'WRITE_CONFLICT' });
        earlier.rollback();
        const priorityLock = await store.acquirePriority(first);
        const later = store.begin({ lockSession: 'later' });
        expect(await remove(later)).toBe(expected);
        later.rollback();
        priorityLock.end();
      }),
  );

  test('a waiting commit fails when its signal aborts', () =>
    withStore(4, async ({ store }) => {
      const c = await store.createCollection('default', { name: 'c' });
      await write(store, (t) => t.writer(c).insert(doc({ _key: 'a' })));
      const first = store.begin();
      await first.writer(c).update(idOf(c, 'a'), doc({ by: 'first' }));
      await write(store, (t) => t.writer(c).update(idOf(c, 'a'), doc({ by: 'other' })));
      await expect(first.commit()).rejects.toMatchObject({ code: 'WRITE_CONFLICT' });
      const priorityLock = await store.acquirePriority(first);

      const stop = new AbortController();
      const late = store.begin({ signal: () => stop.signal });
      await late.writer(c).update(idOf(c, 'a'), doc({ by: 'late' }));
      const commit = late.commit();
      stop.abort(new Error('the time is over'));
      await expect(commit).rejects.toThrow('the time is over');

      const again = store.begin({ priorityLock });
      await again.writer(c).update(idOf(c, 'a'), doc({ by: 'first' }));
      await again.commit();
      priorityLock.end();
      await write(store, (t) => t.writer(c).update(idOf(c, 'a'), doc({ by: 'last' })));
      expect(store.stats().transactionsOpen).toBe(0);
    }));
});

test('a retry waits until the commit that it conflicted with is visible', async () => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const { store, log } = await openHeld({ env, engine: makeMemoryEngine() });
    const notes = await store.createCollection('default', { name: 'notes' });
    log.isHeld = true;
    const altered = store.alterCollection(notes, { schema: undefined });
    await env.timers.sleep(1);
    let attempts = 0;
    const written = runTransaction(store, {}, (t) => {
      attempts++;
      return t.writer(t.catalog.byId(notes.id)!).insert(doc({}));
    });
    written.catch(() => undefined);
    await env.timers.sleep(500);
    await log.commitHeld();
    await Promise.all([altered, written]);
    expect(attempts).toBe(2);
  });
});
