import { Prng } from '@themisdb/base';
import {
  withDatabase,
  type TestDatabase,
  type TestDatabaseOptions,
} from '@themisdb/database/testing';
import { verify, type CatalogView } from '@themisdb/storage';
import { describe, expect, test } from 'vitest';
import { sendRequest } from '../../testing/entry-points.ts';
import { TestConnection } from '../../testing/sql-connection.ts';

interface Fixture extends TestDatabase {
  readonly a: TestConnection;
  readonly b: TestConnection;
  readonly c: TestConnection;
  /** Starts a statement, and resolves once it waits in `gate()`. */
  readonly begin: (statement: string) => Promise<{ finish(): Promise<string> }>;
  /** Whether a promise is still pending after some seconds. */
  readonly waits: (work: Promise<unknown>) => Promise<boolean>;
}

const columns = 'tenant text NOT NULL, id int, code int UNIQUE, n text, PRIMARY KEY (tenant, id)';
const fill = "SELECT 't' || i % 5, i, i, '0' FROM generate_series(1, 60) i";
const gated = 'ADD COLUMN extra int DEFAULT gate()';
const retype = 'ALTER n TYPE int USING n::int';

function withTable(
  body: (fixture: Fixture) => Promise<void>,
  options: TestDatabaseOptions = { shards: 3, wholeBytesMax: Infinity },
): () => Promise<void> {
  return () =>
    withDatabase(options, async (database) => {
      const { open, env, stores } = database;
      const [a, b, c, keeper] = [1, 2, 3, 4].map(() => new TestConnection(open)) as [
        TestConnection,
        TestConnection,
        TestConnection,
        TestConnection,
      ];
      await a.must(`CREATE TABLE t (${columns}); INSERT INTO t ${fill};
        CREATE FUNCTION gate() RETURNS int LANGUAGE plpgsql AS $$
          BEGIN PERFORM pg_advisory_lock_shared(1); PERFORM pg_advisory_unlock_shared(1); RETURN 7; END $$`);
      const waits = (work: Promise<unknown>): Promise<boolean> =>
        Promise.race([work.then(() => false), env.timers.sleep(3000).then(() => true)]);
      const begin: Fixture['begin'] = async (statement) => {
        await keeper.must('SELECT pg_advisory_lock(1)');
        const running = a.query(statement);
        expect(await waits(running)).toBe(true);
        return { finish: () => keeper.must('SELECT pg_advisory_unlock(1)').then(() => running) };
      };
      await body({ ...database, a, b, c, begin, waits });
      await open.store.recoverSchema();
      expect((open.store.catalog() as CatalogView).migrating).toEqual([]);
      // The last commit may not have reached all its shards yet.
      await env.timers.sleep(1000);
      expect((await verify(...stores.values())).faults).toEqual([]);
      for (const { session } of [a, b, c, keeper]) session.close();
    });
}

/** A write that also frees and reuses unique values and primary keys. `$` stands for the table. */
function randomWrite(prng: Prng): string {
  const [id, other] = [prng.between(1, 70), prng.between(1, 70)];
  return prng.pick([
    `INSERT INTO $ (tenant, id, code, n) VALUES ('t${id % 5}', ${id}, ${other}, '1') ON CONFLICT DO NOTHING`,
    `UPDATE $ SET n = '${other}' WHERE id = ${id}`,
    `UPDATE $ SET n = '${other}' WHERE id % 7 = ${id % 7}`,
    `UPDATE $ SET code = ${other} WHERE id = ${id} AND NOT EXISTS (SELECT FROM $ WHERE code = ${other})`,
    `UPDATE $ SET id = ${other} WHERE id = ${id} AND NOT EXISTS (SELECT FROM $ WHERE id = ${other})`,
    `DELETE FROM $ WHERE id = ${id}`,
  ]);
}

describe('a rewrite outside a transaction block', () => {
  const changes = [
    `${retype}, ${gated}`,
    retype,
    'ALTER id TYPE numeric',
    'SET (shard_key = tenant)',
    'DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (id, tenant), SET (shard_key = tenant)',
    'ADD token uuid NOT NULL DEFAULT gen_random_uuid(), SET (shard_key = tenant)',
  ];
  const layouts: TestDatabaseOptions[] = [
    { shards: 1 },
    { shards: 3, thresholds: { copiedInPartsRowsMin: 1, batchRows: 3, bulkBytesMin: 1 } },
    { shards: 3, wholeBytesMax: Infinity, thresholds: { copiedInPartsRowsMin: 1 } },
  ];
  for (const [seed, change] of changes.entries())
    test(
      `keeps every concurrent write: ${change}`,
      withTable(
        async ({ a, b, c, env }) => {
          await a.must(`CREATE TABLE model (${columns}); INSERT INTO model ${fill}`);
          const prng = new Prng(seed);
          const write = async (): Promise<void> => {
            const text = randomWrite(prng);
            expect(await b.must(text.replaceAll('$', 't'))).toBe(
              await b.must(text.replaceAll('$', 'model')),
            );
          };
          // An open writer keeps the rewrite from switching, so that it takes several rounds.
          await c.must("BEGIN; INSERT INTO t VALUES ('t0', 100, 100, '5')");
          let isRunning = true;
          const altering = a.must(`ALTER TABLE t ${change}`).finally(() => (isRunning = false));
          for (let i = 0; i < 40; i++) await write().then(() => env.timers.sleep(100));
          expect(isRunning).toBe(true);
          await c.must("INSERT INTO model VALUES ('t0', 100, 100, '5'); COMMIT");
          await altering;
          for (let i = 0; i < 10; i++) await write();
          const rows = (table: string): Promise<string> =>
            b.must(`SELECT tenant, id, code, n FROM ${table}`);
          expect(await rows('t')).toBe(await rows('model'));
        },
        layouts[seed % layouts.length],
      ),
    );

  test.for(['read committed', 'repeatable read', 'serializable'])(
    'lets writers of all interfaces continue at %s',
    (level) =>
      withTable(async ({ a, b, begin, database }) => {
        await a.must(`SET default_transaction_isolation = '${level}'`);
        const rewrite = await begin(`ALTER TABLE t ${retype}, ${gated}`);
        await b.must("UPDATE t SET n = '4' WHERE id = 1; DELETE FROM t WHERE id = 2");
        await database.query('INSERT { tenant: "t0", id: 99, n: "5" } INTO t').all();
        expect(await rewrite.finish()).toBe('ALTER TABLE');
        expect(await b.must('SELECT count(*), sum(n), sum(extra) FROM t')).toBe('60|9|420');
      })(),
  );

  test.for([
    ["UPDATE t SET n = 'x' WHERE id = 1", retype, '22P02'],
    ['UPDATE t SET n = NULL WHERE id = 1', `${retype}, ALTER n SET NOT NULL`, '23502'],
    ['UPDATE t SET code = -1 WHERE id = 2', 'ALTER code TYPE int USING abs(code)', '23505'],
    ["INSERT INTO t VALUES ('t1', -1)", 'ALTER id TYPE int USING abs(id)', '23505'],
    ["INSERT INTO t VALUES ('', 0)", 'SET (shard_key = tenant)', '22023'],
  ] as const)('leaves the table as it was after %s', ([write, change, sqlstate]) =>
    withTable(async ({ a, b, c, waits }) => {
      await c.must("BEGIN; UPDATE t SET n = '3' WHERE id = 3");
      const altering = a.query(`ALTER TABLE t ${change}`);
      expect(await waits(altering)).toBe(true);
      await b.must(write);
      await c.must('COMMIT');
      const before = await b.must('TABLE t');
      expect(await altering).toBe(`ERROR ${sqlstate}`);
      expect(await b.must('TABLE t')).toBe(before);
    })(),
  );

  test(
    'holds up writers only briefly while an open transaction is in its way',
    withTable(async ({ a, b, c, env, waits }) => {
      await c.must("BEGIN; UPDATE t SET n = '3' WHERE id = 3");
      const altering = a.query(`ALTER TABLE t ${retype}`);
      for (let i = 0; i < 50; i++) {
        const startMs = env.clock.monotonicMs();
        await b.must(`UPDATE t SET n = '${i}' WHERE id = 4`);
        expect(env.clock.monotonicMs() - startMs).toBeLessThan(1000);
        await env.timers.sleep(100);
      }
      await c.must('COMMIT');
      expect(await altering).toBe('ALTER TABLE');
      expect(await b.must('SELECT sum(n) FROM t')).toBe('52');

      await c.must('BEGIN; UPDATE t SET n = 3 WHERE id = 3');
      await a.must("SET lock_timeout = '1s'");
      const refused = a.query('ALTER TABLE t ALTER n TYPE text');
      expect(await waits(refused)).toBe(false);
      expect(await refused).toBe('ERROR 55P03');
      await c.must('COMMIT');
    }),
  );

  test(
    'makes a second change wait, and starts again after one that could not',
    withTable(async ({ b, c, begin, waits }) => {
      let rewrite = await begin(`ALTER TABLE t ${gated}`);
      const second = b.query('ALTER TABLE t RENAME n TO m');
      expect(await waits(second)).toBe(true);
      await c.must("UPDATE t SET n = '1'");
      expect(await c.query('CREATE INDEX CONCURRENTLY ON t (n)')).toBe('ERROR 40001');
      expect([await rewrite.finish(), await second]).toEqual(['ALTER TABLE', 'ALTER TABLE']);

      rewrite = await begin(
        'ALTER TABLE t ALTER m TYPE int USING m::int, ADD more int DEFAULT gate()',
      );
      await b.must('BEGIN; DELETE FROM t WHERE id > 10; ALTER TABLE t ADD note text; COMMIT');
      expect(await rewrite.finish()).toBe('ALTER TABLE');
      expect(await c.must('SELECT sum(m), sum(more), count(note) FROM t')).toBe('10|70|0');
    }),
  );

  test(
    'notices a view that is created meanwhile',
    withTable(async ({ b, begin }) => {
      const rewrite = await begin(`ALTER TABLE t ${retype}, ${gated}`);
      await b.must('CREATE VIEW v AS SELECT n FROM t');
      expect(await rewrite.finish()).toBe('ERROR 0A000');
      expect(await b.must('SELECT max(n), pg_typeof(max(n)) FROM v')).toBe('0|text');
    }),
  );

  test(
    'ends when its job is cancelled',
    withTable(async ({ b, begin, open }) => {
      const rewrite = await begin(`ALTER TABLE t ${retype}, ${gated}`);
      const { migrating } = open.store.catalog() as CatalogView;
      await open.store.recoverSchema(migrating.map(({ id }) => id));
      expect(await rewrite.finish()).toBe('ERROR 57014');
      expect(await b.must('SELECT count(*), pg_typeof(max(n)) FROM t')).toBe('60|text');
    }),
  );

  test(
    'copies all partitions before it locks one, and keeps foreign keys',
    withTable(async ({ a, b, begin }) => {
      await a.must(`CREATE TABLE p (tenant text, id int, v text, FOREIGN KEY (tenant, id) REFERENCES t ON DELETE CASCADE) PARTITION BY RANGE (id);
        CREATE TABLE low PARTITION OF p FOR VALUES FROM (0) TO (10);
        CREATE TABLE high PARTITION OF p DEFAULT;
        INSERT INTO p SELECT tenant, id, '1' FROM t WHERE id >= 10`);
      const rewrite = await begin(`ALTER TABLE p ALTER v TYPE int USING v::int, ${gated}`);
      await b.must("INSERT INTO p VALUES ('t1', 1, '100'); DELETE FROM t WHERE id = 10");
      expect(await rewrite.finish()).toBe('ALTER TABLE');
      await a.must('ALTER TABLE p SET (shard_key = tenant)');
      await a.must('ALTER TABLE t SET (shard_key = tenant)');
      await b.must('DELETE FROM t WHERE id = 11');
      expect(await b.must('SELECT count(*), sum(v) FROM p')).toBe('50|149');
      expect(await b.query("INSERT INTO p VALUES ('t1', 2, 0)")).toBe('ERROR 23503');
      expect(await b.query('ALTER TABLE low SET (shard_key = id)')).toBe('ERROR 42P16');
    }),
  );

  test(
    'gives an older snapshot the old table or a conflict',
    withTable(async ({ a, b }) => {
      await b.must('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM t');
      await a.must('ALTER TABLE t SET (shard_key = tenant)');
      await a.must('DELETE FROM t');
      expect(['60', 'ERROR 40001']).toContain(await b.query('SELECT count(*) FROM t'));
      await b.must('ROLLBACK');
    }),
  );
});

test(
  'a copy that stages its last changes does not wait for the tables that refer to its original',
  withTable(
    async ({ a, b, begin }) => {
      await a.must('CREATE TABLE child (code int REFERENCES t (code))');
      const altering = await begin(`ALTER TABLE t ${gated}`);
      await b.must('BEGIN; DELETE FROM t WHERE id > 10');
      const finishing = altering.finish();
      await b.must('SELECT pg_sleep(0.1); COMMIT');
      expect(await finishing).toBe('ALTER TABLE');
      expect(await a.must('SELECT count(*), min(extra) FROM t')).toContain('10|7');
    },
    { shards: 1, thresholds: { stagedShare: 1e-6 } },
  ),
);

describe('a text with the rewrites of related tables', () => {
  const related = `CREATE TABLE empty (tenant text, id int, PRIMARY KEY (tenant, id), FOREIGN KEY (tenant, id) REFERENCES t);
    CREATE TABLE lines (id int PRIMARY KEY, tenant text, owner int, FOREIGN KEY (tenant, owner) REFERENCES t ON DELETE CASCADE);
    CREATE TABLE notes (tenant text, line int REFERENCES lines ON DELETE CASCADE);
    INSERT INTO lines SELECT id, tenant, id FROM t; INSERT INTO notes SELECT tenant, id FROM lines`;
  const setKey = 'SET (shard_key = tenant)';
  const changes = {
    empty: setKey,
    t: setKey,
    lines: `DROP CONSTRAINT lines_pkey, ADD PRIMARY KEY (tenant, id), ADD UNIQUE (id), ${setKey}`,
    notes: setKey,
  };
  const names = Object.keys(changes) as (keyof typeof changes)[];
  const textOf = (order = names): string =>
    order.map((name) => `ALTER TABLE ${name} ${changes[name]}`).join('; ');
  const keyedIn = ({ store }: Fixture['open']): string[] =>
    names.filter((name) => store.catalog().find('default', name)!.shardKey !== undefined);
  const counts = `SELECT ${names.map((name) => `(SELECT count(*) FROM ${name})`).join()}`;

  test.for([
    names,
    ['notes', 'lines', 'empty', 't'] as typeof names,
    ['t', 'notes', 'empty', 'lines'] as typeof names,
  ])('lets their writers continue, and switches them together: %s, %s, %s, %s', (order) =>
    withTable(async ({ a, b, begin, open }) => {
      await a.must(`${related}; CREATE TABLE last AS SELECT 1 AS id`);
      const rewrite = await begin(`${textOf(order)}; ALTER TABLE last ${gated}`);
      await b.must(`SET lock_timeout = '100ms'; DELETE FROM t WHERE id <= 10;
          INSERT INTO t VALUES ('t0', 100); INSERT INTO empty VALUES ('t0', 100);
          INSERT INTO lines VALUES (100, 't0', 100); INSERT INTO notes VALUES ('t0', 100), ('t0', 100)`);
      expect(keyedIn(open)).toEqual([]);
      expect(await rewrite.finish()).toContain('ALTER TABLE');
      expect([keyedIn(open), await b.must(counts)]).toEqual([names, '1|51|51|52']);
      expect(await b.query("INSERT INTO lines VALUES (100, 't1', 11)")).toBe('ERROR 23505');
      expect(await b.query("INSERT INTO lines VALUES (101, 't1', 1)")).toBe('ERROR 23503');
      expect(await b.query('DELETE FROM t WHERE id = 100')).toBe('ERROR 23503');
      await b.must('DELETE FROM t WHERE id = 11');
      expect(await b.must(counts)).toBe('1|50|50|51');
    })(),
  );

  test.for([
    ['INSERT INTO notes VALUES (NULL, 1)', '22023'],
    ["INSERT INTO links (_from, _to) VALUES ('lines/1', 'other/1')", '2BP01'],
  ] as const)('leaves all of them as they were after %s', ([write, sqlstate]) =>
    withTable(async ({ a, b, c, open, waits }) => {
      await a.must(`${related}; CREATE TABLE links () USING edge`);
      await c.must("BEGIN; UPDATE t SET n = '3' WHERE id = 3");
      const altering = a.query(textOf());
      expect(await waits(altering)).toBe(true);
      await b.must(write);
      await c.must('COMMIT');
      const before = await b.must(counts);
      expect(await altering).toBe(`ERROR ${sqlstate}`);
      expect([keyedIn(open), await b.must(counts)]).toEqual([[], before]);
    })(),
  );

  test(
    'may change a table twice, and point a foreign key to the new primary key',
    withTable(async ({ a, b, c, waits }) => {
      await a.must(related);
      await c.must("BEGIN; INSERT INTO lines VALUES (100, 't1', 1)");
      const altering = a.must(`${textOf()};
        ALTER TABLE t ADD note text DEFAULT 'none'; ALTER TABLE t ${retype};
        ALTER TABLE notes ADD FOREIGN KEY (tenant, line) REFERENCES lines`);
      expect(await waits(altering)).toBe(true);
      await b.must("UPDATE t SET n = '4' WHERE id = 2");
      await c.must('COMMIT');
      await altering;
      expect(await b.must('SELECT sum(n), min(note) FROM t')).toBe('4|none');
      expect(await b.must(counts)).toBe('0|60|61|60');
      expect(await b.query("INSERT INTO notes VALUES ('t0', 1)")).toBe('ERROR 23503');
    }),
  );

  test.for([
    [`ALTER TABLE t ${retype}; ALTER TABLE u ADD z int DEFAULT size()`, 'SELECT z FROM u'],
    [`ALTER TABLE t ${retype}; ALTER TABLE t ADD z int DEFAULT size()`, 'SELECT min(z) FROM t'],
    [
      `ALTER TABLE t ${retype}; ALTER TABLE u ADD z int DEFAULT size() + (0 * random())::int`,
      'SELECT z FROM u',
    ],
    [
      `ALTER TABLE t ${retype}; ALTER TABLE m ATTACH PARTITION m1 FOR VALUES IN (size())`,
      'INSERT INTO m VALUES (60) RETURNING k',
    ],
  ])('shows a function the rows of a rewritten table: %s', ([text, query]) =>
    withTable(
      async ({ a }) => {
        await a.must(`CREATE TABLE u AS SELECT 1 AS id; CREATE TABLE m (k int) PARTITION BY LIST (k); CREATE TABLE m1 (k int);
          CREATE FUNCTION size() RETURNS int LANGUAGE sql STABLE AS 'SELECT count(*)::int FROM t'`);
        await a.must(text!);
        expect(await a.must(query!)).toBe('60');
      },
      { shards: 1 },
    )(),
  );

  test(
    'does the same as a request',
    withTable(async ({ a, b, c, open, waits }) => {
      await a.must(related);
      await c.must("BEGIN; INSERT INTO notes VALUES ('t1', 1)");
      const altering = sendRequest(a.session, { text: textOf() });
      expect(await waits(altering)).toBe(true);
      await b.must('DELETE FROM t WHERE id = 2');
      await c.must('COMMIT');
      await altering;
      expect([keyedIn(open), await b.must(counts)]).toEqual([names, '0|59|59|60']);
    }),
  );
});

describe('a new shard key', () => {
  test.for(['t', 'heap'])('keeps the URNs of %s working', (name) =>
    withTable(async ({ a, database, open, stores }) => {
      await a.must('CREATE TABLE heap AS TABLE t');
      const run = (query: string, values = {}): Promise<unknown[]> =>
        database.query(query, values).all();
      const [first, second] = await run(`FOR r IN ${name} SORT r.id LIMIT 2 RETURN r._urn`);
      await a.must(`ALTER TABLE ${name} SET (shard_key = tenant)`);
      await a.must(`ALTER TABLE ${name} RENAME id TO number`);
      const { id } = open.store.catalog().find('default', name)!;
      const holders = [...stores.values()].filter(({ context }) => context.counters.get(id) > 0);
      expect(holders.length).toBeGreaterThan(1);

      expect(await run('RETURN DOCUMENT(@first).number', { first })).toEqual([1]);
      expect(await run('RETURN DOCUMENT([@second, @first])[*].number', { first, second })).toEqual([
        [2, 1],
      ]);
      expect(await run(`FOR r IN ${name} FILTER r._urn == @first RETURN 1`, { first })).toEqual([]);
      await run(`UPDATE @first WITH { n: "9" } IN ${name}`, { first });
      await run(`REMOVE @second IN ${name}`, { second });
      expect(await a.must(`SELECT number, n FROM ${name} WHERE number <= 2`)).toBe('1|9');
      expect(await run('RETURN DOCUMENT(@second)', { second })).toEqual([null]);
    })(),
  );

  test(
    'waits for an edge that is not committed yet',
    withTable(async ({ a, b, database, waits }) => {
      await a.must('CREATE TABLE links () USING edge');
      const [id] = await database.query('FOR r IN t LIMIT 1 RETURN r._id').all();
      await b.must(`BEGIN; INSERT INTO links (_from, _to) VALUES ('${id as string}', 'other/1')`);
      const altering = a.query('ALTER TABLE t SET (shard_key = tenant)');
      expect(await waits(altering)).toBe(true);
      await b.must('COMMIT');
      expect(await altering).toBe('ERROR 2BP01');
    }),
  );

  test(
    'is refused with the reason',
    withTable(async ({ a, database }) => {
      await a.must(`CREATE TABLE orders (id int PRIMARY KEY, tenant text, at date);
        CREATE TABLE lines (orders int REFERENCES orders);
        INSERT INTO orders VALUES (1, 'a'), (2, 'b'); INSERT INTO lines VALUES (1)`);
      const set = (column: string): Promise<string> =>
        a.query(`ALTER TABLE orders SET (shard_key = ${column})`);
      expect([await set('at'), await set('nothing'), await set('tenant')]).toEqual([
        'ERROR 0A000',
        'ERROR 42703',
        'ERROR 42P16',
      ]);
      const hint = a.lastHint!;
      await database.createCollection({ name: 'links', type: 'edge' });
      await database.query('INSERT { _from: "t/1", _to: "orders/2" } INTO links').all();
      expect(await a.query(hint)).toBe('ERROR 2BP01');
      await a.must('DELETE FROM links');
      await a.must(hint);
      expect(await a.query("INSERT INTO orders VALUES (1, 'c')")).toBe('ERROR 23505');
      expect(await a.query('DELETE FROM orders')).toBe('ERROR 23503');
      expect([await set('tenant'), await set('id')]).toEqual(['ALTER TABLE', 'ERROR 0A000']);
    }),
  );
});

test.for(['CHECK (code > 0)', 'FOREIGN KEY (code) REFERENCES codes'])(
  'VALIDATE CONSTRAINT blocks no writer: %s',
  (constraint) =>
    withTable(async ({ a, b, c, waits }) => {
      await a.must(`CREATE TABLE codes (code int PRIMARY KEY); INSERT INTO codes SELECT generate_series(1, 200);
        UPDATE t SET code = -1 WHERE id = 1`);
      await a.must(`ALTER TABLE t ADD CONSTRAINT k ${constraint} NOT VALID`);
      const validate = 'ALTER TABLE t VALIDATE CONSTRAINT k';
      expect(await a.query(validate)).toMatch(/^ERROR 235/);
      await c.must("BEGIN; INSERT INTO t VALUES ('t0', 101, 101)");
      await a.must(`BEGIN; UPDATE t SET code = 1 WHERE id = 1; ${validate}`);
      await b.must("SET lock_timeout = '1s'");
      await b.must("INSERT INTO t VALUES ('t0', 102, 102); INSERT INTO codes VALUES (0)");
      expect(await b.query("INSERT INTO t VALUES ('t0', 103, -5)")).toMatch(/^ERROR 235/);
      await a.must('COMMIT');
      await c.must("INSERT INTO t VALUES ('t0', 104, 104); COMMIT");
      expect(await b.must("SELECT convalidated FROM pg_constraint WHERE conname = 'k'")).toBe('t');

      await a.must(`ALTER TABLE t DROP CONSTRAINT k, ADD CONSTRAINT k ${constraint} NOT VALID`);
      await a.must(`BEGIN; ${validate}`);
      const dropping = c.query('ALTER TABLE t DROP CONSTRAINT k');
      expect(await waits(dropping)).toBe(true);
      await a.must('COMMIT');
      expect(await dropping).toBe('ALTER TABLE');
    })(),
);
