import { isThemisError, type Prng } from '@themisdb/base';
import { shardName } from '@themisdb/sharding';
import type { ServerCluster } from './server-cluster.ts';
import { addressOf, urlOf, type SimServer } from '../world/sim-server.ts';

interface Topology {
  readonly shards: readonly {
    readonly shard_id: string;
    readonly leader: number | null;
    readonly ranges: readonly { readonly first: string; readonly last: string }[];
  }[];
  readonly nodes: readonly {
    readonly id: number;
    readonly members?: readonly { readonly id: number }[];
    readonly shards?: readonly {
      readonly shard_id: string;
      readonly members: readonly { readonly id: number; readonly is_voter: boolean }[];
    }[];
  }[];
}

const replicas = 3;
const serversMax = 9;
const shardsMax = 8;
const settleMsMax = 300_000;

/**
 * Changes the cluster through the admin API, as an operator would: one command at a time, repeated until it
 * succeeds. Faults continue meanwhile.
 */
export class Operator {
  /** The servers that are not members, or whose machine is permanently lost. No faults are injected into them. */
  readonly retired: Set<SimServer> = new Set<SimServer>();
  /** The servers to which commands are sent. Default: all members, even those that are joining or leaving. */
  contacts: readonly SimServer[] | undefined;
  readonly #cluster: ServerCluster;
  readonly #prng: Prng;
  #shards: number;

  constructor(cluster: ServerCluster, shards: number) {
    this.#cluster = cluster;
    this.#prng = cluster.prng.fork();
    this.#shards = shards;
  }

  get members(): SimServer[] {
    return this.#cluster.servers.filter((server) => !this.retired.has(server));
  }

  /** Adds a node, removes one, or replaces one whose machine is lost. */
  async changeNodes(): Promise<void> {
    const { marks, servers } = this.#cluster;
    const leaving = this.#prng.pick(this.members);
    const type = this.#prng.pick(['add', 'remove', 'replace'] as const);
    if (type === 'remove' ? this.members.length <= replicas : servers.length >= serversMax) return;
    if (type === 'replace') this.retire(leaving);
    if (type === 'remove') {
      await this.#command('/api/admin/members', { type, id: leaving.id });
      this.retire(leaving);
    } else await this.addNode(type === 'replace' ? leaving : undefined);
    marks.hit(`the manager completed a node change: ${type}`);
  }

  async addNode(replaced?: SimServer): Promise<void> {
    const { id } = this.#cluster.startJoining();
    await this.#command('/api/admin/nodes', { id, address: addressOf(id), url: urlOf(id) });
    const change = replaced ? { type: 'replace', id: replaced.id, by: id } : { type: 'add', id };
    await this.#command('/api/admin/members', change);
  }

  /** Switches a server off for good. */
  retire(server: SimServer): void {
    this.retired.add(server);
    server.stop('power failure');
  }

  /** Adds a shard, and moves its share of the ring to it. */
  async addShard(): Promise<void> {
    if (this.#shards === shardsMax) return;
    await this.#command('/api/admin/shards', { shard_id: shardName(++this.#shards), empty: true });
    await this.#command('/api/admin/rebalance', {});
    this.#cluster.marks.hit('the manager added a shard');
  }

  /** Starts to split the shard that owns the most ring tokens. */
  async split(): Promise<void> {
    if (this.#shards === shardsMax) return;
    await this.untilBalanced();
    const jobs = await this.#lastJob();
    await this.#until('a split', async () => {
      // The response to an earlier attempt may have been lost.
      if ((await this.#lastJob()) > jobs) return undefined;
      const { shards } = await this.#client().request<Topology>('GET', '/api/admin/cluster');
      const [largest] = shards.toSorted((a, b) => tokensOf(b) - tokensOf(a));
      const json = { from: largest!.shard_id };
      await this.#client().request('POST', '/api/v1/reshard/split', { json });
      return undefined;
    });
    await this.#until('the number of shards', async () => {
      const { shards } = await this.#client().request<Topology>('GET', '/api/admin/cluster');
      this.#shards = Math.max(this.#shards, shards.length);
      return undefined;
    });
    this.#cluster.marks.hit('the manager began a split');
  }

  untilBalanced(): Promise<void> {
    const path = '/api/admin/rebalance';
    return this.#until(path, async () => {
      const balance = await this.#client().request<{ state: string }>('GET', path);
      return balance.state === 'balanced' ? undefined : JSON.stringify(balance);
    });
  }

  /** Waits until the manager has no work left, and checks the placement. */
  async checkPlacement(): Promise<void> {
    const { violations } = this.#cluster;
    await this.untilBalanced();
    await this.#until('the placement', async () =>
      this.#faultOf(await this.#client().request<Topology>('GET', '/api/admin/cluster')),
    );
    for (const { id } of this.members) {
      const { shards } = await this.#cluster
        .client({ urls: [urlOf(id)] })
        .request<{ shards: { faults: object[] }[] }>('POST', '/api/admin/verify');
      const faults = shards.flatMap((shard) => shard.faults);
      violations.check(faults.length === 0, 'replicas are intact', () => JSON.stringify(faults));
    }
  }

  async #lastJob(): Promise<number> {
    let id = 0;
    await this.#until('the last job', async () => {
      const { job } = await this.#client().request<{ job?: { id: number } }>(
        'GET',
        '/api/admin/rebalance',
      );
      id = job?.id ?? 0;
      return undefined;
    });
    return id;
  }

  #faultOf({ shards, nodes }: Topology): string | undefined {
    const ids = this.members.map(({ id }) => id);
    if (shards.length !== this.#shards) return `${shards.length} of ${this.#shards} shards exist`;
    for (const { shard_id: name, leader } of shards) {
      const replicaOn = (id: number | null) =>
        nodes.find((node) => node.id === id)?.shards?.find((each) => each.shard_id === name);
      const members = replicaOn(leader)?.members.map(({ id }) => id) ?? [];
      const holders = ids.filter((id) => replicaOn(id) !== undefined);
      const wanted = name === shardName(1) ? ids.length : Math.min(replicas, ids.length);
      if (members.length !== wanted || String(members.sort()) !== String(holders.sort()))
        return `${name} has the members ${members.join()} and replicas on ${holders.join()}`;
    }
    return undefined;
  }

  #command(path: string, json: object): Promise<void> {
    const what = `${path} ${JSON.stringify(json)}`;
    this.#cluster.note(`operator ${what}`);
    return this.#until(what, async () => {
      await this.#client().request('POST', path, { json });
      return undefined;
    });
  }

  /** Repeats `attempt` until it returns no problem and no error. */
  async #until(what: string, attempt: () => Promise<string | undefined>): Promise<void> {
    const cluster = this.#cluster;
    for (const endMs = cluster.nowMs + settleMsMax; ; await cluster.sleep(500)) {
      const problem = await attempt().catch((error: unknown) => {
        if (!isThemisError(error)) throw error;
        return `${error.code}: ${error.message}`;
      });
      if (problem === undefined) return;
      cluster.note(`operator waits: ${problem}`);
      cluster.violations.check(
        cluster.nowMs < endMs,
        'the manager completes its work',
        () => `${what}: ${problem}`,
      );
    }
  }

  #client(): ReturnType<ServerCluster['client']> {
    const urls = [urlOf(this.#prng.pick(this.contacts ?? this.members).id)];
    return this.#cluster.client({ urls, timeoutMs: 20_000 });
  }
}

function tokensOf({ ranges }: Topology['shards'][number]): number {
  return ranges.reduce((sum, { first, last }) => sum + parseInt(last, 16) - parseInt(first, 16), 0);
}
