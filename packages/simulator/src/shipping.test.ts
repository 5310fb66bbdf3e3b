// A statement that another node runs must have the same result as on the node of its connection.
import { longTest } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import type { SqlConnection, SqlFailure } from './sql/connection.ts';
import { countersIn, withSqlCluster, type SqlCluster } from './testing/sql-cluster.ts';

const latencyMs = 10;
const routines = `CREATE TABLE log (id serial PRIMARY KEY, who text DEFAULT current_user, zone text);
  CREATE ROLE clerk; GRANT ALL ON t, log, log_id_seq TO clerk;
  CREATE FUNCTION bump(what text) RETURNS int LANGUAGE plpgsql AS $$
  BEGIN
    FOR i IN 1..3 LOOP UPDATE t SET n = n + 1 WHERE id = i; END LOOP;
    INSERT INTO log (zone) VALUES (to_char(now(), 'OF'));
    CASE what
      WHEN 'notice' THEN RAISE NOTICE 'bumped';
      WHEN 'setting' THEN PERFORM set_config('app.mark', 'set', false);
      WHEN 'command' THEN SET app.mark = 'command';
      WHEN 'lock' THEN PERFORM pg_advisory_lock(1);
      WHEN 'error' THEN RAISE EXCEPTION 'refused';
      ELSE NULL;
    END CASE;
    RETURN (SELECT n FROM t WHERE id = 1);
  END $$`;

async function bump(sql: SqlConnection, what = ''): Promise<number> {
  return Number((await sql.execute('SELECT bump($1)', [what])).rows[0]![0]);
}

/** The connection is on a follower, which has seen that `bump` is worth shipping. */
function withShippedCode(body: (sql: SqlConnection, given: SqlCluster) => Promise<void>) {
  return withSqlCluster({ latencyMs: [latencyMs, latencyMs] }, async (given) => {
    const sql = await given.connect(given.followers[0]!);
    await sql.query(routines);
    await bump(sql);
    await body(sql, given);
  });
}

test('stored code has the role and the settings of its connection', longTest, () =>
  withShippedCode(async (sql) => {
    await sql.query("SET ROLE clerk; SET TIME ZONE 'Asia/Tokyo'");
    await bump(sql);
    await bump(sql);
    const last = await sql.query("SELECT who, zone FROM log WHERE id = currval('log_id_seq')");
    expect(last.rows).toEqual([['clerk', '+09']]);
  }),
);

test('stored code that turns out to need its session runs once', longTest, () =>
  withShippedCode(async (sql) => {
    let n = 1;
    const after = async (what: string, query: string): Promise<string | undefined> => {
      expect([await bump(sql), await bump(sql, what)]).toEqual([++n, ++n]);
      return (await sql.query(query)).rows[0]![0];
    };
    expect(await after('notice', 'SELECT max(id) FROM log')).toBe(String(n));
    expect(sql.notices.filter((text) => text.includes('bumped'))).toHaveLength(1);
    expect(await after('setting', 'SHOW app.mark')).toBe('set');
    expect(await after('command', 'SHOW app.mark')).toBe('command');
    expect(await after('lock', 'SELECT pg_advisory_unlock(1)')).toBe('t');
    await bump(sql);
    await expect(bump(sql, 'error')).rejects.toMatchObject({ sqlstate: 'P0001' });
    expect(await countersIn(sql)).toEqual([n + 1, n + 1, n + 1]);
  }),
);

/** Returns a function that runs a statement as part of shipped code, and returns its first value. */
async function shipper(sql: SqlConnection): Promise<(text: string) => Promise<string | undefined>> {
  await sql.query(`CREATE FUNCTION run(q text) RETURNS text LANGUAGE plpgsql AS $$
    DECLARE r text; BEGIN UPDATE t SET n = n + 1 WHERE id = 1; EXECUTE q INTO r; RETURN r; END $$`);
  const run = async (text: string) => (await sql.execute('SELECT run($1)', [text])).rows[0]![0];
  await run('SELECT 1');
  return run;
}

test('no handler of stored code learns that the leader has declined it', longTest, () =>
  withShippedCode(async (sql) => {
    await sql.query(`CREATE SEQUENCE s;
      CREATE FUNCTION skip() RETURNS bigint LANGUAGE plpgsql AS $$ BEGIN
        BEGIN PERFORM setval('s', 100); EXCEPTION WHEN OTHERS THEN NULL; END;
        RETURN nextval('s');
      END $$`);
    const run = await shipper(sql);
    expect(await run('SELECT skip()')).toBe('101');
  }),
);

test('stored code can execute a prepared statement of its connection', longTest, () =>
  withShippedCode(async (sql) => {
    await sql.query('PREPARE seven AS SELECT 7');
    const run = await shipper(sql);
    expect(await run('EXECUTE seven')).toBe('7');
  }),
);

test('the values of a CACHE rise in a session whose code is shipped', longTest, () =>
  withShippedCode(async (sql) => {
    await sql.query('CREATE SEQUENCE s CACHE 10');
    const [run, next] = [await shipper(sql), "SELECT nextval('s')"];
    const here = async () => (await sql.query(next)).rows[0]![0];
    expect([await here(), await run(next), await here()]).toEqual(['1', '11', '12']);
  }),
);

test('the ctid of a row tells how often shipped code has written it', longTest, () =>
  withShippedCode(async (sql) => {
    const run = await shipper(sql);
    const ctidOf = async (id: number) =>
      (await sql.query(`SELECT ctid FROM t WHERE id = ${id}`)).rows[0]![0];
    await sql.query('BEGIN');
    await run('UPDATE t SET n = 7 WHERE id = 2 RETURNING n');
    const once = await ctidOf(2);
    await sql.query('INSERT INTO t VALUES (4, 0)');
    expect((await sql.query(`DELETE FROM t WHERE ctid = '${once}'`)).tag).toBe('DELETE 1');
    const outdated = await ctidOf(4);
    await run('UPDATE t SET n = 7 WHERE id = 4 RETURNING n');
    await expect(sql.query(`DELETE FROM t WHERE ctid = '${outdated}'`)).rejects.toMatchObject({
      sqlstate: '0A000',
    });
  }),
);

test('a session that waits for shipped code learns its process ID', longTest, () =>
  withShippedCode(async (sql, { cluster, leader, connect }) => {
    const [holder, waiter] = [await connect(leader), await connect(leader)];
    const pids = [];
    for (const each of [sql, waiter]) pids.push((await each.query('SELECT pg_backend_pid()')).rows);
    await holder.query('BEGIN; UPDATE t SET n = 0 WHERE id = 2');
    const bumping = bump(sql);
    await cluster.sleep(200);
    const waiting = waiter.query('SELECT FROM t WHERE id = 1 FOR UPDATE');
    await cluster.sleep(2000);
    const blockers = await holder.query(`SELECT unnest(pg_blocking_pids(${pids[1]!.join()}))`);
    await Promise.all([bumping, waiting, holder.query('COMMIT')]);
    expect(blockers.rows).toEqual(pids[0]);
  }),
);

test('stored code whose response is lost is not run again', longTest, () =>
  withShippedCode(async (sql, { cluster, leader, followers }) => {
    const bumping = bump(sql).catch((error: unknown) => error);
    // By now the leader has the statement.
    await cluster.sleep(3 * latencyMs);
    const [from, to] = [leader.host, followers[0]!.host];
    const loss = cluster.network.partition([from], [to], { oneWay: true });
    await cluster.sleep(10 * latencyMs);
    cluster.network.reset(from, to);
    loss.heal();
    expect(await bumping).toMatchObject({ sqlstate: '40003' });
    expect(await countersIn(sql)).toEqual([2, 2, 2]);
  }),
);

const tenants = `CREATE TABLE accounts (tenant int, id int, owner text UNIQUE DEFERRABLE, n int CHECK (n >= 0), PRIMARY KEY (tenant, id)) WITH (shard_key = tenant);
  CREATE TABLE moves (tenant int, id int, account int, who text DEFAULT current_user, at timestamptz DEFAULT now(),
    PRIMARY KEY (tenant, id), FOREIGN KEY (tenant, account) REFERENCES accounts) WITH (shard_key = tenant);
  CREATE INDEX ON moves (tenant, account);
  INSERT INTO accounts SELECT 1, id, NULL, 10 FROM generate_series(1, 3) id;
  CREATE ROLE clerk; GRANT ALL ON accounts, moves TO clerk;
  CREATE FUNCTION ten_updates(who int) RETURNS void LANGUAGE plpgsql AS $$
    BEGIN FOR i IN 1..10 LOOP UPDATE accounts SET n = n + 1 WHERE tenant = who AND id = 1 + i % 3; END LOOP; END$$`;
const balances =
  'SELECT a.n, count(m.id) FROM accounts a LEFT JOIN moves m ON m.tenant = 1 AND account = a.id WHERE a.tenant = 1 GROUP BY a.id, a.n ORDER BY a.id';

interface Tenant extends SqlCluster {
  /** A connection to a node without a replica of tenant 1, and one to the leader of that tenant. */
  readonly far: SqlConnection;
  readonly near: SqlConnection;
  readonly hosts: { readonly far: string; readonly near: string };
  readonly roundTrips: (sql: SqlConnection, text: string) => Promise<number>;
}

function withTenant(body: (given: Tenant) => Promise<void>): Promise<void> {
  const options = { nodes: 5, shards: 4, latencyMs: [latencyMs, latencyMs] as const };
  return withSqlCluster(options, async (given) => {
    const { cluster, connect } = given;
    await (await connect(given.leader)).query(tenants);
    const roundTrips = async (sql: SqlConnection, text: string): Promise<number> => {
      const startMs = cluster.nowMs;
      await sql.query(text);
      return Math.round((cluster.nowMs - startMs) / (2 * latencyMs)) - 1;
    };
    const nodes = [];
    for (const server of cluster.servers) {
      const sql = await connect(server);
      await sql.query(balances);
      const read = await roundTrips(sql, balances);
      const write = await roundTrips(sql, 'UPDATE accounts SET n = n WHERE tenant = 1 AND id = 1');
      nodes.push({ sql, host: server.host, read, write });
    }
    const [far, near] = [
      nodes.find(({ read }) => read > 1)!,
      nodes.find(({ write }) => write === 1)!,
    ];
    const hosts = { far: far.host, near: near.host };
    await body({ ...given, far: far.sql, near: near.sql, hosts, roundTrips });
  });
}

test(
  'each statement of a tenant takes two round trips on a node without its replica',
  longTest,
  () =>
    withTenant(async ({ far, near, roundTrips }) => {
      await far.query('BEGIN; SET LOCAL ROLE clerk');
      const counts = [];
      for (const text of [
        balances,
        'INSERT INTO moves (tenant, id, account) VALUES (1, 1, 2)',
        'UPDATE accounts SET n = n - 1 WHERE tenant = 1 AND id IN (SELECT account FROM moves WHERE tenant = 1)',
        'INSERT INTO moves (tenant, id, account) SELECT 1, 1 + id, id FROM accounts WHERE tenant = 1 AND n = 9',
        balances,
        'COMMIT',
      ])
        counts.push(await roundTrips(far, text));
      expect(counts).toEqual([2, 2, 2, 2, 2, 2]);
      expect((await near.query(balances)).rows.join(' ')).toBe('10,0 9,2 10,0');
      const stamps = await near.query('SELECT DISTINCT who, at FROM moves WHERE tenant = 1');
      expect(stamps.rows.map(([who]) => who)).toEqual(['clerk']);
    }),
);

test('a block has the same results on every node, whatever its statements need', longTest, () =>
  withTenant(async ({ far, near }) => {
    const script = [
      'UPDATE accounts SET n = n + 1 WHERE tenant = 1 RETURNING id',
      'SAVEPOINT a',
      'INSERT INTO moves (tenant, id, account) VALUES (1, 1, 1), (1, 2, 2)',
      'DELETE FROM accounts WHERE tenant = 1 AND id = 3',
      balances,
      'DELETE FROM accounts WHERE tenant = 1 AND id = 1',
      'ROLLBACK TO a',
      'UPDATE accounts SET n = -1 WHERE tenant = 1 AND id = 2',
      'ROLLBACK TO a',
      'INSERT INTO moves (tenant, id, account) VALUES (1, 2, 3)',
      'UPDATE moves SET account = 2 WHERE tenant = 1',
      'SELECT count(*), sum(account) FROM moves',
      `DECLARE c CURSOR FOR ${balances}`,
      'DELETE FROM moves WHERE tenant = 1 AND account = 2',
      'FETCH ALL c',
      'SELECT count(*) FROM moves',
      'SET CONSTRAINTS ALL DEFERRED',
      "UPDATE accounts SET owner = 'same' WHERE tenant = 1",
      balances,
      'COMMIT',
    ];
    const outcomesOn = async (sql: SqlConnection): Promise<unknown[]> => {
      const outcomes = [];
      for (const text of ['BEGIN', ...script])
        outcomes.push(
          await sql.query(text).then(
            ({ rows, tag }) => `${tag}: ${rows.map(String).sort().join(' ')}`,
            (error: SqlFailure) => error.sqlstate,
          ),
        );
      return outcomes;
    };
    const expected = await outcomesOn(near);
    expect(expected.filter((each) => /^\d{5}$/.test(String(each)))).toEqual([
      '23503',
      '23514',
      '23505',
    ]);
    expect(await outcomesOn(far)).toEqual(expected);
  }),
);

test('the locks of a shipped statement last as long as its block or its savepoint', longTest, () =>
  withTenant(async ({ cluster, far, near }) => {
    const lock = (id: number): string =>
      `SELECT FROM accounts WHERE tenant = 1 AND id = ${id} FOR UPDATE`;
    const areFree = async (): Promise<boolean[]> => {
      const free = [];
      for (const id of [1, 2])
        free.push((await near.query(`${lock(id)} SKIP LOCKED`)).tag === 'SELECT 1');
      return free;
    };
    await far.query(`BEGIN; ${lock(1)}; SAVEPOINT a; ${lock(2)}`);
    await cluster.sleep(20_000);
    expect(await areFree()).toEqual([false, false]);
    await far.query('ROLLBACK TO a');
    expect(await areFree()).toEqual([false, true]);
    await far.query('COMMIT');
    expect(await areFree()).toEqual([true, true]);
  }),
);

test('a block whose shipped statement gets no response fails as a whole', longTest, () =>
  withTenant(async ({ cluster, far, near, hosts }) => {
    const update = 'UPDATE accounts SET n = n + 1 WHERE tenant = 1';
    await far.query(`BEGIN; ${update}; SAVEPOINT a`);
    const updating = far.query(update).catch((error: unknown) => error);
    await cluster.sleep(2.5 * latencyMs);
    cluster.network.reset(hosts.far, hosts.near);
    expect(await updating).toMatchObject({ sqlstate: '40001' });
    await expect(far.query('ROLLBACK TO a')).rejects.toMatchObject({ sqlstate: '40001' });
    await near.query(update);
    expect((await near.query(balances)).rows.join(' ')).toBe('11,0 11,0 11,0');
  }),
);

test.each(['FROM marks WHERE tenant = b FOR UPDATE', 'n FROM marks WHERE tenant = b'])(
  'stored code that has used another shard does not trust a deposed leader: %s',
  longTest,
  (use) =>
    withTenant(async ({ cluster, near, hosts, connect, roundTrips }) => {
      await near.query(`CREATE TABLE marks (tenant int PRIMARY KEY, n int) WITH (shard_key = tenant);
        INSERT INTO marks SELECT generate_series(1, 12), 0;
        CREATE FUNCTION look(a int, b int) RETURNS int LANGUAGE plpgsql AS $$ BEGIN
          PERFORM n FROM marks WHERE tenant = a;
          PERFORM pg_sleep(0.5);
          PERFORM ${use};
          RETURN (SELECT n FROM marks WHERE tenant = a);
        END $$`);
      // Find a tenant whose leader has no replica of tenant 1, and so cannot tell `near` of a new term.
      const all = await Promise.all(cluster.servers.map(connect));
      let found: { tenant: number; host: string } | undefined;
      for (const [i, sql] of all.entries()) {
        await sql.query(balances);
        if ((await roundTrips(sql, balances)) === 1) continue;
        for (let tenant = 2; tenant <= 12 && found === undefined; tenant++)
          if ((await roundTrips(sql, `UPDATE marks SET n = 0 WHERE tenant = ${tenant}`)) === 1)
            found = { tenant, host: cluster.servers[i]!.host };
      }
      const others = cluster.servers.filter(
        ({ host }) => ![hosts.near, found!.host].includes(host),
      );
      const writer = await connect(others[0]!);
      await writer.query(`BEGIN; UPDATE marks SET n = 7 WHERE tenant = ${found!.tenant}`);
      const { env } = cluster.servers.find(({ host }) => host === hosts.near)!;
      env.drift(0.1);
      const looking = near.query(`SELECT look(1, ${found!.tenant})`).then(
        ({ rows }) => rows.join(),
        (error: SqlFailure) => error.sqlstate,
      );
      await cluster.sleep(10 * latencyMs);
      const cut = cluster.network.partition(
        [hosts.near],
        others.map(({ host }) => host),
      );
      await cluster.sleep(3000);
      await writer.query('UPDATE marks SET n = 7 WHERE tenant = 1; COMMIT');
      await cluster.sleep(3000);
      cut.heal();
      env.drift(1);
      // With such a slow clock, the lease of its lock can expire.
      expect(['7', '40001']).toContain(await looking);
    }),
);

test('the stored code of a tenant takes at most three round trips on any node', longTest, () =>
  withTenant(async ({ cluster, connect, roundTrips }) => {
    const counts = [];
    for (const server of cluster.servers) {
      const sql = await connect(server);
      await sql.query('SELECT ten_updates(1)');
      counts.push(await roundTrips(sql, 'SELECT ten_updates(1)'));
    }
    expect(counts.sort((a, b) => a - b)).toEqual([2, 3, 3, 3, 3]);
  }),
);
