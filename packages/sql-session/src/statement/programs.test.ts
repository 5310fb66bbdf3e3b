import { withDatabase } from '@themisdb/database/testing';
import { withThresholds } from '@themisdb/testing';
import { longTest } from '@themisdb/testing/effort';
import { expect, test, vi } from 'vitest';
import { bump, withAccounts } from '../testing/accounts.ts';
import { TestConnection } from '../testing/sql-connection.ts';

const schema = `
  CREATE TABLE users (id serial PRIMARY KEY, email text NOT NULL UNIQUE, team int, score int DEFAULT 0 CHECK (score >= 0));
  CREATE TABLE orders (id bigserial PRIMARY KEY, user_id int NOT NULL REFERENCES users ON DELETE CASCADE, status text, total numeric(8, 2));
  CREATE INDEX ON orders (user_id, status, total);
  CREATE INDEX ON users (team, score);
  CREATE TABLE notes (id serial PRIMARY KEY, body text, edits int DEFAULT 0);
  CREATE FUNCTION count_edit() RETURNS trigger LANGUAGE plpgsql AS $$
    BEGIN UPDATE users SET score = score + 1 WHERE id = 14; NEW.edits := OLD.edits + 1; RETURN NEW; END $$;
  CREATE TRIGGER count_edit BEFORE UPDATE ON notes FOR EACH ROW EXECUTE FUNCTION count_edit();
  CREATE FUNCTION add_note(text) RETURNS notes LANGUAGE plpgsql AS $$
    DECLARE note notes; n int;
    BEGIN SELECT count(*) INTO n FROM notes; INSERT INTO notes (body) VALUES ($1 || n) RETURNING * INTO note; RETURN note; END $$;
  CREATE FUNCTION add_notes(int) RETURNS SETOF notes LANGUAGE sql AS 'INSERT INTO notes (body) SELECT generate_series(1, $1) RETURNING *';
  CREATE FUNCTION user_of(text) RETURNS int STABLE LANGUAGE sql AS 'SELECT id FROM users WHERE email = $1';
  CREATE TABLE tags (id int PRIMARY KEY);
  CREATE FUNCTION report() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE NOTICE '% %', TG_WHEN, TG_OP; RETURN NULL; END $$;
  CREATE TRIGGER early BEFORE INSERT OR DELETE ON tags EXECUTE FUNCTION report();
  CREATE TRIGGER late AFTER INSERT OR DELETE ON tags EXECUTE FUNCTION report();
  INSERT INTO users (email, team, score) SELECT 'u' || g, nullif(g % 4, 0), nullif(g % 5, 0) FROM generate_series(1, 20) g;
  INSERT INTO orders (user_id, status, total) SELECT 1 + g % 12, (ARRAY['new', 'paid', NULL])[1 + g % 3], g FROM generate_series(1, 40) g`;

/** The statements that an ORM sends. Each sees the effects of those before it. */
const statements = [
  'SELECT * FROM users WHERE id = 3',
  "SELECT id FROM users WHERE email = 'u7' LIMIT 21",
  'SELECT email FROM users WHERE id IN (5, 99, 2, 5) ORDER BY id',
  "SELECT id FROM orders WHERE user_id = 2 AND status IN ('new', 'paid') ORDER BY id DESC LIMIT 2 OFFSET 1",
  'SELECT team, score FROM users ORDER BY team, score DESC LIMIT 7',
  'SELECT team, score FROM users ORDER BY team DESC, score DESC LIMIT 7',
  'SELECT u.email, o.total FROM orders o JOIN users u ON u.id = o.user_id WHERE o.id IN (1, 2, 3) ORDER BY 2',
  'SELECT u.id, o.id FROM users u LEFT JOIN orders o ON o.user_id = u.id WHERE u.id IN (12, 13) ORDER BY 1, 2',
  'SELECT id, (SELECT count(*) FROM orders WHERE user_id = u.id) FROM users u WHERE id IN (1, 20) ORDER BY 1',
  'SELECT id FROM users u WHERE id IN (11, 12, 13) AND NOT EXISTS (SELECT FROM orders WHERE user_id = u.id)',
  'SELECT status, count(*), sum(total), array_agg(id ORDER BY id) FROM orders WHERE user_id = 3 GROUP BY 1 ORDER BY 1',
  'SELECT DISTINCT status FROM orders WHERE user_id = 4 ORDER BY 1',
  'SELECT max(total) FROM orders WHERE user_id = 99',
  "INSERT INTO users (email) VALUES ('a'), ('b') RETURNING id, score",
  "INSERT INTO users (email) VALUES ('a')",
  'INSERT INTO orders (user_id) VALUES (999)',
  'INSERT INTO orders (user_id, total) SELECT id, score FROM users WHERE id IN (1, 2) ORDER BY id RETURNING id',
  "INSERT INTO users (email, score) VALUES ('a', 5), ('c', 6) ON CONFLICT (email) DO UPDATE SET score = users.score + excluded.score RETURNING id, score",
  "INSERT INTO users (email) VALUES ('a'), ('a') ON CONFLICT (email) DO UPDATE SET score = 1",
  "INSERT INTO orders (user_id) VALUES ((SELECT id FROM users WHERE email = 'c')) RETURNING id, user_id",
  'UPDATE users SET score = score - 1 WHERE id = 1 RETURNING score',
  'UPDATE users SET score = score - 1 WHERE id = 1',
  'BEGIN',
  'SELECT total FROM orders WHERE id = 5 FOR UPDATE',
  "UPDATE orders SET status = 'sent' WHERE user_id = 6",
  'SAVEPOINT s',
  'DELETE FROM users WHERE id = 6',
  'SELECT count(*) FROM orders WHERE user_id = 6',
  'ROLLBACK TO s',
  'SELECT status, total FROM orders WHERE user_id = 6 ORDER BY status DESC, total DESC',
  'DELETE FROM orders WHERE id = (SELECT id FROM orders WHERE user_id = 7 ORDER BY total LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING id',
  'UPDATE users u SET score = 9 FROM orders o WHERE o.user_id = u.id AND u.id = 8',
  'COMMIT',
  "SELECT id, body FROM add_note('first')",
  'SELECT add_note(email) FROM users WHERE id IN (1, 2) ORDER BY id',
  'UPDATE notes n SET body = u.score FROM users u WHERE u.id = 14 AND n.id = 2 RETURNING body, edits',
  'SELECT score FROM users WHERE id = 14',
  `WITH next AS (SELECT id, user_id FROM orders WHERE id IN (9, 10) ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED),
     buyer AS (UPDATE users u SET score = 77 FROM next WHERE u.id = next.user_id)
   UPDATE orders o SET status = 'taken' FROM next WHERE o.id = next.id RETURNING o.id, o.user_id`,
  'WITH gone AS (DELETE FROM orders WHERE id = 10) SELECT total FROM orders WHERE id = 10',
  'WITH last AS (UPDATE users SET score = 1 WHERE id = 15) UPDATE users SET score = 2 WHERE id = 15',
  'SELECT id, score FROM users WHERE id IN (10, 15) ORDER BY id',
  "WITH done AS (UPDATE orders SET status = 'done' WHERE user_id = 2 RETURNING id) SELECT count(*) FROM done",
  `WITH done AS (UPDATE orders SET status = 'lost' WHERE id = 2 RETURNING user_id)
   SELECT o.id, o.status FROM done JOIN orders o USING (user_id)`,
  `WITH u AS (INSERT INTO users (email) VALUES ('d') RETURNING id),
     o AS (INSERT INTO orders (user_id, total) SELECT id, generate_series(1, 4) FROM u RETURNING id),
     n AS (INSERT INTO notes (body) SELECT max(id) FROM o)
   SELECT id, (SELECT count(*) FROM users WHERE email = 'd') FROM o`,
  'WITH u AS (UPDATE users SET score = 3 WHERE id = 16 RETURNING id) DELETE FROM users WHERE id IN (TABLE u)',
  'WITH u AS (UPDATE users SET score = 4 WHERE id = 17 RETURNING id) TABLE u LIMIT 0',
  'SELECT id, score FROM users WHERE id IN (16, 17)',
  'WITH t AS (INSERT INTO tags VALUES (1) RETURNING id) DELETE FROM tags WHERE id IN (SELECT generate_series(id, 9) FROM t)',
  'WITH t AS (DELETE FROM tags WHERE id = 99) INSERT INTO tags VALUES (2)',
  'SELECT id, body FROM add_notes(5) ORDER BY id DESC LIMIT 2',
  'SELECT a.id, n.id FROM add_notes(2) a LEFT JOIN notes n USING (id)',
  "SELECT id FROM orders WHERE user_id = user_of('u3')",
  `SELECT id, row_number() OVER (ORDER BY id DESC), rank() OVER w, dense_rank() OVER w
   FROM users WHERE id IN (1, 2, 3, 4, 5, 7, 8, 9, 12) WINDOW w AS (PARTITION BY id % 2 ORDER BY team)`,
  'SELECT id, total FROM orders WHERE (user_id = 3 AND total > 2) OR id IN (2, 14, 15, 99) ORDER BY id',
  'SELECT id, count(*) OVER () FROM orders WHERE user_id = 3 ORDER BY total DESC LIMIT 2',
  `SELECT id, sum(score) OVER w, count(*) FILTER (WHERE id > 3) OVER w, array_agg(id % 2) OVER w
   FROM users WHERE id IN (1, 2, 3, 4, 5, 7, 8, 9, 12) WINDOW w AS (PARTITION BY id % 2 ORDER BY team) ORDER BY id`,
  `SELECT id, (SELECT max(total) OVER (ORDER BY total) FROM orders WHERE user_id = u.id LIMIT 1)
   FROM users u WHERE id IN (3, 4, 20) ORDER BY id`,
  'SELECT * FROM (SELECT i, rank() OVER (ORDER BY i / 2) FROM generate_series(1, 9) i) r WHERE rank <= 2',
  `WITH RECURSIVE r (id, depth) AS (SELECT 3, 0 UNION SELECT o.user_id, depth + 1 FROM r JOIN orders o ON o.id = r.id WHERE depth < 4)
   SELECT * FROM r`,
  'WITH RECURSIVE r (n) AS (SELECT 1 UNION SELECT n * 2 % 7 FROM r) SELECT n FROM r',
  'WITH RECURSIVE r (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM r) SELECT n FROM r LIMIT 3',
  "SELECT currval('users_id_seq'), currval('orders_id_seq'), currval('notes_id_seq')",
];

/** Returns the outcome of each statement, and those that the operators have run. */
function runAll(
  shards: number,
  thresholds: Parameters<typeof withThresholds>[0],
): Promise<{ outcomes: string[]; declined: string[] }> {
  const outcomes: string[] = [];
  const declined: string[] = [];
  return withThresholds(thresholds, async () => {
    await withDatabase({ shards }, async ({ open }) => {
      const sql = new TestConnection(open);
      await sql.must(schema);
      for (const text of statements) {
        const before = operatorRuns(open.queries);
        outcomes.push(`${text}: ${await sql.query(text)} ${sql.notices.splice(0).join()}`);
        if (operatorRuns(open.queries) > before) declined.push(text);
      }
    });
    return { outcomes, declined };
  });
}

function operatorRuns(queries: { readonly operatorRuns: ReadonlyMap<string, number> }): number {
  return [...queries.operatorRuns.values()].reduce((sum, count) => sum + count, 0);
}

test.each([1, 3])(
  'programs give the results of the operators, whatever they miss, on %i shards',
  async (shards) => {
    const { outcomes } = await runAll(shards, { programRowsMax: 0 });
    const usual = await runAll(shards, {});
    expect(usual.outcomes).toEqual(outcomes);
    expect(usual.declined).toEqual([]);
    expect(await runAll(shards, { readsPerForcedMiss: 1, rowSlotsMax: 3 })).toEqual(usual);
    expect((await runAll(shards, { programRowsMax: 3, readsPerForcedMiss: 3 })).outcomes).toEqual(
      outcomes,
    );
  },
);

test('a statement that is short with one parameter and long with the next changes its executor', () =>
  withThresholds({ programRowsMax: 50 }, () =>
    withDatabase({}, async ({ open }) => {
      const sql = new TestConnection(open);
      await sql.must(`CREATE TABLE t (id int PRIMARY KEY, g int); CREATE INDEX ON t (g);
        INSERT INTO t SELECT i, greatest(i, 100) FROM generate_series(1, 150) i;
        PREPARE total (int) AS SELECT sum(id) FROM t WHERE g = $1`);
      const isProgram = async (g: number, sum: number): Promise<boolean> => {
        const before = operatorRuns(open.queries);
        expect(await sql.must(`EXECUTE total (${g})`)).toBe(String(sum));
        return operatorRuns(open.queries) === before;
      };
      expect(await isProgram(120, 120)).toBe(true);
      for (let i = 0; i < 3; i++) expect(await isProgram(100, 5050)).toBe(false);
      const later = [];
      for (let i = 0; i < 12; i++) later.push(await isProgram(130, 130));
      expect(later.at(-1)).toBe(true);
    }),
  ));

test(
  'the operators continue a statement whose later reads are abandoned, and repeat none of its effects',
  longTest,
  () =>
    withDatabase({ queryLimits: { spillThresholdBytes: 20_000 } }, async ({ open }) => {
      const sql = new TestConnection(open);
      await sql.must('CREATE TABLE t (id serial PRIMARY KEY)');
      const added = 'WITH added AS (INSERT INTO t DEFAULT VALUES RETURNING id)';
      const large = `WITH large AS (UPDATE t SET id = id RETURNING repeat('x', 1000 + id) AS body)`;
      const run = async (text: string): Promise<string> => {
        expect(await sql.must(`EXPLAIN ${text}`)).toContain('Executor: program');
        const before = operatorRuns(open.queries);
        const outcome = await sql.query(text);
        expect(operatorRuns(open.queries)).toBe(before + 1);
        return outcome;
      };
      expect(await run(`${added} SELECT sum(id) FROM added, generate_series(1, 5000)`)).toBe(
        '5000',
      );
      expect(await run(`${added} SELECT 1 / (id - 2) FROM added`)).toBe('ERROR 22012');
      expect(await sql.must("SELECT id, currval('t_id_seq') FROM t")).toBe('1|2');
      await sql.must('INSERT INTO t SELECT generate_series(2, 100)');
      expect(await run(`${large} SELECT sum(length(body)) FROM large`)).toBe('105050');
      // This subquery outgrows the memory, so the statement is undone, and planned again with a join.
      const moved = 'WITH moved AS (UPDATE t SET id = id + 1000 WHERE id = 1 RETURNING id)';
      const isListed = 'id = 0 OR id IN (SELECT generate_series(1, 5000))';
      expect(await run(`${moved} SELECT id FROM moved WHERE ${isListed}`)).toBe('1001');
      const none = "SELECT n FROM nextval('t_id_seq') n WHERE n = 0 OR -n IN (TABLE t)";
      expect(await sql.must(none)).toBe('');
    }),
);

test.each([10, 5000])('all passes see one result of a materialized query, before %i rows', (rows) =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must("CREATE TABLE t (name text); SET app.name = 'early'");
    const text = `WITH chosen AS (SELECT max(current_setting('app.name') || i) AS name FROM generate_series(1, 2) i),
        added AS (INSERT INTO t TABLE chosen RETURNING set_config('app.name', 'late', false))
      SELECT DISTINCT name FROM added, chosen, generate_series(1, ${rows})`;
    expect(await sql.must(`EXPLAIN ${text}`)).toContain('Executor: program');
    expect(await sql.must(text)).toBe('early2');
  }),
);

const chosenId = "current_setting('app.id')::int";
const chooseSecond = "set_config('app.id', '2', false)";

test.each([
  [
    'a BEFORE STATEMENT trigger',
    `CREATE FUNCTION choose() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN SET app.id = 2; RETURN NULL; END $$;
     CREATE TRIGGER choose BEFORE UPDATE ON t EXECUTE FUNCTION choose();
     UPDATE t SET n = id WHERE id = ${chosenId}`,
  ],
  [
    'the main statement',
    `WITH w AS (UPDATE t SET n = id WHERE id = ${chosenId}) SELECT ${chooseSecond}`,
  ],
  [
    'an earlier call',
    `INSERT INTO t VALUES (-${chooseSecond}::int, (SELECT id FROM t WHERE id = ${chosenId}))`,
  ],
])('a read sees the setting that %s has changed', (_name, text) =>
  withAccounts({}, async ({ a }) => {
    await a.must(`SET app.id = 1; ${text}`);
    expect(await a.must('SELECT sum(n) FROM t')).toBe('2');
  }),
);

test.each([
  [
    'the main statement',
    `WITH w AS (INSERT INTO seen SELECT id FROM t WHERE id IN (1, 2)) SELECT ${chooseSecond}`,
  ],
  [
    'an earlier call',
    `INSERT INTO seen VALUES (0 * ${chooseSecond}::int + (SELECT id FROM t WHERE id IN (1, 2)))`,
  ],
])('a policy sees the setting that %s has changed', (_name, text) =>
  withAccounts({}, async ({ a }) => {
    await a.must(`CREATE TABLE seen (id int); CREATE ROLE tenant; GRANT ALL ON t, seen TO tenant;
      ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON t USING (id = ${chosenId})`);
    await a.must(`SET ROLE tenant; SET app.id = 1; ${text}`);
    expect(await a.must('TABLE seen')).toBe('2');
  }),
);

const visibleId = '(SELECT id FROM t WHERE id IN (1, 2))';
const zoneOfCall = "set_config('timezone', 'Asia/Tokyo', true)";

test.each([0, 4096])(
  'a statement sees its settings from left to right, with a budget of %i',
  (programRowsMax) =>
    withAccounts({ thresholds: { programRowsMax } }, async ({ a }) => {
      await a.must(`CREATE ROLE tenant; GRANT ALL ON t TO tenant; CREATE ROLE other;
      CREATE FUNCTION choose() RETURNS int LANGUAGE plpgsql AS $$ BEGIN SET app.id = 2; RETURN 2; END $$;
      CREATE FUNCTION chosen() RETURNS int STABLE LANGUAGE plpgsql AS $$ BEGIN RETURN ${chosenId}; END $$;
      CREATE FUNCTION travel() RETURNS int LANGUAGE plpgsql AS $$ BEGIN SET timezone = 'Asia/Tokyo'; RETURN 0; END $$;
      ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON t USING (id = ${chosenId}); SET ROLE tenant`);
      const reads = [visibleId, chosenId, 'chosen()', `(SELECT ${chosenId})`];
      for (const change of [`${chooseSecond}::int`, 'choose()', `(SELECT ${chooseSecond}::int)`])
        for (const read of reads)
          for (const text of [
            `SELECT ${read}, ${change}, ${read}`,
            `VALUES (${read}, ${change}, ${read})`,
          ]) {
            await a.must('SET app.id = 1');
            expect((await a.must(text)).match(/\d/g), text).toEqual(['1', '2', '2']);
          }
      await a.must('SET app.id = 1');
      expect(await a.must(`SELECT id FROM ${chooseSecond}, t`)).toBe('2');

      for (const text of [
        `SELECT ${zoneOfCall}, now()::text`,
        'SELECT travel(), current_date',
        `SELECT ${zoneOfCall}, concat('at ', now())`,
        `SELECT ${zoneOfCall}, json_build_object('at', now())`,
        "SELECT set_config('extra_float_digits', '0', true), random()::text",
        "SELECT set_config('default_text_search_config', 'simple', true), to_tsvector('cats')",
        `SELECT set_config('role', 'other', true), ${visibleId}`,
      ])
        await expect(a.must(text), text).rejects.toThrow(
          'within a statement that needs the new value',
        );
      await a.must(`SELECT ${zoneOfCall}, set_config('role', 'other', true), now()`);
      await a.must(`SELECT ${zoneOfCall}, json_build_object('id', 1)::text, concat('id ', 1)`);
    }),
);

test('a row is fetched again after a rollback has released its lock', () =>
  withAccounts({}, async ({ a, b }) => {
    await a.must(`BEGIN; ${bump(2)}; SAVEPOINT s`);
    await a.must('SELECT n FROM t WHERE id = 1 FOR UPDATE');
    await a.must('ROLLBACK TO s');
    await b.must(bump(1));
    // This locks the row without returning it.
    await a.must('INSERT INTO t VALUES (1) ON CONFLICT (id) DO UPDATE SET n = 0 WHERE t.n < 0');
    expect(await a.must(`${bump(1)} RETURNING n`)).toBe('2');
  }));

test('each of 500 waiters for one row updates it once, in few attempts', longTest, () =>
  withAccounts({ transactionsMax: 501 }, async ({ a, open, env }) => {
    await a.must(`BEGIN; ${bump(1)}`);
    const attempts = vi.spyOn(open.queries, 'start');
    const waiting = Array.from({ length: 500 }, (_, i) =>
      new TestConnection(open).must(i % 2 === 0 ? bump(1) : `BEGIN; ${bump(1)}; COMMIT`),
    );
    await env.timers.sleep(100);
    await a.must('COMMIT');
    await Promise.all(waiting);
    expect(attempts.mock.calls.length).toBeGreaterThanOrEqual(500);
    expect(attempts.mock.calls.length).toBeLessThan(3 * 500);
    expect(await a.must('SELECT n FROM t WHERE id = 1')).toBe('501');
  }),
);

test.each(['SELECT n FROM t WHERE id = 1', `${bump(1)} RETURNING n - 1`])(
  'a table can be rewritten between two attempts of %s',
  (text) =>
    withAccounts({}, async ({ a, b, env, files: { engine } }) => {
      await a.must('UPDATE t SET n = 7');
      const get = engine.get.bind(engine);
      const reads = vi.spyOn(engine, 'get').mockImplementationOnce(async (...request) => {
        await env.timers.sleep(5000);
        return await get(...request);
      });
      const running = a.must(text);
      await env.timers.sleep(10);
      expect(reads).toHaveBeenCalledOnce();
      await b.must('ALTER TABLE t ALTER n TYPE numeric, ADD extra serial');
      expect(await running).toBe('7');
      expect(await b.must('SELECT n FROM t WHERE id = 1')).toBe(
        text.startsWith('SELECT') ? '7' : '8',
      );
    }),
);

test('a function in FROM is not called under LIMIT 0', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(`${schema}; PREPARE add (int) AS SELECT id FROM add_notes(1) LIMIT $1`);
    await sql.must('EXECUTE add (0); SELECT count(*) FROM (SELECT FROM add_notes(1) LIMIT 0) none');
    expect(await sql.must('EXECUTE add (1)')).toBe('1');
  }));

test('the ranges that a join misses share the budget of its program', () =>
  withThresholds({ programRowsMax: 400, readsPerForcedMiss: 1 }, () =>
    withDatabase({}, async ({ open, files }) => {
      const sql = new TestConnection(open);
      await sql.must(`CREATE TABLE t (id int PRIMARY KEY, g int); CREATE INDEX ON t (g);
        INSERT INTO t SELECT i, i FROM generate_series(1, 300) i`);
      const scan = vi.spyOn(files.engine, 'scan');
      const join =
        'generate_series(1, 100) i, LATERAL (SELECT g FROM t WHERE g > i OFFSET 0) later';
      expect(await sql.must(`SELECT count(*) FROM ${join}`)).toBe('24950');
      // The scans of the operators, which take over, have no such limit.
      const asked = scan.mock.calls
        .map(([, options]) => options?.limit ?? Infinity)
        .filter((limit) => limit <= 400)
        .reduce((sum, limit) => sum + limit, 0);
      expect(asked).toBeGreaterThan(0);
      expect(asked).toBeLessThan(10 * 400);
    }),
  ));

test('on several local shards, the ranges of an index wait only for the snapshot', () =>
  withDatabase({ shards: 3 }, async ({ open, files }) => {
    const sql = new TestConnection(open);
    await sql.must(`CREATE TABLE t (id int PRIMARY KEY, g int); CREATE INDEX ON t (g);
      INSERT INTO t SELECT i, i % 50 FROM generate_series(1, 300) i`);
    const text = `SELECT sum(next.g) FROM t, LATERAL (SELECT g FROM t u WHERE g < t.id % 7 ORDER BY g DESC LIMIT 8) next
      WHERE t.g = 3`;
    const expected = await withThresholds({ mergedCursorsMax: 0 }, () => sql.must(text));
    await sql.must(text);
    const scan = vi.spyOn(files.engine, 'scan');
    expect(await sql.must(text)).toBe(expected);
    expect(scan).not.toHaveBeenCalled();
  }));

test.each([Infinity, 1])('large index entries count against the budget of a program', (reads) =>
  withThresholds({ readsPerForcedMiss: reads }, () =>
    withDatabase({}, async ({ open }) => {
      const sql = new TestConnection(open);
      await sql.must(`CREATE TABLE t (id int PRIMARY KEY, g int, body text); CREATE INDEX ON t (g, body);
        INSERT INTO t SELECT i, 1, repeat('x', 100000) FROM generate_series(1, 12) i;
        INSERT INTO t SELECT i, i FROM generate_series(13, 200) i`);
      const count = 'SELECT count(body) FROM t WHERE g = 1';
      expect(await sql.must(`EXPLAIN ${count}`)).toMatch(
        /Executor: program.*Index Only|Index Only.*Executor: program/s,
      );
      const before = operatorRuns(open.queries);
      expect(await sql.must(count)).toBe('12');
      expect(operatorRuns(open.queries)).toBe(before + 1);
    }),
  ),
);

test('the functions that an update by key calls see all of a commit for which it has waited, or none', () =>
  withDatabase({}, async ({ open, env }) => {
    const [first, second] = [new TestConnection(open), new TestConnection(open)];
    await first.must(`CREATE TABLE accounts (id int PRIMARY KEY, balance int, total int);
      INSERT INTO accounts VALUES (1, 50), (2, 50);
      CREATE FUNCTION balance_of(wanted int) RETURNS int STABLE LANGUAGE plpgsql
        AS 'BEGIN RETURN (SELECT balance FROM accounts WHERE id = wanted); END'`);
    await first.must('BEGIN; UPDATE accounts SET balance = CASE id WHEN 1 THEN 40 ELSE 60 END');
    await second.must('BEGIN');
    const updating = second.must(
      'UPDATE accounts SET total = balance_of(1) + balance_of(2) WHERE id = 1 RETURNING balance, total',
    );
    await env.timers.sleep(20);
    await first.must('COMMIT');
    expect(await updating).toBe('40|100');
    await second.must('COMMIT');
  }));

test('a cached lookup, range and join are answered without a promise', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(schema);
    const sink = { rows: () => undefined, complete: () => undefined };
    for (const text of statements.slice(0, 13)) {
      await sql.must(text);
      await sql.must(text);
      expect(sql.session.query(text, sink), text).toBeUndefined();
    }
  }));

test('a program stops at once when its grant is revoked, and obeys a new policy', () =>
  withDatabase({}, async ({ open }) => {
    const [owner, reader] = [new TestConnection(open), new TestConnection(open)];
    await owner.must(`${schema}; CREATE ROLE clerk; GRANT SELECT ON users TO clerk`);
    await reader.must(
      'SET ROLE clerk; PREPARE find AS SELECT email FROM users WHERE id IN (1, 2) ORDER BY id',
    );
    expect(await reader.must('EXECUTE find')).toBe('u1, u2');
    await owner.must(
      'ALTER TABLE users ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON users USING (team = 2)',
    );
    const before = operatorRuns(open.queries);
    expect(await reader.must('EXECUTE find')).toBe('u2');
    expect(operatorRuns(open.queries)).toBe(before);
    await owner.must('REVOKE SELECT ON users FROM clerk');
    expect(await reader.query('EXECUTE find')).toMatch(/^ERROR 42501/);
  }));

test('EXPLAIN names the executor', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(schema);
    expect(await sql.must('EXPLAIN SELECT * FROM users WHERE id = 1')).toContain(
      'Executor: program',
    );
    expect(await sql.must('EXPLAIN SELECT lag(id) OVER (ORDER BY id) FROM users')).toContain(
      'Executor: operators, because of a window function',
    );
    expect(await sql.must('EXPLAIN ANALYZE SELECT 1')).toMatch(
      /^Execution Time: .*Executor: operators, because of ANALYZE/,
    );
  }));

test('a cursor of one row is evaluated when it is fetched', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(`BEGIN; SET app.name = 'early';
      DECLARE c CURSOR FOR SELECT current_setting('app.name'); SET app.name = 'late'`);
    expect(await sql.must('FETCH c')).toBe('late');
  }));
