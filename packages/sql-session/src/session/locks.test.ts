// The behaviour of locks and of transactional DDL that PostgreSQL cannot be asked about, or not repeatably.
// `interleavings.system.test.ts` has the rest.
import { describe, expect, test } from 'vitest';
import { Prng } from '@themisdb/base';
import { sqlError } from '@themisdb/sql';
import type { Change } from '@themisdb/storage';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { bump, withAccounts, type Fixture } from '../testing/accounts.ts';
import { TestConnection } from '../testing/sql-connection.ts';

const ids = Array.from({ length: 20 }, (_, i) => i + 1);

test('a deadlock over three shards aborts the youngest transaction, and the others commit', () =>
  withAccounts({ shards: 3 }, async ({ a, b, c, env, shardOf }) => {
    const rows = [1, 2, 3].map((shard) => ids.find((id) => shardOf(id) === shard)!);
    const all = [a, b, c];
    for (const [i, each] of all.entries()) {
      await each.must(`BEGIN; ${bump(rows[i]!)}`);
      await env.timers.sleep(5);
    }
    const outcomes = all.map((each, i) => each.query(`${bump(rows[(i + 1) % 3]!)}; COMMIT`));
    expect(await Promise.all(outcomes)).toEqual(['COMMIT', 'COMMIT', 'ERROR 40P01']);
    expect(await a.must('SELECT sum(n) FROM t')).toBe('4');
  }));

test.each([
  ['an advisory lock', 'SELECT pg_advisory_lock(1)', 'SELECT pg_advisory_lock(1)'],
  ['a schema change', 'BEGIN; ALTER TABLE u ADD CHECK (id > 0)', 'INSERT INTO u VALUES (1)'],
])('a deadlock between a row lock and %s is detected', (_, held, wanted) =>
  withAccounts({ shards: 3 }, async ({ a, b }) => {
    await a.must('CREATE TABLE u (id int)');
    await a.must(held);
    await b.must(`BEGIN; ${bump(1)}`);
    const outcomes = await Promise.all([
      a
        .query(`${bump(1)}; ROLLBACK; SELECT pg_advisory_unlock_all()`)
        .finally(() => a.session.close()),
      b.query(`${wanted}; ROLLBACK`),
    ]);
    expect(outcomes.filter((each) => each.startsWith('ERROR'))).toEqual(['ERROR 40P01']);
  }),
);

describe('a trigger that uses an older cursor', () => {
  const withTrigger = (use: string): string => `
    CREATE TABLE seen (x int);
    CREATE FUNCTION use() RETURNS trigger LANGUAGE plpgsql AS $$
      DECLARE c refcursor := 'c'; x int;
      BEGIN ${use}; INSERT INTO seen VALUES (x); RETURN NULL; END $$;
    CREATE TRIGGER use BEFORE UPDATE ON t EXECUTE FUNCTION use()`;
  const declare = 'DECLARE c CURSOR WITH HOLD FOR SELECT generate_series(1, 5)';

  test.each([1, 3])('gets each of its rows once, on %i shards', (shards) =>
    withAccounts({ shards }, async ({ a }) => {
      await a.must(withTrigger('FETCH c INTO x'));
      await a.must(declare);
      for (const text of [bump(1), 'UPDATE t SET n = 7', `BEGIN; ${bump(1)}; COMMIT`])
        await a.must(text);
      expect(await a.must('SELECT sum(x) FROM seen')).toBe('6');
    }),
  );

  test.each(['FETCH c INTO x', 'CLOSE c'])('keeps its statement from being repeated: %s', (use) =>
    withAccounts({ shards: 1 }, async ({ a, b, env }) => {
      await a.must(withTrigger(use));
      await a.must(`BEGIN; SET LOCAL session_replication_role = replica; ${bump(1)}`);
      await b.must(declare);
      const outcome = b.query('UPDATE t SET n = n + 1');
      await env.timers.sleep(100);
      await a.must('COMMIT');
      expect(await outcome).toBe('ERROR 40001');
      expect(await a.must('SELECT count(*) FROM seen')).toBe('0');
    }),
  );
});

test('a long queue of waiters is no deadlock, and a wait ends with lock_timeout or a cancellation', () =>
  withAccounts({ shards: 2 }, async ({ a, b, c, env }) => {
    await a.must(`BEGIN; ${bump(1)}`);
    expect(await b.query(`SET lock_timeout = '2s'; BEGIN; ${bump(1)}`)).toBe('ERROR 55P03');
    await b.must('ROLLBACK');
    for (const text of [bump(1), `BEGIN; ${bump(1)}`, 'DROP TABLE t']) {
      const cancelled = b.query(text);
      await env.timers.sleep(5000);
      b.session.cancel(sqlError('57014', 'cancelled'));
      expect(await cancelled).toBe('ERROR 57014');
      await b.must('ROLLBACK');
    }
    const waiting = [b, c].map((each) => each.query(`BEGIN; ${bump(1)}; COMMIT`));
    await env.timers.sleep(30_000);
    await a.must('COMMIT');
    expect(await Promise.all(waiting)).toEqual(['COMMIT', 'COMMIT']);
    expect(await a.must('SELECT n FROM t WHERE id = 1')).toBe('3');
  }));

test.each(['BEGIN; ', ''])(
  '%san upsert that skips more rows than it could write locks their table instead',
  (begin) =>
    withAccounts({ shards: 3, limits: { transactionWritesMax: 25 } }, async ({ a, b, env }) => {
      await a.must(`BEGIN; ${bump(3)}`);
      const upsert = b.must(`${begin}INSERT INTO t SELECT generate_series(1, 20)
        ON CONFLICT (id) DO UPDATE SET n = 7 WHERE t.n > 0 RETURNING id`);
      await env.timers.sleep(1000);
      await a.must('COMMIT');
      expect(await upsert).toBe('3');
      expect(await a.query(`SET lock_timeout = 100; INSERT INTO t VALUES (21)`)).toBe(
        begin === '' ? 'INSERT 0 1' : 'ERROR 55P03',
      );
    }),
);

test('a transaction whose locked row has moved fails with 40001, and others are not affected', () =>
  withAccounts({ shards: 2 }, async ({ a, b, c, store, shardOf }) => {
    const [moving, staying] = [1, 2].map((shard) => ids.find((id) => shardOf(id) === shard)!);
    await a.must(`BEGIN; ${bump(moving!)}`);
    await b.must(`BEGIN; ${bump(staying!)}`);
    const range = store.shardMap.rangesOf(1)[0]!;
    for await (const _ of store.moves.moveRange({ range, from: 1, to: 2 }));
    await c.must(bump(moving!));
    expect([await a.query('COMMIT'), await b.query('COMMIT')]).toEqual(['ERROR 40001', 'COMMIT']);
    expect(await c.must('SELECT sum(n) FROM t')).toBe('2');
  }));

test.each([
  'INSERT INTO p VALUES (1)',
  'INSERT INTO p VALUES (1) ON CONFLICT DO NOTHING',
  'INSERT INTO p VALUES (3, 1)',
  'UPDATE p SET code = 1 WHERE id = 2',
  'DELETE FROM p WHERE id = 2',
])(
  'at REPEATABLE READ, a row that has been deleted since the snapshot fails %s with 40001',
  (text) =>
    withAccounts({ shards: 2 }, async ({ a, b }) => {
      await a.must(`CREATE TABLE p (id int PRIMARY KEY, code int UNIQUE); CREATE TABLE c (p int REFERENCES p);
      INSERT INTO p VALUES (1, 1), (2, 2); INSERT INTO c VALUES (2)`);
      await a.must('BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE p');
      await b.must('DELETE FROM c; DELETE FROM p WHERE id = 1');
      expect(await a.query(text)).toBe('ERROR 40001');
    }),
);

test('a move lets short transactions finish first', () =>
  withAccounts({ shards: 2 }, async ({ a, b, c, store, env }) => {
    let [isDone, count] = [false, 0];
    const streams = [a, b, c].map(async (each) => {
      for (; !isDone; count++) {
        await each.must('BEGIN; UPDATE t SET n = n + 1');
        await env.timers.sleep(20);
        await each.must('COMMIT');
      }
    });
    await env.timers.sleep(30);
    for await (const _ of store.moves.moveRange({
      range: store.shardMap.rangesOf(1)[0]!,
      from: 1,
      to: 2,
    }));
    isDone = true;
    await Promise.all(streams);
    expect(await a.must('SELECT DISTINCT n FROM t')).toBe(String(count));
  }));

test('an uncommitted column protects its enum type', () =>
  withAccounts({ shards: 2 }, async ({ a, b, env }) => {
    await a.must("CREATE TYPE mood AS ENUM ('ok')");
    await a.must('BEGIN; CREATE TABLE u (m mood)');
    const dropping = b.query('DROP TYPE mood');
    await env.timers.sleep(1000);
    await a.must('COMMIT');
    expect(await dropping).toBe('ERROR 2BP01');
  }));

describe.each(byEffort([3], [1, 3]))('on %i shards', (shards) => {
  test(
    'AQL and HTTP writers wait for locks, and do not starve beside a stream of transactions',
    longTest,
    () =>
      withAccounts({ shards }, async ({ a, b, c, database, env }) => {
        let [isDone, count] = [false, 0];
        const streams = [a, b, c].map(async (each) => {
          for (; !isDone; count++) {
            await each.must(`BEGIN; ${bump(1)}; ${bump(2)}`);
            await env.timers.sleep(20);
            await each.must('COMMIT');
          }
        });
        for (let i = 0; i < 10; i++)
          await database.query('FOR r IN t UPDATE r WITH { n: r.n + 1 } IN t').all();
        isDone = true;
        await Promise.all(streams);
        expect(await a.must('SELECT n FROM t WHERE id <= 3')).toBe(
          [count + 10, count + 10, 10].map(String).sort().join(', '),
        );
      }),
  );

  test('an online index build lets open transactions finish', () =>
    withAccounts({ shards }, async ({ a, b, env }) => {
      await a.must(`BEGIN; ${bump(1)}`);
      const building = b.must('CREATE INDEX CONCURRENTLY ON t (n)');
      await env.timers.sleep(500);
      await a.must(`${bump(2)}; COMMIT`);
      await building;
      expect(await a.must('SELECT id FROM t WHERE n = 1')).toBe('1, 2');
    }));

  test(
    'random transactions keep sums and foreign keys, and fail only by deadlock or constraint',
    longTest,
    () =>
      withAccounts({ shards }, async ({ a, open, env }) => {
        await a.must(`CREATE TABLE p (id int PRIMARY KEY, u int UNIQUE, n int);
        CREATE TABLE k (id int PRIMARY KEY, p int REFERENCES p ON DELETE CASCADE, u int UNIQUE REFERENCES p (u))`);
        const outcomes = new Set<string>();
        const run = async (seed: number): Promise<void> => {
          const [prng, own] = [new Prng(seed), new TestConnection(open)];
          const n = (): number => prng.between(1, 4);
          const statements = [
            () =>
              `UPDATE t SET n = n + 1 WHERE id = ${n()}; UPDATE t SET n = n - 1 WHERE id = ${n()}`,
            () => `INSERT INTO p VALUES (${n()}, ${n()}, 0) ON CONFLICT DO NOTHING`,
            () => `UPDATE p SET ${prng.pick(['n = n + 1', `u = ${n()}`])} WHERE id = ${n()}`,
            () => `DELETE FROM ${prng.pick(['p', 'k'])} WHERE id = ${n()}`,
            () => `INSERT INTO k VALUES (${n()}, ${n()}, ${prng.pick([n(), 'NULL'])})`,
          ];
          for (let i = 0; i < byEffort(25, 60); i++) {
            const level = prng.pick([
              '',
              '',
              '',
              'ISOLATION LEVEL REPEATABLE READ',
              'ISOLATION LEVEL SERIALIZABLE',
            ]);
            const texts = prng.chance(0.3)
              ? [prng.pick(statements)()]
              : [`BEGIN ${level}`, prng.pick(statements)(), prng.pick(statements)(), 'COMMIT'];
            for (const text of texts) {
              await env.timers.sleep(prng.between(0, 3));
              const outcome = await own.query(text);
              if (level === '' && outcome.startsWith('ERROR')) outcomes.add(outcome);
            }
            const orphans =
              'SELECT count(*) FROM k WHERE p NOT IN (SELECT id FROM p) OR u NOT IN (SELECT u FROM p)';
            expect(await own.must(`SELECT (${orphans}), sum(n) FROM t`)).toBe('0|0');
          }
          own.session.close();
        };
        await Promise.all([1, 2, 3, 4, 5, 6, 7, 8, 9].map(run));
        // Whether two transactions deadlock depends on the timing of their messages.
        outcomes.delete('ERROR 40P01');
        expect([...outcomes].sort()).toEqual(['ERROR 23503', 'ERROR 23505', 'ERROR 25P02']);
      }),
  );

  const lines = (from: number, to: number): string[] =>
    Array.from({ length: to - from + 1 }, (_, i) => `${from + i}\t${from + i}\n`);
  const changesOf = async (fixture: Fixture, after: string): Promise<readonly Change[]> => {
    const { changes, hasMore, next } = await fixture.store.readChanges({ after, limit: 100 });
    return hasMore ? [...changes, ...(await changesOf(fixture, next))] : changes;
  };

  test(
    'COPY loads more rows than a transaction can hold, and a bad last row leaves nothing',
    longTest,
    () =>
      withAccounts({ shards, limits: { transactionWritesMax: 2500 } }, async (fixture) => {
        const { a, b, env, store } = fixture;
        await a.must('CREATE UNIQUE INDEX ON t (n) WHERE n > 0');
        const start = await store.changesEnd();
        for (const [last, sqlstate] of [
          ['x\t0\n', '22P02'],
          ['0\t21\n', '23505'],
        ])
          expect(await a.query('COPY t FROM STDIN', [...lines(21, 3100), last!])).toBe(
            `ERROR ${sqlstate}`,
          );
        await b.must(`BEGIN; ${bump(1)}; ROLLBACK`);
        await env.timers.sleep(2000);
        expect([store.catalog().migrating, await changesOf(fixture, start)]).toEqual([[], []]);
        await a.must(
          `BEGIN; DELETE FROM t WHERE id = 1; COPY t FROM STDIN; DELETE FROM t WHERE n = 21`,
          lines(21, 3100),
        );
        expect(await b.must('SELECT count(*) FROM t')).toBe('20');
        await a.must('COMMIT');
        expect(
          await b.must('SELECT count(*), sum(id), (SELECT count(*) FROM t WHERE id < 30) FROM t'),
        ).toBe(`3098|${1550 * 3101 - 22}|27`);
        expect(await b.query('INSERT INTO t VALUES (0, 3000)')).toBe('ERROR 23505');
        const { changes } = await store.readChanges({ after: start, limit: 10_000 });
        const countOf = (operation: string): number =>
          changes.filter((change) => change.operation === operation).length;
        expect([countOf('insert'), countOf('rewrite')]).toEqual([3079, 0]);
      }),
  );

  // The lower limit makes the load leave the write buffer.
  const max = shards === 1 ? 2500 : 100_000;
  test('rows of a COPY can refer to later ones', longTest, () =>
    withAccounts({ shards, limits: { transactionWritesMax: max } }, async ({ a }) => {
      await a.must('CREATE TABLE tree (id int PRIMARY KEY, parent int REFERENCES tree)');
      const rows = Array.from({ length: 1001 }, (_, i) => `${i}\t${i === 0 ? 1000 : '\\N'}\n`);
      expect(await a.query('COPY tree FROM STDIN', rows.slice(0, -1))).toBe('ERROR 23503');
      await a.must('COPY tree FROM STDIN', rows);
      expect(await a.must('SELECT count(*), max(parent) FROM tree')).toBe('1001|1000');
    }),
  );

  test('pg_locks shows the locks and waits of all connections', () =>
    withAccounts({ shards }, async ({ a, b, env }) => {
      const locks = `SELECT string_agg(concat_ws(' ', relation::regclass, classid, objid, mode, granted), ', ' ORDER BY granted, locktype) FROM pg_locks`;
      await b.must(`BEGIN; ${bump(2)}`);
      await a.must(`BEGIN; ${bump(1)}; SELECT pg_advisory_xact_lock(4294967298)`);
      const waiting = b.must(`${bump(1)}; COMMIT`);
      await env.timers.sleep(1000);
      expect(await a.must(locks)).toBe(
        'ShareLock f, 1 2 ExclusiveLock t, t RowExclusiveLock t, t RowExclusiveLock t',
      );
      await a.must('COMMIT');
      await waiting;
      expect(await a.must('SELECT count(*) FROM pg_locks')).toBe('0');
    }));

  test('the change feed reports a migration as one transaction, and a rollback leaves no staged data', () =>
    withAccounts({ shards }, async (fixture) => {
      const { a, env, store } = fixture;
      const start = await store.changesEnd();
      await a.must('BEGIN; CREATE INDEX ON t (n); ALTER TABLE t ADD m int DEFAULT random()');
      await env.timers.sleep(20_000);
      expect(
        store
          .catalog()
          .migrating.map(({ state }) => state)
          .sort(),
      ).toEqual(['hidden', 'locked']);
      await a.must('ROLLBACK');
      await env.timers.sleep(2000);
      expect(
        store
          .catalog()
          .all()
          .map(({ name, state, indexes }) => [name, state, indexes.length]),
      ).toEqual([['t', undefined, 1]]);
      await a.must(
        'CREATE TABLE u (id int); INSERT INTO u VALUES (1); TRUNCATE t; INSERT INTO t VALUES (1, 1)',
      );
      const changes = await changesOf(fixture, start);
      expect(new Set(changes.map(({ timestamp }) => timestamp)).size).toBe(1);
      const ofT = changes.filter(({ collection }) => collection === 't');
      expect([changes.length, ...ofT.map(({ operation }) => operation)]).toEqual([
        3,
        'truncate',
        'insert',
      ]);
    }));
});
