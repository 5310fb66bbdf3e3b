import { sqlError } from '@themisdb/sql';
import { expect, test, vi } from 'vitest';
import { withAccounts } from '../../testing/accounts.ts';

test.each(['during', 'after'])(
  'CREATE INDEX CONCURRENTLY leaves no index if it is cancelled %s the build',
  (when) =>
    withAccounts({ shards: 2 }, async ({ a, env, store }) => {
      const indexes = (): unknown => store.catalog().find('default', 't')!.indexes;
      const cancel = (): void => a.session.cancel(sqlError('57014', 'cancelled'));
      const [before, createIndex] = [indexes(), store.createIndex.bind(store)];
      let isBuilt = false;
      vi.spyOn(store, 'createIndex').mockImplementationOnce(async (...given) => {
        if (when === 'during') cancel();
        const index = await createIndex(...given);
        isBuilt = true;
        cancel();
        return index;
      });
      const text = 'CREATE UNIQUE INDEX CONCURRENTLY i ON t (n, id)';
      expect(await a.query(text)).toBe('ERROR 57014');
      await env.timers.sleep(2000);
      expect([indexes(), isBuilt]).toEqual([before, when === 'after']);
      await a.must(text);
    }),
);

test('CREATE INDEX CONCURRENTLY can directly follow a build that has failed', () =>
  withAccounts({ shards: 2 }, async ({ a }) => {
    await a.must('CREATE TABLE d AS SELECT 1 AS v FROM generate_series(1, 3)');
    for (const how of ['', 'CONCURRENTLY'])
      expect(await a.query(`CREATE UNIQUE INDEX ${how} ON d (v)`)).toBe('ERROR 23505');
  }));
