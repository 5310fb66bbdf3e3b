import { describe, expect, test } from 'vitest';
import type { Database } from '../embedded/types.ts';
import { testRootKeys, withDatabase } from '../testing/test-database.ts';

const shardKey = 'tenant';
const tenant = { name: 'tenant', type: 'string' } as const;

async function rows(
  database: Database,
  text: string,
  params?: Record<string, unknown>,
): Promise<unknown[]> {
  return await database.query(text, params).all();
}

const failure = (code: string, message: string) => ({
  code,
  message: expect.stringContaining(message) as string,
});

describe.each([1, 4])('with %i shards', (shards) => {
  const withOrders = (body: (database: Database) => Promise<void>): Promise<void> =>
    withDatabase({ shards, rootKeys: () => testRootKeys(1) }, async ({ database }) => {
      await database.createCollection({ name: 'orders', shardKey });
      await body(database);
    });

  test('a key begins with the value, and both the key and the URN find the entity', () =>
    withOrders(async (database) => {
      const insert = 'FOR tenant IN ["a:b", 7] INSERT { tenant } INTO orders RETURN NEW';
      const made = (await rows(database, insert)) as { _key: string; _id: string; _urn: string }[];
      expect(made.map(({ _key }) => _key.slice(0, -36))).toEqual(['a%3Ab:', '7:']);
      for (const order of made)
        expect(
          await rows(database, 'RETURN DOCUMENT(@ids)', { ids: [order._id, order._urn] }),
        ).toEqual([[order, order]]);
    }));

  test('a value that is missing, of another type, too long, not the prefix or changed is refused', () =>
    withOrders(async (database) => {
      const orders = database.collection('orders');
      for (const [document, message] of [
        [{}, 'it is missing'],
        [{ tenant: 1.5 }, 'given was 1.5'],
        [{ tenant: ['a'] }, 'given was ["a"]'],
        [{ tenant: 'x'.repeat(1e6) }, '(1000002 characters)'],
        [{ tenant: 'acme', _key: 'o1' }, 'use "acme:o1" instead of "o1"'],
      ] as const)
        await expect(orders.insert(document)).rejects.toMatchObject(
          failure('INVALID_SHARD_KEY', message),
        );
      await orders.insert({ _key: '7', tenant: 7 });
      for (const change of [
        'UPDATE "7" WITH { tenant: 8 }',
        'UPDATE "7" WITH { tenant: "7" }',
        'REPLACE "7" WITH {}',
      ])
        await expect(rows(database, `${change} IN orders`)).rejects.toMatchObject(
          failure('IMMUTABLE_ATTRIBUTE', 'cannot change from 7'),
        );
      expect(await rows(database, 'UPDATE "7" WITH { n: 1 } IN orders RETURN NEW.tenant')).toEqual([
        7,
      ]);
    }));

  test('a declaration that cannot work is refused', () =>
    withOrders(async (database) => {
      for (const [spec, message] of [
        [{ shardKey: '_key' }, 'top-level attribute'],
        [{ shardKey: 'a.b' }, 'top-level attribute'],
        [{ shardKey, disjoint: true }, 'type edge'],
        [{ shardKey: 'time', model: 'timeseries' }, 'is a tag'],
        [
          { shardKey, model: 'relational', columns: [{ name: 'tenant', type: 'float' }] },
          'must be a column',
        ],
        [{ shardKey, encryption: { fields: { '*': [] } } }, 'it is the shard key'],
      ] as const)
        await expect(database.createCollection({ name: 'other', ...spec })).rejects.toMatchObject(
          failure('INVALID_FIELD', message),
        );
      await expect(
        database.createCollection({ name: 'orders', shardKey: 'user' }, { ifNotExists: true }),
      ).rejects.toMatchObject(failure('COLLECTION_EXISTS', 'another shardKey'));
    }));

  test('a unique index is per tenant if it includes the shard key, and global otherwise', () =>
    withOrders(async (database) => {
      const orders = database.collection('orders');
      await orders.insert({ tenant: 'a', number: 1, code: 'x' });
      await orders.createIndex({ type: 'persistent', fields: ['number', 'tenant'], unique: true });
      await orders.createIndex({ type: 'persistent', fields: ['code'], unique: true });
      await orders.insert({ tenant: 'b', number: 1, code: 'y' });
      for (const twin of [
        { tenant: 'a', number: 1, code: 'z' },
        { tenant: 'c', number: 1, code: 'x' },
      ])
        await expect(orders.insert(twin)).rejects.toMatchObject({ code: 'UNIQUE_VIOLATION' });
      const lookup =
        'FOR t IN ["a", "b", null, 1.5] FOR o IN orders FILTER o.number == 1 AND o.tenant == t RETURN o.code';
      expect(await rows(database, lookup)).toEqual(['x', 'y']);
    }));

  test('a foreign key that includes the shard key stays within a tenant', () =>
    withOrders(async (database) => {
      await database
        .collection('orders')
        .createIndex({ type: 'persistent', fields: ['tenant', 'number'], unique: true });
      await database.createCollection({
        name: 'lines',
        model: 'relational',
        shardKey,
        columns: [tenant, { name: 'number', type: 'int' }, { name: 'order', type: 'string' }],
        foreignKeys: [
          {
            column: 'number',
            references: { collection: 'orders', column: 'number' },
            includesShardKey: true,
            onDelete: 'cascade',
          },
          { column: 'order', references: { collection: 'orders' }, includesShardKey: true },
        ],
      });
      await rows(
        database,
        'FOR tenant IN ["a", "b"] INSERT { _key: tenant, tenant, number: 1 } INTO orders INSERT { tenant, number: 1 } INTO lines',
      );
      for (const line of [
        { tenant: 'c', number: 1 },
        { tenant: 'a', order: 'b' },
      ])
        await expect(database.collection('lines').insert(line)).rejects.toMatchObject(
          failure('FOREIGN_KEY_VIOLATION', 'with the same tenant'),
        );
      await rows(database, 'REMOVE "a" IN orders');
      expect(await rows(database, 'FOR l IN lines RETURN l.tenant')).toEqual(['b']);
    }));

  test('an edge has the prefix of _from, and of _to if its collection is disjoint', () =>
    withOrders(async (database) => {
      await database.createCollection({ name: 'open', type: 'edge', shardKey });
      await database.createCollection({ name: 'closed', type: 'edge', shardKey, disjoint: true });
      const edge = { _key: 'a:e', tenant: 'a', _from: 'orders/a:1', _to: 'orders/b:1' };
      await database.collection('open').insert(edge);
      await expect(database.collection('closed').insert(edge)).rejects.toMatchObject(
        failure('INVALID_EDGE', 'the key in _to'),
      );
      await expect(
        rows(database, 'UPDATE "a:e" WITH { _from: "orders/b:1" } IN open'),
      ).rejects.toMatchObject(failure('INVALID_EDGE', 'the key in _from'));
    }));

  test('the shard key of time series is a tag', () =>
    withOrders(async (database) => {
      await database.createCollection({ name: 'load', model: 'timeseries', shardKey });
      const insert =
        'FOR host IN ["h", @long] INSERT { time: 1, value: 2, tenant: @tenant, host } INTO load';
      const long = 'h'.repeat(300);
      await rows(database, insert, { tenant: 'a', long });
      expect(await rows(database, 'FOR p IN load FILTER p.tenant == "a" RETURN p.value')).toEqual([
        2, 2,
      ]);
      await expect(rows(database, insert, { tenant: null, long })).rejects.toMatchObject({
        code: 'INVALID_SHARD_KEY',
      });
    }));
});
