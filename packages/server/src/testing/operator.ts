import { expect } from 'vitest';
import type { ConfigInput } from '../config/config.ts';
import { SimulatedCluster, type SimulatedNode } from './simulated-cluster.ts';
import { TestCluster, type TestClusterOptions, type TestNode } from './test-cluster.ts';
import type { TestResponse } from './test-server.ts';

const items = 600;

type AnyNode = TestNode | SimulatedNode;

interface ClusterOf<Node> {
  readonly nodes: readonly Node[];
  startUnlisted(flags?: ConfigInput['flags']): Promise<Node>;
  isRunning(node: Node): boolean;
  untilReady(node: Node): Promise<void>;
  addressOf(node: Node): string;
  sleep(delayMs: number): Promise<void>;
}

export type RealOperator = Operator<TestNode, TestCluster>;

/** Administers, over HTTP, a cluster that started as one node with a collection `items`. */
export class Operator<Node extends AnyNode, Cluster extends ClusterOf<Node>> {
  readonly cluster: Cluster;

  private constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  static async start(
    flags: ConfigInput['flags'] = {},
    options: TestClusterOptions = {},
  ): Promise<RealOperator> {
    const timing = { 'cluster-manage-ms': 200, 'cluster-leader-wait-ms': 20_000 };
    const cluster = await TestCluster.start(0, { engine: 'rocksdb', ...timing, ...flags }, options);
    return new Operator<TestNode, TestCluster>(cluster).#startFirstNode();
  }

  static async simulate(
    settings: ConfigInput['flags'] = {},
  ): Promise<Operator<SimulatedNode, SimulatedCluster>> {
    const timing = { 'cluster.manageMs': 200, 'cluster.leaderWaitMs': 20_000 };
    const cluster = await SimulatedCluster.start(0, { ...timing, ...settings });
    return new Operator<SimulatedNode, SimulatedCluster>(cluster).#startFirstNode();
  }

  async #startFirstNode(): Promise<this> {
    const first = await this.cluster.startUnlisted();
    await first.send('POST', '/collections', { json: { name: 'items' } });
    await first.send('POST', '/collections/items/indexes', { json: { fields: ['n'] } });
    await first.aql(
      `FOR n IN 1..${items} INSERT {_key: TO_STRING(n), n, pad: REPEAT("x", 200)} INTO items`,
    );
    return this;
  }

  /** The first running node. */
  get node(): Node {
    return this.cluster.nodes.find((node) => this.cluster.isRunning(node))!;
  }

  /** A path without a leading slash is relative to `/api/admin/`. */
  post(path: string, json?: object): Promise<TestResponse> {
    return this.node.send('POST', path.startsWith('/') ? path : `/api/admin/${path}`, { json });
  }

  async order(path: string, json?: object): Promise<TestResponse['json']> {
    const response = await this.post(path, json);
    expect(response.status, response.text).toBe(200);
    return response.json;
  }

  async expectRefusal(path: string, json: object | undefined, why: RegExp): Promise<void> {
    const { code, json: body } = await this.post(path, json);
    expect(`${code}: ${body.error?.message}`).toMatch(why);
  }

  placeOf(node: Node): object {
    return { id: node.id, address: this.cluster.addressOf(node), url: node.url };
  }

  async addNode(flags: ConfigInput['flags'] = {}, locality: object = {}): Promise<Node> {
    const node = await this.cluster.startUnlisted(flags);
    await this.order('nodes', { ...this.placeOf(node), ...locality });
    await this.order('members', { type: 'add', id: node.id });
    return node;
  }

  /** Polls until the response satisfies a condition. */
  async until(
    path: string,
    isWanted: (json: TestResponse['json']) => unknown,
  ): Promise<TestResponse['json']> {
    for (;;) {
      const { status, json } = await this.node.send('GET', `/api/admin/${path}`);
      if (status === 200 && isWanted(json)) return json;
      await this.cluster.sleep(50);
    }
  }

  untilBalanced(): Promise<TestResponse['json']> {
    return this.until('rebalance', ({ state }) => state === 'balanced');
  }

  /** Waits until the leader of the shard has these members. */
  async untilHeldBy(shard: number, ids: readonly number[]): Promise<void> {
    type Held = { shard_id: string; role: string; members: { id: number }[] };
    await this.until('cluster', ({ nodes }: { nodes: { shards?: Held[] }[] }) =>
      nodes
        .flatMap(({ shards = [] }) => shards)
        .filter(({ shard_id, role }) => shard_id === `shard-00${shard}` && role === 'leader')
        .some(({ members }) => String(members.map(({ id }) => id).sort()) === String(ids)),
    );
  }

  async expectAllItems(node: Node = this.node): Promise<void> {
    await this.cluster.untilReady(node);
    const { json, text } = await node.aql('RETURN SUM(FOR i IN items FILTER i.n > 0 RETURN i.n)');
    expect(json.results, text).toEqual([(items * (items + 1)) / 2]);
  }
}
