import { Prng } from '@themisdb/base';
import { openTestDatabase, withDatabase } from '@themisdb/database/testing';
import { verify } from '@themisdb/storage';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import type { Coordinator } from '@themisdb/coordinator';
import { TestConnection } from '../testing/sql-connection.ts';

/** The rows of `t` exceed both the memory of a query and the writes of a transaction. */
const small = {
  limits: { transactionWritesMax: 150 },
  queryLimits: { memoryBytesMax: 2 ** 20, spillThresholdBytes: 4096 },
};

const schema = (
  padding: number,
): string => `CREATE TABLE t (id int PRIMARY KEY, n int, pad text); CREATE TABLE log (id int, n int);
  CREATE INDEX ON t (n);
  INSERT INTO t SELECT g, 0, repeat('x', ${padding}) FROM generate_series(1, 300) g`;

const trigger = (when: string, body: string): string =>
  `CREATE OR REPLACE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN ${body}; RETURN NEW; END $$;
  CREATE OR REPLACE TRIGGER f ${when} EXECUTE FUNCTION f()`;
const loop = (body: string): string =>
  `DO $$ DECLARE r record; BEGIN FOR r IN SELECT * FROM t LOOP ${body}; END LOOP; END $$`;
const deferredTrigger = `CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    INSERT INTO log VALUES (NEW.id, (NEW.n = OLD.n + 1 AND length(NEW.pad) = 4000)::int * NEW.n); RETURN NULL; END $$;
  CREATE CONSTRAINT TRIGGER f AFTER UPDATE ON t INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION f()`;
const deferredKey = `CREATE TABLE p (n int PRIMARY KEY); INSERT INTO p VALUES (0);
  ALTER TABLE t ADD CONSTRAINT k FOREIGN KEY (n) REFERENCES p INITIALLY DEFERRED`;
const update = 'UPDATE t SET n = n + 1';
const repeated =
  '(SELECT least(g, 601 - g) AS id FROM generate_series(1, 600) g WHERE g <= 300 OR g = 400) s';
const totals =
  'SELECT count(*), sum(n), (SELECT count(*) FROM log), (SELECT sum(id * n) FROM log) FROM t';

const cases: Record<string, readonly [statement: string, expected: string]> = {
  'an insert of computed values': [
    'INSERT INTO t SELECT g, 1, repeat(md5(g::text), 1000) FROM generate_series(501, 600) g',
    '400|100|0|',
  ],
  'an upsert': ['INSERT INTO t TABLE t ON CONFLICT (id) DO UPDATE SET n = t.n + 1', '300|300|0|'],
  'an upsert that repeats a key': [
    `INSERT INTO t SELECT id, 0 FROM ${repeated} ON CONFLICT (id) DO UPDATE SET n = 1`,
    'ERROR 21000',
  ],
  'an update with several matches': [
    `${update} FROM generate_series(0, 899) g WHERE id = 1 + g % 300`,
    '300|300|0|',
  ],
  'a merge': [
    'MERGE INTO t USING generate_series(101, 400) g ON id = g WHEN MATCHED THEN DELETE WHEN NOT MATCHED THEN INSERT VALUES (g, 1)',
    '200|100|0|',
  ],
  'a merge that repeats a key': [
    `MERGE INTO t USING ${repeated} ON t.id = s.id WHEN MATCHED THEN DELETE`,
    'ERROR 21000',
  ],
  'a move to another table': [
    'WITH gone AS (DELETE FROM t WHERE id > 1 RETURNING *) INSERT INTO log SELECT id, 1 FROM gone',
    '1|0|299|45149',
  ],
  'a trigger after each row': [
    `${trigger('AFTER UPDATE ON t FOR EACH ROW', 'INSERT INTO log VALUES (OLD.id, NEW.n)')}; ${update}`,
    '300|300|300|45150',
  ],
  'a trigger before each row': [
    `${trigger('BEFORE UPDATE ON t FOR EACH ROW', 'INSERT INTO log SELECT OLD.id, generate_series(0, 1)')}; ${update} WHERE id % 7 = 0; ${update}`,
    '300|342|684|51471',
  ],
  'transition tables': [
    `${trigger('AFTER UPDATE ON t REFERENCING OLD TABLE a NEW TABLE b', 'INSERT INTO log SELECT id, b.n - a.n FROM t JOIN a USING (id) JOIN b USING (id)')}; ${update}`,
    '300|300|300|45150',
  ],
  'a trigger that stages the row in progress': [
    `${update} WHERE id = 1; ${trigger('BEFORE UPDATE ON t FOR EACH ROW WHEN (OLD.id = 1)', `${update} WHERE id > 1`)}; ${update} WHERE id = 1`,
    '300|301|0|',
  ],
  'a trigger that changes the row in progress': [
    `${trigger('BEFORE DELETE ON t FOR EACH ROW', `${update}; INSERT INTO t SELECT id + 1000 FROM t ON CONFLICT DO NOTHING; RETURN OLD`)}; DELETE FROM t WHERE id = 1`,
    'ERROR 27000',
  ],
  'a deferred trigger': [
    `${deferredTrigger}; BEGIN; ${update}; SAVEPOINT s; ${update}; ROLLBACK TO s; ${update} WHERE id > 100; COMMIT`,
    '300|500|500|125350',
  ],
  'a deferred trigger in a loop': [
    `${deferredTrigger}; BEGIN; ${loop(`${update} WHERE id = r.id`)}; COMMIT`,
    '300|300|300|45150',
  ],
  'a deferred trigger beside a constraint that becomes immediate': [
    `${deferredTrigger}; ${deferredKey}; BEGIN; ${update}; INSERT INTO p VALUES (1); SET CONSTRAINTS k IMMEDIATE;
    DELETE FROM log; SAVEPOINT s; SET CONSTRAINTS f IMMEDIATE; ROLLBACK TO s; COMMIT`,
    '300|300|300|45150',
  ],
  'a deferred key that stays violated': [
    `${deferredKey}; BEGIN; UPDATE t SET n = id; INSERT INTO p SELECT generate_series(2, 300); COMMIT`,
    'ERROR 23503',
  ],
  'a cascade from one row': [
    `CREATE TABLE p AS SELECT DISTINCT n FROM t; ALTER TABLE p ADD UNIQUE (n); ALTER TABLE t ADD FOREIGN KEY (n) REFERENCES p (n) ON UPDATE CASCADE; UPDATE p SET n = n + 100; DROP TABLE p CASCADE`,
    '300|30000|0|',
  ],
  'a loop': [
    loop(`${update} WHERE id = r.id; INSERT INTO log VALUES (r.id, 1)`),
    '300|300|300|45150',
  ],
  'a loop with a handler': [
    loop(
      `BEGIN ${update} WHERE id = r.id; INSERT INTO log VALUES (r.id, 1 / (r.id % 2)); EXCEPTION WHEN division_by_zero THEN NULL; END`,
    ),
    '300|150|150|22500',
  ],
};

test.each(Object.keys(cases))('%s can exceed the memory', longTest, async (name) => {
  const [statement, expected] = cases[name]!;
  for (const shards of byEffort([3], [1, 3], [1, 3]))
    await withDatabase({ ...small, shards }, async ({ open, env }) => {
      const sql = new TestConnection(open);
      await sql.must(schema(4000));
      const { used } = open.queries.memory;
      expect(await sql.query(`${statement}; ${totals}`), sql.lastMessage).toBe(expected);
      await env.timers.sleep(1000);
      expect([open.queries.memory.used, open.queries.spill!.usedBytes]).toEqual([used, 0]);
    });
});

test.each(Array.from({ length: byEffort(0, 2, 40) }, (_, n) => n + 1))(
  'large statements have the results of small ones, seed %i',
  (seed) =>
    withDatabase({ ...small, shards: seed % 2 === 0 ? 1 : 3 }, async ({ open, env, stores }) => {
      const prng = new Prng(seed);
      const [staged, plain] = [
        new TestConnection(open),
        new TestConnection((await openTestDatabase(env)).open),
      ];
      const both = async (text: string): Promise<boolean> => {
        const wanted = await plain.query(text);
        expect(await staged.query(text), `${text}: ${staged.lastMessage}`).toBe(wanted);
        return !wanted.startsWith('ERROR');
      };
      await both(schema(200));
      await both(
        `BEGIN ISOLATION LEVEL ${prng.pick(['READ COMMITTED', 'REPEATABLE READ', 'SERIALIZABLE'])}`,
      );
      for (let n = 0; n < 5; n++) {
        const isDone = await both(
          `SAVEPOINT s; ${prng.pick(Object.values(cases))[0]}; DROP TRIGGER IF EXISTS f ON t`,
        );
        await both(isDone && prng.chance(0.7) ? 'RELEASE s' : 'ROLLBACK TO s');
        await both(totals);
      }
      await both(`COMMIT; ${totals}`);
      expect((await verify(...stores.values())).faults).toEqual([]);
    }),
);

// With 60 rows, the enclosing statement ends by staging all its writes too.
test.each([2, 60])(
  'an update of %i rows loses no concurrent one when its trigger stages the table',
  longTest,
  async (rows) => {
    // A row is locked when the statement chooses it, so the second must be chosen after the trigger of the first.
    const thresholds = { batchRows: 1, programRowsMax: 0 };
    for (const shards of [1, 3])
      await withDatabase({ ...small, shards, thresholds }, async ({ open, env }) => {
        const [sql, other] = [new TestConnection(open), new TestConnection(open)];
        const slow = trigger(
          'BEFORE UPDATE OF pad ON t FOR EACH ROW WHEN (OLD.n = 0)',
          'PERFORM pg_sleep(1); INSERT INTO t SELECT generate_series(1001, 1060)',
        );
        await sql.must(`${schema(1)}; ${update} WHERE id > 1; ${slow}`);
        const running = sql.must(
          `${update}, pad = '' FROM generate_series(1, ${rows}) g WHERE id = g`,
        );
        await env.timers.sleep(500);
        await other.must(`${update} WHERE id = 2`);
        await running;
        expect(await sql.must('SELECT n FROM t WHERE id = 2')).toBe('3');
      });
  },
);

test('a result of few, large rows can exceed the memory', longTest, () =>
  withDatabase(small, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(schema(4000));
    expect((await sql.must('SELECT pad FROM t')).match(/x{4000}/g)).toHaveLength(300);
  }),
);

test.each([
  'a JOIN b USING (id)',
  'unnest(ARRAY(SELECT id FROM a)) x LEFT JOIN unnest(ARRAY(SELECT id FROM b)) y ON x = y',
])('transition tables are joined by hashing: %s', (join) =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    const body = `DECLARE line text; BEGIN FOR line IN EXPLAIN SELECT 1 FROM ${join} LOOP RAISE NOTICE '%', line; END LOOP; END`;
    await sql.must(
      `${schema(1)}; ${trigger('AFTER UPDATE ON t REFERENCING OLD TABLE a NEW TABLE b', body)}; ${update}`,
    );
    expect(sql.notices.join()).toContain('Hash Cond');
  }),
);

test.each(['t WHERE n = 0', 'generate_series(1, 300) g JOIN t ON id = g'])(
  'large rows are looked up in parts: %s',
  longTest,
  (from) =>
    withDatabase({ queryLimits: { memoryBytesMax: 8 * 2 ** 20 } }, async ({ open }) => {
      const sql = new TestConnection(open);
      await sql.must(`${schema(1)}; INSERT INTO t SELECT g, g FROM generate_series(301, 9000) g`);
      for (let id = 1; id < 300; id += 50)
        await sql.must(
          `UPDATE t SET pad = repeat('x', 30000) WHERE id BETWEEN ${id} AND ${id + 49}`,
        );
      expect(await sql.must(`EXPLAIN SELECT pad FROM ${from}`)).not.toContain('Seq Scan');
      expect((await sql.must(`SELECT pad FROM ${from}`)).match(/x+/g)).toHaveLength(300);
    }),
);

test.each(['SQL', 'AQL'])(
  'a removal in %s can cascade to any number of rows',
  longTest,
  (language) =>
    withDatabase({ ...small, shards: 3 }, async ({ open, database }) => {
      const sql = new TestConnection(open);
      await sql.must(`${schema(1)}; INSERT INTO log SELECT id, 1 FROM t; CREATE INDEX ON log (id);
      CREATE TABLE p (n int PRIMARY KEY); INSERT INTO p VALUES (0), (1); ${update} WHERE id = 7;
      ALTER TABLE t ADD FOREIGN KEY (n) REFERENCES p ON DELETE CASCADE;
      ALTER TABLE log ADD FOREIGN KEY (id) REFERENCES t ON DELETE CASCADE`);
      if (language === 'SQL') await sql.must('DELETE FROM p WHERE n = 0');
      else await database.query('FOR r IN p FILTER r.n == 0 REMOVE r IN p').all();
      expect(await sql.must(totals)).toBe('1|1|1|7');
    }),
);

test.each([
  update,
  `BEGIN; ${update}; COMMIT`,
  `BEGIN; LOCK TABLE t; ${update} WHERE id = 1; COMMIT; ${update} WHERE id > 1`,
])('a table can be locked while a shard owns no range: %s', (statement) =>
  withDatabase({ ...small, shards: 2 }, async ({ open }) => {
    const [sql, store] = [new TestConnection(open), open.store as Coordinator];
    for await (const _ of store.moves.moveRange({
      range: store.shardMap.rangesOf(2)[0]!,
      from: 2,
      to: 1,
    }));
    await sql.must(schema(1));
    await sql.must('ALTER TABLE t ADD other int');
    await sql.must(statement);
    expect(await sql.must(totals)).toBe('300|300|0|');
  }),
);

test('a repeated query keeps its table lock while it is idle', () =>
  withDatabase(small, async ({ open, env, database }) => {
    const sql = new TestConnection(open);
    await sql.must(schema(1));
    const running = database
      .query(
        'LET rows = (FOR r IN t RETURN r) LET a = SLEEP(0.5) LET done = (FOR r IN rows UPDATE r WITH { n: r.n + 1 } IN t) LET b = SLEEP(5) FOR i IN 1..100 INSERT { id: 1, n: 1 } INTO log',
      )
      .all();
    for (const ms of [200, 3000]) {
      await env.timers.sleep(ms);
      await sql.must(`${update} WHERE id > 0 AND id <= 20`);
    }
    await running;
    expect(await sql.must(totals)).toBe('300|340|100|100');
  }));

test('the removal of a vertex can cascade to any number of edges', () =>
  withDatabase({ ...small, shards: 3 }, async ({ database }) => {
    await database.createCollection({ name: 'v' });
    await database.createCollection({ name: 'e', type: 'edge' });
    await database.createGraph({
      name: 'g',
      edgeDefinitions: [{ collection: 'e', from: ['v'], to: ['v'], onDelete: 'cascade' }],
    });
    await database.query('FOR k IN ["a", "b"] INSERT { _key: k } INTO v').all();
    for (const from of ['v/a', 'v/a', 'v/b'])
      await database
        .query('FOR i IN 1..100 INSERT { _from: @from, _to: "v/b" } INTO e', { from })
        .all();
    await database.query('REMOVE "a" IN v').all();
    expect(
      await database.query('FOR x IN e COLLECT f = x._from WITH COUNT INTO n RETURN [f, n]').all(),
    ).toEqual([['v/b', 100]]);
  }));

test.each([1, 3])(
  'documents that share a large value can exceed the memory, on %i shards',
  (shards) =>
    withDatabase(
      { shards, queryLimits: { memoryBytesTotalMax: 2 ** 22 } },
      async ({ database }) => {
        await database.createCollection({ name: 'c' });
        await database
          .query('LET x = NOOPT(REPEAT("a", 100000)) FOR i IN 1..50 INSERT { x } INTO c')
          .all();
        const total = 'FOR d IN c COLLECT AGGREGATE n = SUM(LENGTH(d.x)) RETURN n';
        expect(await database.query(total).all()).toEqual([5_000_000]);
      },
    ),
);
