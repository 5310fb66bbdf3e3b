import { describe, expect, test } from 'vitest';
import {
  LiveQueries,
  LiveStream,
  makeDatabase,
  querySource,
  unrestricted,
  type Database,
} from '@themisdb/database';
import { withDatabase, type TestDatabase } from '@themisdb/database/testing';
import { looksLikeSql } from '@themisdb/protocol';
import { byEffort } from '@themisdb/testing/effort';
import { SqlEngine } from './engine.ts';
import { embeddedSql } from './json-statement.ts';

interface Given extends TestDatabase {
  readonly db: Database;
  readonly live: LiveQueries;
  readonly stream: LiveStream;
  readonly subscribe: (id: string, query: string, params?: object) => void;
  /** Returns the number of runs that a statement causes. */
  readonly runsAfter: (statement: string) => Promise<number>;
}

function withLive(shards: number, body: (given: Given) => Promise<void>): Promise<void> {
  return withDatabase({ shards }, async (given) => {
    const { open, env } = given;
    const live = new LiveQueries(open);
    const runSql = embeddedSql(new SqlEngine(open));
    const db = makeDatabase(open, 'default', runSql, live);
    const stream = new LiveStream(live, { namespace: 'default', principal: unrestricted });
    await db.sql('CREATE TABLE t (id int PRIMARY KEY, n int, body text)');
    await body({
      ...given,
      db,
      live,
      stream,
      subscribe: (id, query, params) =>
        stream.subscribe(id, () => querySource({ query, params }, runSql.run)),
      async runsAfter(statement) {
        await env.timers.sleep(5000);
        const { runs } = live.stats;
        await rowsOf(db, statement);
        await env.timers.sleep(30_000);
        return live.stats.runs - runs;
      },
    });
  });
}

async function rowsOf(db: Database, query: string): Promise<readonly unknown[]> {
  return looksLikeSql(query) ? (await db.sql(query)).rows : await db.query(query).all();
}

await (await import('@themisdb/sql')).loadSqlParser();

describe.each(byEffort([3], [1, 3]))('on %i shards', (shards) => {
  test('after any write, each kind of query has the result of an ordinary run', () =>
    withLive(shards, async ({ db, env }) => {
      const { prng } = env;
      for (const text of [
        'CREATE INDEX ON t (n)',
        "CREATE VIEW v AS SELECT id, concat(n, '!') AS said FROM t",
      ])
        await db.sql(text);
      const docs = await db.createCollection({ name: 'docs' });
      await docs.createIndex({ type: 'text', fields: ['body'] });
      await docs.createIndex({ type: 'persistent', fields: ['n'], global: true });
      await docs.createIndex({
        type: 'vector',
        fields: ['v'],
        params: { dimension: 2, metric: 'l2' },
      });
      await db.createCollection({ name: 'links', type: 'edge' });
      await db.createCollection({ name: 'points', model: 'timeseries' });
      const queries = [
        'SELECT * FROM t WHERE id = 2',
        'SELECT id FROM t WHERE n = 1 ORDER BY id',
        'SELECT n FROM t ORDER BY n DESC LIMIT 2',
        'SELECT count(*) FROM t',
        'SELECT a.id, b.n FROM t a JOIN t b ON b.id = a.n ORDER BY 1',
        'SELECT n, sum(id) FROM t GROUP BY n ORDER BY n',
        'FOR r IN v SORT r.id RETURN r',
        'RETURN DOCUMENT("docs", TO_STRING(DOCUMENT("docs/1").n)).n',
        'FOR d IN docs FILTER d.n == 2 SORT d._key RETURN d._key',
        'FOR d IN docs SEARCH FULLTEXT(d.body, "w1") SORT d._key RETURN d._key',
        'FOR d IN docs SORT APPROX_NEAR_L2(d.v, [0, 0]) LIMIT 1 RETURN d.v',
        'FOR x IN 1..2 OUTBOUND "docs/1" links SORT x.n RETURN x.n',
        'FOR p IN points COLLECT AGGREGATE total = SUM(p.value) RETURN total',
      ];
      const latest = new Map<string, unknown>();
      const stop = new AbortController();
      const following = queries.map(async (query) => {
        for await (const rows of db.live(query, undefined, {
          signal: AbortSignal.any([stop.signal]),
        }))
          latest.set(query, rows);
      });
      for (let step = 0; step < byEffort(3, 80, 1000); step++) {
        for (let writes = 0; writes < 3; writes++) {
          const [id, n] = [prng.between(0, 4), prng.between(0, 4)];
          await prng.pick<() => Promise<unknown>>([
            () =>
              db.sql(`INSERT INTO t VALUES (${id}, ${n}) ON CONFLICT (id) DO UPDATE SET n = ${n}`),
            () =>
              db.sql(
                `INSERT INTO t SELECT g, ${n} FROM generate_series(0, ${id}) g ON CONFLICT DO NOTHING`,
              ),
            () => db.sql(prng.chance(0.2) ? 'TRUNCATE t' : `DELETE FROM t WHERE id = ${id}`),
            () => docs.put(String(id), { n, body: `w${n}`, v: [n, 1] }),
            () => docs.insertMany([id, id + 1].map((key) => ({ _key: String(key), n, v: [n, 2] }))),
            () => db.collection('links').put(String(id), { _from: `docs/${id}`, _to: `docs/${n}` }),
            () =>
              db.tsPut({
                collection: 'points',
                points: [{ tags: { id: String(id) }, time: step, value: n }],
              }),
          ])();
        }
        await Promise.race([env.timers.sleep(1000), ...following]);
        for (const query of queries)
          expect(latest.get(query), query).toEqual(await rowsOf(db, query));
      }
      stop.abort();
      await Promise.all(following);
    }));

  test('a write reruns only the query of its room, which involves one shard', () =>
    withLive(shards, async ({ db, stores, stream, subscribe, runsAfter }) => {
      const rooms = byEffort(200, shards === 1 ? 200 : 10_000, 10_000);
      const messages = await db.createCollection({ name: 'messages', shardKey: 'room' });
      await messages.createIndex({ type: 'persistent', fields: ['room', 'at'] });
      const registered = (): number =>
        [...stores.values()].reduce((sum, { participant }) => sum + participant.watches.size, 0);
      for (let i = 0; i < rooms; i++)
        subscribe(
          `s${i}`,
          'FOR m IN messages FILTER m.room == @room SORT m.at DESC LIMIT 50 RETURN m',
          { room: `r${i}` },
        );
      expect(await runsAfter('INSERT { room: "r7", at: 1 } INTO messages')).toBe(1);
      expect(await runsAfter('INSERT { room: "none", at: 1 } INTO messages')).toBe(0);
      expect(await runsAfter('INSERT INTO t VALUES (1)')).toBe(0);
      expect(registered()).toBe(rooms);
      stream.close();
      await runsAfter('RETURN 1');
      expect(registered()).toBe(0);
      for (const { context } of stores.values()) expect(context.pipeline.observer).toBeUndefined();
    }));

  test('a write between the snapshot and the registration is not missed', () =>
    withLive(shards, async ({ db, stream, env }) => {
      const source = querySource({ query: 'FOR r IN t RETURN r.id' }, undefined as never);
      stream.subscribe('a', () => ({
        key: '',
        describe: () => '',
        async run(...given) {
          const rows = await source.run(...given);
          if (rows.length === 0) await db.sql('INSERT INTO t VALUES (7)');
          await env.timers.sleep(10);
          return rows;
        },
      }));
      await env.timers.sleep(1000);
      expect(stream.take()).toMatchObject({ result: { lines: '7' } });
    }));

  test.each([
    { n: 1, runs: 2, lines: '7' },
    { n: 2, runs: 1, lines: '' },
  ])('such a write causes a run only if it passes the filter: n = $n', ({ n, runs, lines }) =>
    withLive(shards, async ({ db, stream, env, live }) => {
      const query = 'FOR r IN t FILTER r.n == 1 RETURN r.id';
      const source = querySource({ query }, undefined as never);
      stream.subscribe('a', () => ({
        ...source,
        async run(...given) {
          const rows = await source.run(...given);
          if (live.stats.runs === 1) await db.sql(`INSERT INTO t VALUES (7, ${n})`);
          return rows;
        },
      }));
      await env.timers.sleep(1000);
      expect(stream.take()).toMatchObject({ result: { lines } });
      expect(live.stats.runs).toBe(runs);
    }),
  );
});

test('equal subscriptions share a run, and a subscriber that does not read gets only the newest result', () =>
  withLive(1, async ({ stream, subscribe, runsAfter, open }) => {
    const { used } = open.queries.memory;
    for (const id of ['a', 'b']) subscribe(id, 'RETURN LENGTH(t)');
    for (const id of [1, 2, 3]) expect(await runsAfter(`INSERT INTO t VALUES (${id})`)).toBe(1);
    const newest = { result: { lines: '3' } };
    expect([stream.take(), stream.take(), stream.take()]).toMatchObject([
      newest,
      newest,
      undefined,
    ]);
    await runsAfter('UPDATE t SET n = 1');
    expect(stream.take()).toBeUndefined();
    stream.close();
    expect(open.queries.memory.used).toBe(used);
  }));

test('an expensive query runs less often, and one that takes a minute is ended', () =>
  withLive(1, async ({ db, stream, live, env }) => {
    const source = querySource({ query: 'RETURN LENGTH(t)' }, undefined as never);
    for (const ms of [200, 60_000])
      stream.subscribe(String(ms), () => ({
        key: String(ms),
        describe: () => '',
        run: (session, limits) =>
          env.timers.sleep(ms, session.caller.signal).then(() => source.run(session, limits)),
      }));
    for (let id = 0; id < 80; id++, await env.timers.sleep(100))
      await db.sql('INSERT INTO t VALUES ($1)', [id]);
    await env.timers.sleep(3000);
    expect(live.stats.runs).toBeLessThan(15);
    expect([stream.take(), stream.take()]).toMatchObject([
      { result: { lines: '80' } },
      { error: { code: 'QUERY_TIMEOUT' } },
    ]);
  }));

test.each([
  [1, { result: { lines: '1' } }],
  [Infinity, { error: { code: 'QUERY_TIMEOUT' } }],
])('a resumed subscription is tried again, but not forever: %d slow runs', (slowRuns, event) =>
  withLive(1, async ({ env, live }) => {
    const stream = new LiveStream(live, { namespace: 'default', principal: unrestricted });
    let runs = 0;
    const run = async (): Promise<string[]> => {
      if (runs++ < slowRuns) await env.timers.sleep(11_000);
      return ['1'];
    };
    stream.subscribe(
      '1',
      () => ({ key: '', describe: () => '', run }),
      live.database.store.lastCommit,
    );
    await env.timers.sleep(70_000);
    expect(stream.take()).toMatchObject(event);
    expect(runs).toBe(Math.min(slowRuns + 1, 5));
  }),
);

test('unsuitable queries and a dropped table end with typed errors', () =>
  withLive(1, async ({ db, live }) => {
    for (const [code, queries] of Object.entries({
      INVALID_LIVE_QUERY: [
        'INSERT { id: 1 } INTO t',
        'RETURN RAND()',
        'FOR r IN t FILTER r.id > DATE_NOW() RETURN r',
        'DELETE FROM t',
        'SELECT * FROM t FOR UPDATE',
        'SELECT now()',
        "SELECT 'now'::timestamptz",
        "SELECT '{today}'::date[]",
        "SELECT * FROM t WHERE to_timestamp(id) > 'yesterday'",
        'SELECT current_date',
        'SELECT (SELECT random() FROM t)',
        'SELECT pg_sleep(60)',
        'SELECT pg_advisory_lock(1)',
        'SELECT datname FROM pg_database',
        'SELECT rolname FROM pg_roles',
        'SELECT pid FROM pg_stat_activity',
      ],
      QUERY_ROWS: ['FOR i IN 1..1000000 RETURN i', 'SELECT generate_series(1, 1000000)'],
      AQL_PARSE: ['FOR'],
    }))
      for (const query of queries)
        await expect.soft(db.live(query).next(), query).rejects.toMatchObject({ code });
    const results = db.live('SELECT * FROM t');
    await results.next();
    await db.sql('DROP TABLE t');
    await expect(results.next()).rejects.toThrow('relation "t" does not exist');
    expect(live.subscriptions).toBe(0);
  }));

test('a live query follows what a stored function reads, and refuses one that writes or reads the clock', () =>
  withLive(1, async ({ db }) => {
    for (const [name, rest] of Object.entries({
      total: 'STABLE AS $$ BEGIN RETURN (SELECT count(*) FROM t); END $$',
      timed:
        'STABLE AS $$ BEGIN RETURN (SELECT count(*) FROM t WHERE n < extract(epoch FROM now())); END $$',
      writing: 'AS $$ BEGIN INSERT INTO t VALUES (9); RETURN 1; END $$',
    }))
      await db.sql(`CREATE FUNCTION ${name}() RETURNS int LANGUAGE plpgsql ${rest}`);
    for (const name of ['timed', 'writing'])
      await expect
        .soft(db.live(`SELECT ${name}()`).next())
        .rejects.toMatchObject({ code: 'INVALID_LIVE_QUERY' });
    const results = db.live('SELECT total()');
    await results.next();
    await db.sql('INSERT INTO t VALUES (1)');
    expect((await results.next()).value).toEqual([{ total: 1 }]);
  }));

test('a live query follows the partitions of a table, also a new one', () =>
  withLive(3, async ({ db }) => {
    await db.sql('CREATE TABLE p (n int) PARTITION BY LIST (n)');
    const results = db.live('SELECT max(n) FROM p');
    await results.next();
    for (const n of [1, 2]) {
      await db.sql(`CREATE TABLE p${n} PARTITION OF p FOR VALUES IN (${n})`);
      await db.sql(`INSERT INTO p VALUES (${n})`);
      expect((await results.next()).value).toEqual([{ max: n }]);
    }
  }));

test('a query with an interval may read the clock, and its result changes without a commit', () =>
  withLive(1, async ({ db, env, live }) => {
    await db.sql(`CREATE TABLE visits (at timestamptz DEFAULT now()); INSERT INTO visits DEFAULT VALUES;
      CREATE FUNCTION cutoff() RETURNS timestamptz STABLE LANGUAGE plpgsql AS $$BEGIN RETURN now() - interval '1 minute'; END$$`);
    const options = { refreshMs: 10_000 };
    const recent = "SELECT 1 FROM visits WHERE at + interval '1 minute' >";
    const all = [
      db.live(`${recent} now()`, [], options),
      db.live(`${recent} clock_timestamp()`, [], options),
      db.live(`${recent} $1`, ['now'], options),
      db.live('SELECT 1 FROM visits WHERE at > cutoff()', [], options),
      db.live(
        'FOR v IN visits FILTER DATE_TIMESTAMP(v.at) > DATE_NOW() - 60000 RETURN 1',
        {},
        options,
      ),
    ];
    for (const results of all) expect((await results.next()).value).toHaveLength(1);
    const { runs } = live.stats;
    await env.timers.sleep(75_000);
    expect(live.stats.runs - runs).toBe(7 * all.length);
    for (const results of all) expect((await results.next()).value).toEqual([]);

    await expect(db.live('SELECT now()').next()).rejects.toThrow('option refreshMs');
    await expect(db.live('SELECT random()', [], options).next()).rejects.toThrow('random()');
    await expect(db.live('SELECT 1', [], { refreshMs: 5 }).next()).rejects.toThrow('not 5');
  }));

test('a parameter of a live query cannot name a time relative to the clock', () =>
  withLive(1, async ({ db }) => {
    await db.sql('CREATE TYPE visit AS (page text, day date)');
    for (const [type, value] of Object.entries({
      timestamptz: 'now',
      'date[]': ['Today'],
      visit: '(a,tomorrow)',
    }))
      await expect
        .soft(db.live(`SELECT $1::${type}`, [value]).next(), type)
        .rejects.toMatchObject({ code: 'INVALID_LIVE_QUERY' });
    const results = db.live('SELECT ($1::visit).page, $2::timetz, $3::timestamptz', [
      '(now,2026-01-01)',
      '10:00',
      '2026-01-01',
    ]);
    expect((await results.next()).value).toMatchObject([{ page: 'now' }]);
  }));

test('the rules for a live query apply within its functions', () =>
  withLive(1, async ({ db }) => {
    const bodies = (value: string): string[] => [
      `LANGUAGE sql AS $$SELECT ${value}::text$$`,
      `LANGUAGE sql AS $$SELECT ${value}::text || count(*) FROM t$$`,
      `LANGUAGE plpgsql AS $$DECLARE v text := ${value}; BEGIN RETURN v; END$$`,
      `LANGUAGE plpgsql AS $$BEGIN RETURN ${value}; EXCEPTION WHEN OTHERS THEN RETURN 'caught'; END$$`,
    ];
    for (const value of [
      'now()',
      'random()',
      `coalesce(current_setting('app.id', true), current_user)`,
    ])
      for (const body of bodies(value)) {
        await db.sql(
          `CREATE OR REPLACE FUNCTION f() RETURNS text STABLE ${body}; CREATE OR REPLACE VIEW v AS SELECT f()`,
        );
        for (const query of ['SELECT f()', 'FOR r IN v RETURN r.f']) {
          const results = db.live(query);
          const outcome = await results.next().then(
            () => 'rows',
            ({ code }: { code: string }) => code,
          );
          await results.return!();
          expect(outcome, `${query} ${body}`).toBe(
            value.endsWith('()') ? 'INVALID_LIVE_QUERY' : 'rows',
          );
        }
      }
  }));

test('a schema change runs only the live queries that have read the definition', () =>
  withLive(1, async ({ subscribe, runsAfter }) => {
    subscribe('sql', 'SELECT count(*) FROM t');
    subscribe('aql', 'FOR r IN t RETURN r.n');
    for (const change of [
      'CREATE TABLE u (id int PRIMARY KEY)',
      'ALTER TABLE u ADD n int',
      'TRUNCATE u',
      'DROP TABLE u',
    ])
      expect(await runsAfter(change), change).toBe(0);
    expect(await runsAfter('ALTER TABLE t ADD m int')).toBe(2);
    subscribe('names', "SELECT to_regclass(name) FROM unnest('{u}'::text[]) name");
    subscribe('tables', 'SELECT count(*) FROM pg_tables');
    expect(await runsAfter('CREATE TABLE u (id int PRIMARY KEY)')).toBe(2);
  }));
