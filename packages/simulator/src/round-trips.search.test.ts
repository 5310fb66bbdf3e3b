import { expect, test } from 'vitest';
import { urlOf, type SimServer } from './world/sim-server.ts';
import { countersIn, increment, withSqlCluster, type SqlCluster } from './testing/sql-cluster.ts';

const oneWayMs = 20;
const latencyMs = [oneWayMs, oneWayMs] as const;
const threeUpdates = ['BEGIN', increment(1), increment(2), increment(3), 'COMMIT'];

/** Counts the round trips between nodes for which a client of `server` waits. */
async function roundTrips(
  { cluster, connect }: SqlCluster,
  server: SimServer,
  statements: readonly string[],
): Promise<number> {
  const sql = await connect(server);
  for (const text of statements) await sql.query(text);
  await cluster.sleep(500);
  const startMs = cluster.nowMs;
  for (const text of statements) await sql.query(text);
  return Math.round((cluster.nowMs - startMs) / (2 * oneWayMs)) - statements.length;
}

test('with one shard, a follower adds one round trip to each update and to the commit', () =>
  withSqlCluster({ latencyMs }, async (given) => {
    const { leader, followers } = given;
    expect(await roundTrips(given, leader, [increment(1)])).toBe(1);
    expect(await roundTrips(given, followers[0]!, [increment(1)])).toBe(2);
    expect(await roundTrips(given, leader, threeUpdates)).toBe(1);
    expect(await roundTrips(given, followers[0]!, threeUpdates)).toBe(5);
  }));

test('an update after a locking read takes no round trip', () =>
  withSqlCluster({ latencyMs }, async (given) => {
    const statements = ['BEGIN', 'SELECT n FROM t WHERE id = 1 FOR UPDATE', increment(1), 'COMMIT'];
    expect(await roundTrips(given, given.leader, statements)).toBe(2);
    expect(await roundTrips(given, given.followers[0]!, statements)).toBe(3);
  }));

test('with eight shards, three updates take at most ten round trips on every node', () =>
  withSqlCluster({ latencyMs, shards: 8 }, async (given) => {
    for (const server of given.cluster.servers)
      expect(await roundTrips(given, server, threeUpdates)).toBeLessThanOrEqual(10);
  }));

test('a follower writes from its own replica only if that is current', () =>
  withSqlCluster({}, async ({ cluster, leader, followers, connect }) => {
    const stale = followers[0]!;
    const [atLeader, atFollower] = [await connect(leader), await connect(stale)];
    const local = cluster.client({ urls: [urlOf(stale.id)], consistency: 'eventual' });
    const setFive = 'UPDATE t SET n = 5 WHERE id = 1';
    const cases: [missed: string, statement: string, tag: string, after: number[]][] = [
      [setFive, increment(1), 'UPDATE 1', [6]],
      [setFive, `${increment(1)} AND n = 5`, 'UPDATE 1', [6]],
      [setFive, `${increment(1)} AND n = 0`, 'UPDATE 0', [5]],
      [setFive, 'UPDATE t SET n = 0 WHERE id = 1', 'UPDATE 1', [0]],
      [setFive, 'UPDATE t SET n = n - 1 WHERE id = 1', 'UPDATE 1', [4]],
      [setFive, 'UPDATE t SET n = 10 / n WHERE id = 1', 'UPDATE 1', [2]],
      [setFive, 'INSERT INTO t SELECT 2, n FROM t WHERE id = 1', 'INSERT 0 1', [5, 5]],
      ['INSERT INTO t VALUES (2, 0)', increment(2), 'UPDATE 1', [0, 1]],
      ['INSERT INTO t VALUES (2, 0)', 'UPDATE t SET n = n + 1', 'UPDATE 2', [1, 1]],
      ['DELETE FROM t', increment(1), 'UPDATE 0', []],
      ['DELETE FROM t', 'INSERT INTO t VALUES (1, 7)', 'INSERT 0 1', [7]],
      ['DELETE FROM t', 'INSERT INTO t VALUES (1, 7) ON CONFLICT DO NOTHING', 'INSERT 0 1', [7]],
    ];
    for (const [missed, statement, tag, after] of cases) {
      const fallBehind = async (): Promise<unknown[]> => {
        await atLeader.query('DELETE FROM t; INSERT INTO t VALUES (1, 0)');
        await cluster.sleep(200);
        // The follower learns of this commit only with the next message, which can be a heartbeat.
        await atLeader.query(missed);
        return local.query('FOR row IN t RETURN row.n').all();
      };
      if ((await fallBehind()).join() !== '0') expect(await fallBehind()).toEqual([0]);
      expect((await atFollower.query(statement)).tag, statement).toBe(tag);
      expect(await countersIn(atLeader), statement).toEqual(after);
    }
  }));
