import { ServerCluster, findLeader } from '@themisdb/testing/server-cluster';
import type { ServerProcess } from '@themisdb/testing/server-process';
import { until } from '@themisdb/testing/until';

/** A three-node cluster whose leader can be killed in the middle of a case. */
export class FailingCluster {
  readonly #nodes: readonly ServerProcess[];
  #isOver = false;

  private constructor(nodes: readonly ServerProcess[]) {
    this.#nodes = nodes;
  }

  static async start(
    folder: string,
    { shards }: { readonly shards: number },
  ): Promise<FailingCluster> {
    const variablesOf = (): Record<string, string> => ({ THEMIS_CLUSTER_SHARDS: String(shards) });
    const { nodes } = await ServerCluster.make({ folder, nodes: 3, variablesOf });
    for (const node of nodes) node.start();
    const cluster = new FailingCluster(nodes);
    try {
      await Promise.all(nodes.map((node) => node.untilReady()));
      // Wait until the leaders are balanced, because a leadership transfer would abort the open
      // transactions of a case.
      if (shards >= nodes.length)
        await until(
          () => cluster.#leadsByNode(),
          (leads) => leads.every(Boolean),
          { pauseMs: 100 },
        );
    } catch (error) {
      await cluster.stop();
      throw error;
    }
    return cluster;
  }

  get urls(): string[] {
    return this.#nodes.map(({ url }) => url);
  }

  /** Kills the leader as soon as the attribute `n` of `things/counter` has reached `count`. */
  async killLeaderAt(count: number, namespace: string): Promise<void> {
    await until(
      () => this.#counter(namespace),
      (n) => this.#isOver || n >= count,
      { pauseMs: 50, timeoutMs: Infinity },
    );
    const leader = await findLeader(this.#nodes);
    if (!this.#isOver && leader !== undefined) await this.#nodes[leader]!.kill();
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#nodes.map((node) => node.kill()));
  }

  /** Whether each node leads a shard. Once all do, no leadership will be transferred. */
  #leadsByNode(): Promise<boolean[]> {
    const leads = this.urls.map(async (url) =>
      /^themis_raft_is_leader\S* 1$/m.test(await (await fetch(`${url}/metrics`)).text()),
    );
    return Promise.all(leads);
  }

  async #counter(namespace: string): Promise<number> {
    try {
      const headers = { 'x-themis-namespace': namespace };
      const response = await fetch(`${this.urls[0]}/entity/things/counter`, { headers });
      return ((await response.json()) as { n?: number }).n ?? 0;
    } catch {
      return 0;
    }
  }
}
