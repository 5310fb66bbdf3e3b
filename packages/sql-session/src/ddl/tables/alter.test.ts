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

test('an index build whose index has been removed by recovery fails with a conflict', () =>
  withAccounts({ shards: 2 }, async ({ a, env, store }) => {
    const altering = a.query('ALTER TABLE t ADD UNIQUE (n, id)');
    while (store.catalog().migrating.length === 0) await env.timers.sleep(0.1);
    await store.recoverSchema(store.catalog().migrating.map(({ id }) => id));
    expect(await altering).toBe('ERROR 40001');
    await a.must('ALTER TABLE t ADD UNIQUE (n, id)');
  }));

test('a generated column gets no type in which its stored values differ from its expression', () =>
  withAccounts({ shards: 2 }, async ({ a }) => {
    await a.must('CREATE TABLE d (n numeric, g int GENERATED ALWAYS AS (n / 2) STORED)');
    await a.must('INSERT INTO d VALUES (3)');
    expect(await a.query('ALTER TABLE d ALTER g TYPE numeric(5, 2)')).toBe('ERROR 0A000');
    expect(await a.query('SELECT g FROM d')).toBe('2');
  }));

test('a partition keeps to the foreign keys and triggers of its parent', () =>
  withAccounts({ shards: 2 }, async ({ a }) => {
    await a.must(`CREATE TABLE r (id int PRIMARY KEY);
      CREATE TABLE p (k int CONSTRAINT fk REFERENCES r, v int) PARTITION BY LIST (k);
      CREATE TABLE c PARTITION OF p (v REFERENCES r) DEFAULT;
      CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
      CREATE TRIGGER g BEFORE INSERT ON p FOR EACH ROW EXECUTE FUNCTION f()`);
    expect(await a.query('ALTER TRIGGER g ON c RENAME TO h')).toBe('ERROR 0A000');
    expect(await a.query('ALTER TABLE c ALTER CONSTRAINT fk DEFERRABLE')).toBe('ERROR 42P16');
    await a.must('ALTER TABLE p DISABLE TRIGGER ALL');
    expect(await a.query('INSERT INTO p VALUES (NULL, 1)')).toBe('ERROR 23503');
    await a.must('ALTER TABLE p ENABLE TRIGGER ALL; ALTER TABLE c DISABLE TRIGGER ALL');
    expect(await a.query('ALTER TABLE p ADD w int REFERENCES r')).toBe('ERROR 55000');
    await a.must('ALTER TABLE p ENABLE TRIGGER ALL');
    expect(a.notices).toEqual([
      expect.stringContaining('"c" stay enabled'),
      expect.stringContaining('"c" are enabled again'),
    ]);
  }));
