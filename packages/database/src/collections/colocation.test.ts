import { restoreBackup, takeBackup } from '@themisdb/backup/testing';
import { tokenOf, tokenOfShardKey } from '@themisdb/sharding';
import { describe, expect, test } from 'vitest';
import { withDatabase } from '../testing/test-database.ts';

const failure = (code: string, message: string) => ({
  code,
  message: expect.stringContaining(message) as string,
});

describe.each([1, 4])('with %i shards', (shards) => {
  test('the setting excludes shard keys, and ends with the namespace', () =>
    withDatabase({ shards }, async ({ database }) => {
      const acme = database.inNamespace('acme');
      await acme.createCollection({ name: 'early', shardKey: 'tenant' });
      await expect(acme.colocate()).rejects.toMatchObject(failure('MOVE_REFUSED', 'shard key'));
      await acme.dropNamespace();
      await acme.colocate();
      await acme.createCollection({ name: 'people' });
      await acme.colocate();
      const keyed = { name: 'orders', shardKey: 'tenant' };
      await expect(acme.createCollection(keyed)).rejects.toMatchObject(
        failure('INVALID_FIELD', 'leave out shardKey'),
      );
      await acme.dropNamespace();
      expect((await acme.createCollection(keyed)).info().colocatedIn).toBeUndefined();
    }));

  test('data and placement survive a rewrite, a backup and a restart', () =>
    withDatabase({ shards }, async (source) => {
      const acme = source.database.inNamespace('acme');
      await acme.colocate();
      const people = await acme.createCollection({ name: 'people' });
      await acme.query('FOR n IN 1..50 INSERT { _key: CONCAT("p", n), n } INTO people').all();
      await people.createIndex({ type: 'persistent', fields: ['n'], unique: true });
      await people.alter({ name: 'folk' });
      const full = await takeBackup(source);
      await source.database.inNamespace('empty').colocate();
      await acme.createCollection({ name: 'cpu', model: 'timeseries' });
      await acme.tsPut({
        collection: 'cpu',
        series: [{ tags: { host: 'a' }, times: [1000], values: [7] }],
      });
      const copy = await restoreBackup(source.env, await takeBackup(source, full), { shards });
      for (const { database, open } of [source, copy]) {
        const each = database.inNamespace('acme');
        const folk = each.collection('folk');
        expect(open.store.catalog().isColocated('empty')).toBe(true);
        expect(each.collections().map(({ colocatedIn }) => colocatedIn)).toEqual(['acme', 'acme']);
        const uuid = (await folk.get('p7'))!._urn.slice(-36);
        expect(tokenOf(folk.info(), uuid) >> 32n).toBe(tokenOfShardKey('acme') >> 32n);
        const read = `RETURN [LENGTH(folk), SUM(FOR p IN folk RETURN p.n),
          (FOR p IN folk FILTER p.n == 7 RETURN p._key), (FOR p IN cpu RETURN p.value)]`;
        expect(await each.query(read).all()).toEqual([[50, 1275, ['p7'], [7]]]);
        await expect(folk.insert({ n: 7 })).rejects.toMatchObject({ code: 'UNIQUE_VIOLATION' });
      }
      await copy.open.close();
    }));
});

test('EXPLAIN shows the routing', () =>
  withDatabase({ shards: 4 }, async ({ database }) => {
    await database.colocate();
    await database.createCollection({ name: 'people' });
    const { planText } = database.explain(
      'FOR a IN people FOR b IN people FILTER a.n == b.m RETURN a',
    );
    expect(planText).toContain('routed by namespace');
    expect(planText).toContain('strategy: single shard');
  }));
