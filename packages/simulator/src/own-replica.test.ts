// A statement reads its own node's replica. These tests leave that replica behind, and check that no client notices.
import { byEffort, longTest } from '@themisdb/testing/effort';
import { describe, expect, test } from 'vitest';
import type { SqlConnection } from './sql/connection.ts';
import { countersIn, increment, withSqlCluster, type SqlCluster } from './testing/sql-cluster.ts';
import type { SimServer } from './world/sim-server.ts';

const hostsOf = (servers: readonly SimServer[]): string[] => servers.map(({ host }) => host);

async function valueOf(sql: SqlConnection, text: string): Promise<string> {
  return (await sql.query(text)).rows[0]![0]!;
}

/** Cuts some nodes off, and returns a connection to the others once they have committed a change to row 1. */
async function changeWithout(given: SqlCluster, cut: readonly SimServer[]): Promise<SqlConnection> {
  const { cluster, connect } = given;
  const others = cluster.servers.filter((server) => !cut.includes(server));
  cluster.network.partition(hostsOf(cut), hostsOf(others));
  const sql = await connect(others[0]!);
  for (;;) {
    const isDone = await sql.query('UPDATE t SET n = 7 WHERE id = 1').then(
      () => true,
      () => false,
    );
    if (isDone) return sql;
  }
}

const layouts = byEffort([{}], [{}, { shards: 3, hasWholeTables: true }]);

describe.each(layouts)('a follower that has not heard of the last commit, with %o', (layout) => {
  // The leader tells its followers of a commit only with its next message.
  const behind = (body: (other: SqlConnection, own: SqlConnection) => Promise<void>) => () =>
    withSqlCluster(layout, async ({ leader, followers, connect }) => {
      await body(await connect(leader), await connect(followers[0]!));
    });

  test(
    'reads and writes what the leader has',
    behind(async (other, own) => {
      await other.query('CREATE TABLE copies (n int); CREATE INDEX ON t (n)');
      let n = 0;
      for (const begin of ['', 'BEGIN', 'BEGIN ISOLATION LEVEL REPEATABLE READ']) {
        const afterChange = async (text: string): Promise<string> => {
          await other.query(`UPDATE t SET n = ${++n} WHERE id = 2`);
          await own.query(begin);
          const { rows, tag } = await own.query(text.replace('$n', String(n)));
          await own.query(begin && 'COMMIT');
          return rows[0]?.[0] ?? tag;
        };
        expect(await afterChange('SELECT n FROM t WHERE id = 2')).toBe(String(n));
        expect(await afterChange('UPDATE t SET n = n WHERE n = $n')).toBe('UPDATE 1');
        const sum = 'INSERT INTO copies SELECT sum(n) FROM t RETURNING n';
        expect(await afterChange(sum)).toBe(String(n));
        const byKey = 'INSERT INTO copies SELECT n FROM t WHERE id = 2 RETURNING n';
        expect(await afterChange(byKey)).toBe(String(n));
        const quotient = 'INSERT INTO copies SELECT 1 / (n - $n + 1) FROM t WHERE id = 2';
        expect(await afterChange(quotient)).toBe('INSERT 0 1');
      }
    }),
  );

  test(
    'uses the newest definitions',
    behind(async (other, own) => {
      await other.query('CREATE VIEW v AS SELECT id FROM t WHERE id = 1');
      for (const [change, text, expected] of [
        ['ALTER TABLE t ADD k int DEFAULT 7', 'SELECT * FROM t WHERE id = 1', '1,0,7'],
        ['ALTER TABLE t ALTER n TYPE bigint USING 5', `${increment(1)} RETURNING n`, '6'],
        ['CREATE OR REPLACE VIEW v AS SELECT id FROM t WHERE id = 2', 'TABLE v', '2'],
      ] as const) {
        await own.query(text);
        await other.query(change);
        expect((await own.query(text)).rows.join()).toBe(expected);
      }
    }),
  );

  test(
    'sends no notice about an outdated row',
    behind(async (other, own) => {
      await other.query(`CREATE TABLE copies (n int);
        CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN RAISE NOTICE 'n=%;', NEW.n; RETURN NEW; END$$;
        CREATE TRIGGER tell BEFORE INSERT ON copies FOR EACH ROW EXECUTE FUNCTION tell()`);
      await own.query('TABLE copies');
      for (const [begin, end] of [
        ['', ''],
        ['BEGIN', 'COMMIT'],
      ]) {
        await other.query(increment(1));
        await own.query(begin!);
        await own.query('INSERT INTO copies SELECT n FROM t WHERE id = 1');
        await own.query(end!);
      }
      expect(own.notices.map((text) => /n=\d+;/.exec(text)?.[0])).toEqual(['n=1;', 'n=2;']);
    }),
  );

  test(
    'skips no id when it repeats a write',
    behind(async (other, own) => {
      await own.query('CREATE TABLE children (id serial PRIMARY KEY, parent int REFERENCES t)');
      const ids = [];
      for (const [i, begin] of ['', 'BEGIN', '', 'BEGIN'].entries()) {
        await own.query(begin);
        await other.query(`INSERT INTO t VALUES (${4 + i}, 0)`);
        const parents = i < 2 ? `VALUES (${4 + i})` : 'SELECT id FROM t WHERE id > 5';
        ids.push(
          ...(await own.query(`INSERT INTO children (parent) ${parents} RETURNING id`)).rows,
        );
        await own.query(begin && 'COMMIT');
      }
      expect(ids.map(Number)).toEqual([1, 2, 3, 4, 5]);
    }),
  );

  test(
    'has the present triggers for a write without rows',
    behind(async (other, own) => {
      await own.query(`CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS
        $$BEGIN RAISE NOTICE 'fired'; RETURN NULL; END$$`);
      const create = 'CREATE TRIGGER tell BEFORE UPDATE ON t EXECUTE FUNCTION tell()';
      for (const begin of ['', 'BEGIN']) {
        const noticesAfter = async (change: string): Promise<number> => {
          await own.query(begin);
          await other.query(change);
          await own.query('UPDATE t SET n = 1 WHERE false');
          await own.query(begin && 'COMMIT');
          return own.notices.splice(0).length;
        };
        expect(await noticesAfter(create)).toBe(1);
        expect(await noticesAfter('DROP TRIGGER tell ON t')).toBe(0);
      }
    }),
  );

  test(
    'ends no session because of an outdated row',
    behind(async (other, own) => {
      await other.query('UPDATE t SET n = pg_backend_pid() WHERE id = 1');
      await countersIn(own);
      await other.query('DELETE FROM t WHERE id = 1');
      await own.query('DELETE FROM t WHERE id = 1 RETURNING pg_terminate_backend(n)');
      expect(await countersIn(other)).toEqual([0, 0]);
    }),
  );

  test(
    'drops its cached ids on DISCARD',
    behind(async (other, own) => {
      await own.query('CREATE SEQUENCE s CACHE 10');
      for (const [i, what] of ['SEQUENCES', 'ALL'].entries()) {
        await other.query(`SELECT setval('s', ${100 * (i + 1)})`);
        expect(await valueOf(own, "SELECT nextval('s')")).toBe(`${i + 1}01`);
        await own.query(`DISCARD ${what}`);
        for (const text of ["SELECT currval('s')", 'SELECT lastval()'])
          await expect(own.query(text)).rejects.toMatchObject({ sqlstate: '55000' });
      }
      expect(await valueOf(own, "SELECT nextval('s')")).toBe('211');
    }),
  );

  test(
    'sees after a lock what its last holder has committed',
    behind(async (other, own) => {
      await other.query(`CREATE FUNCTION total() RETURNS bigint LANGUAGE plpgsql AS $$
        BEGIN PERFORM FROM t WHERE id = 1 FOR UPDATE; RETURN (SELECT sum(n) FROM t); END$$`);
      await other.query(`BEGIN; SELECT FROM t WHERE id = 1 FOR UPDATE; ${increment(2)}`);
      await own.query('BEGIN; TABLE t');
      const [total] = await Promise.all([
        valueOf(own, 'SELECT total() FROM t WHERE id = 3'),
        other.query('SELECT pg_sleep(0.1); COMMIT'),
      ]);
      expect(total).toBe('1');
    }),
  );
});

test('a follower reads all shards as their leaders have them', longTest, () =>
  withSqlCluster({ shards: 4, engineMs: 40 }, async ({ cluster, connect }) => {
    const connections = await Promise.all(cluster.servers.map(connect));
    for (let n = 1; n <= 9; n++) {
      await connections[n % 3]!.query(`UPDATE t SET n = ${n}`);
      const lookup = 'SELECT b.n FROM t a JOIN t b ON b.id = a.id WHERE a.id > 0';
      expect((await connections[(n + 1) % 3]!.query(lookup)).rows.map(Number)).toEqual([n, n, n]);
    }
  }),
);

describe('a node that is cut off answers nothing', () => {
  const statements = [
    'SELECT n FROM t WHERE id = 1',
    'UPDATE t SET n = 1 WHERE n = 7',
    'BEGIN; SELECT n FROM t WHERE id = 1 FOR UPDATE',
    "SELECT nextval('numbers')",
  ];

  /** The old leader is paused during the election, so it still believes that it leads when the statements arrive. */
  async function expectRefusals(given: SqlCluster, cut: readonly SimServer[]): Promise<void> {
    const { cluster, leader, connect } = given;
    await (await connect(leader)).query('CREATE SEQUENCE numbers; SELECT 1');
    await (await connect(leader)).query("SELECT nextval('numbers')");
    const runs = await Promise.all(
      cut.flatMap((server) =>
        statements.map(async (text) => ({ text, sql: await connect(server) })),
      ),
    );
    await cluster.sleep(200);
    for (const server of cut) server.env.scheduler.pause();
    await changeWithout(given, cut);
    const outcomes = runs.map(({ sql, text }) =>
      sql.query(text).then(
        () => text,
        () => 'refused',
      ),
    );
    for (const server of cut) server.env.scheduler.resume();
    expect(new Set(await Promise.all(outcomes))).toEqual(new Set(['refused']));
  }

  test('as a deposed leader', longTest, () =>
    withSqlCluster({}, (given) => expectRefusals(given, [given.leader])),
  );

  test('as the follower of a deposed leader, among five', longTest, () =>
    withSqlCluster({ nodes: 5, settings: { 'cluster.replicas': 5 } }, (given) =>
      expectRefusals(given, [given.leader, given.followers[0]!]),
    ),
  );
});

test('a read does not share a check that has begun before it arrived', longTest, () =>
  withSqlCluster({}, async ({ cluster, leader, followers: [own], connect }) => {
    const [writer, early, late] = [await connect(leader), await connect(own!), await connect(own!)];
    await Promise.all([countersIn(early), countersIn(late)]);
    cluster.network.clog([leader.host], [own!.host], 200);
    const reading = countersIn(early);
    await cluster.sleep(20);
    await writer.query(increment(1));
    expect(await countersIn(late)).toEqual([1, 0, 0]);
    await reading;
  }),
);

test('a follower among five reads while one of the others is down', longTest, () =>
  withSqlCluster({ nodes: 5, settings: { 'cluster.replicas': 5 } }, async (given) => {
    const [own, ...others] = given.followers;
    const sql = await given.connect(own!);
    for (const other of others) {
      other.env.scheduler.pause();
      const startMs = given.cluster.nowMs;
      for (let n = 0; n < 20; n++) expect(await countersIn(sql)).toEqual([0, 0, 0]);
      expect(given.cluster.nowMs - startMs).toBeLessThan(400);
      other.env.scheduler.resume();
    }
  }),
);

test('a long transaction on a follower commits beside other writers', longTest, () =>
  withSqlCluster({}, async ({ cluster, leader, followers, connect }) => {
    const [other, own] = [await connect(leader), await connect(followers[0]!)];
    await own.query('BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT n FROM t WHERE id = 1');
    for (let n = 0; n < 40; n++, await cluster.sleep(500)) await other.query(increment(2));
    await own.query(`${increment(1)}; COMMIT`);
    expect(await countersIn(other)).toEqual([1, 40, 0]);
  }),
);

test.each([1, 4])(
  'ids rise across the nodes of %i shards, and through a failover',
  longTest,
  (shards) =>
    withSqlCluster({ shards }, async (given) => {
      const { cluster, leader, followers, connect } = given;
      const connections = await Promise.all(cluster.servers.map(connect));
      await connections[0]!.query('CREATE TABLE messages (id serial PRIMARY KEY)');
      const insert = async (sql: SqlConnection, rows: number): Promise<number[]> => {
        const text = `INSERT INTO messages SELECT FROM generate_series(1, ${rows}) RETURNING id`;
        const ids = (await sql.query(text)).rows.map(Number);
        await cluster.sleep(5);
        return ids;
      };
      const ids: number[] = [];
      for (const [i, rows] of [4, 1, 1, 70, 1, 3, 1].entries())
        ids.push(...(await insert(connections[i % 3]!, rows)));
      expect(ids).toEqual(ids.map((_, i) => i + 1));

      await connections[1]!.query("SELECT setval('messages_id_seq', 500)");
      expect(await insert(connections[2]!, 1)).toEqual([501]);

      const sql = await changeWithout(given, [leader]);
      await cluster.sleep(3000);
      const [afterFailover] = await insert(sql, 1);
      expect(afterFailover).toBeGreaterThan(501);
      cluster.network.heal();
      await cluster.sleep(5000);
      if (shards === 1)
        await cluster.client().request('POST', '/api/admin/transfer', { json: { to: leader.id } });
      const [later] = await insert(await connect(followers[1]!), 1);
      expect(later).toBeGreaterThan(afterFailover!);
    }),
);

test('changes of leader do not use up a short sequence', longTest, () =>
  withSqlCluster({}, async ({ cluster, leader, followers, connect }) => {
    const sql = await connect(leader);
    await sql.query('CREATE SEQUENCE seats MAXVALUE 20');
    const seats = [];
    for (const { id } of [...followers, leader]) {
      seats.push(await valueOf(sql, "SELECT nextval('seats')"));
      await cluster.client().request('POST', '/api/admin/transfer', { json: { to: id } });
      await cluster.sleep(200);
    }
    expect(seats).toEqual(['1', '2', '3']);
  }),
);

test('the ids that stored code draws on a follower follow those of other sessions', longTest, () =>
  withSqlCluster({}, async ({ cluster, leader, followers, connect }) => {
    const [sql, other] = [await connect(followers[0]!), await connect(leader)];
    await other.query('CREATE TABLE messages (id serial PRIMARY KEY, who text)');
    const running = sql.query(`DO $$ BEGIN
      FOR i IN 1..6 LOOP INSERT INTO messages (who) VALUES ('early'); END LOOP;
      PERFORM pg_sleep(2);
      INSERT INTO messages (who) VALUES ('late');
    END $$`);
    await cluster.sleep(1000);
    await other.query("INSERT INTO messages (who) VALUES ('other')");
    await running;
    const last = await other.query('SELECT id, who FROM messages WHERE id > 6 ORDER BY id');
    expect(last.rows.join(' ')).toBe('7,other 8,late');
  }),
);
