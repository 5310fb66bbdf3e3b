import type { ClientOptions, ThemisClient } from '@themisdb/client';
import { entriesOfBlock, readRun } from '@themisdb/kv';
import type { PlacementRequest, PlacementStatus } from '@themisdb/protocol';
import { ServerCluster, type ServerClusterOptions } from '../servers/server-cluster.ts';
import { SqlConnection } from '../sql/connection.ts';
import { addressOf, urlOf, type SimServer } from '../world/sim-server.ts';
import { segmentLimits } from '../world/index-kinds.ts';

export const regions = ['us', 'eu', 'ap'] as const;
type Region = (typeof regions)[number];

const roundTripMs = 80;
const path = '/api/admin/placement';

/** Nine servers in three regions, each in a datacenter of its own. */
export class RegionCluster extends ServerCluster {
  constructor(seed = 1, machine: ServerClusterOptions['machine'] = {}) {
    super({
      seed,
      machine,
      nodes: 9,
      shards: 1,
      settings: { 'cluster.shards': 1 },
      replicaOptions: { segmentLimits },
    });
  }

  override async start(): Promise<void> {
    const peers = Array.from({ length: 9 }, (_, n) => {
      const id = n + 1;
      return {
        id,
        address: addressOf(id),
        url: urlOf(id),
        region: regions[Math.floor(n / 3)],
        datacenter: `dc${id}`,
      };
    });
    // This is the form in which a configuration file gives the peers.
    for (const _ of peers) this.addServer({ 'cluster.peers': peers as never });
    for (const region of regions) this.network.clog(...this.borderOf(region), roundTripMs / 2);
    for (const server of this.servers) while (!(await this.isReady(server))) await this.sleep(100);
  }

  in(region: Region): readonly SimServer[] {
    return this.servers.filter((_, n) => regions[Math.floor(n / 3)] === region);
  }

  outside(region: Region): readonly SimServer[] {
    return this.servers.filter((server) => !this.in(region).includes(server));
  }

  /** The hosts inside and outside of a region. */
  borderOf(region: Region): [string[], string[]] {
    return [this.in(region).map(({ host }) => host), this.outside(region).map(({ host }) => host)];
  }

  clientAt({ id }: SimServer, options: ClientOptions = {}): ThemisClient {
    return this.client({ urls: [urlOf(id)], ...options });
  }

  async sqlAt(server: SimServer, database = 'postgres', user = 'postgres'): Promise<SqlConnection> {
    const connection = new SqlConnection(this, server, 'test');
    await connection.logIn({ database, user });
    return connection;
  }

  setPolicy(json: PlacementRequest): Promise<PlacementStatus> {
    return this.client().request('POST', path, { json });
  }

  async policies(): Promise<PlacementStatus['policies']> {
    return (await this.client().request<PlacementStatus>('GET', path)).policies;
  }

  async place(json: PlacementRequest): Promise<void> {
    await this.setPolicy(json);
    await this.untilMet();
  }

  async untilMet(): Promise<void> {
    for (const endMs = this.nowMs + 120_000; ; await this.sleep(1000)) {
      const unmet = (await this.policies()).find(({ is_met }) => !is_met);
      if (unmet === undefined) return;
      if (this.nowMs > endMs) throw new Error(unmet.problem);
    }
  }

  /** Counts the round trips between regions for which the second call of `work` waits. */
  async roundTrips(work: () => Promise<unknown>): Promise<number> {
    await work();
    await this.sleep(200);
    const startMs = this.nowMs;
    await work();
    return Math.round((this.nowMs - startMs) / roundTripMs);
  }

  /** Lists the files and engines that contain a text. Sorted runs are also searched in decoded form. */
  async copiesOf(text: string, servers: readonly SimServer[]): Promise<string[]> {
    const has = (bytes: Uint8Array): boolean => Buffer.from(bytes).includes(text);
    const found = new Set<string>();
    for (const { id, env, engine } of servers) {
      for (const file of env.disk.files()) {
        const bytes = env.disk.peek(file.path);
        const entries =
          file.path.startsWith('state/runs/') && bytes.length > 0
            ? entriesOfBlock(readRun(bytes))
            : [];
        if (has(bytes) || entries.some(({ key, value }) => has(key) || has(value)))
          found.add(`node ${id}: ${file.path}`);
      }
      for await (const batch of engine.scan({}))
        for (const { key, value } of batch)
          if (has(key) || has(value))
            found.add(`node ${id}: key ${Buffer.from(key).toString('hex', 0, 10)}`);
    }
    return [...found];
  }
}
