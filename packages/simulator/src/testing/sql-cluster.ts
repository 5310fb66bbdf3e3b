import { ServerCluster, type ServerClusterOptions } from '../servers/server-cluster.ts';
import { urlOf, type SimServer } from '../world/sim-server.ts';
import { SqlConnection } from '../sql/connection.ts';

export interface SqlCluster {
  readonly cluster: ServerCluster;
  /** The leader of the first ring range at the start. */
  readonly leader: SimServer;
  readonly followers: readonly SimServer[];
  readonly connect: (server: SimServer) => Promise<SqlConnection>;
}

/** Runs a test on three simulated servers, whose table `t (id, n)` has the rows 1 to 3 with `n = 0`. */
export function withSqlCluster(
  options: Partial<ServerClusterOptions>,
  body: (given: SqlCluster) => Promise<void>,
): Promise<void> {
  const cluster = new ServerCluster({ seed: 1, nodes: 3, shards: 1, ...options });
  const connect = async (server: SimServer): Promise<SqlConnection> => {
    const connection = new SqlConnection(cluster, server, 'test');
    await connection.logIn();
    return connection;
  };
  return cluster.run(async () => {
    await cluster.start();
    const { servers } = cluster;
    const sql = await connect(servers[0]!);
    await sql.query('CREATE TABLE t (id int PRIMARY KEY, n int CHECK (n >= 0))');
    await sql.query('INSERT INTO t VALUES (1, 0), (2, 0), (3, 0)');
    // Wait until the leaders have been balanced over the nodes.
    await cluster.sleep(options.shards === undefined ? 500 : 10_000);
    const { ranges } = await cluster
      .client()
      .request<{ ranges: { leader_url?: string }[] }>('GET', '/v1/shard-map');
    const leader = servers.find(({ id }) => urlOf(id) === ranges[0]!.leader_url)!;
    await body({ cluster, leader, followers: servers.filter((each) => each !== leader), connect });
  });
}

export const increment = (id: number): string => `UPDATE t SET n = n + 1 WHERE id = ${id}`;

export async function countersIn(sql: SqlConnection): Promise<number[]> {
  return (await sql.query('SELECT n FROM t ORDER BY id')).rows.map(Number);
}
