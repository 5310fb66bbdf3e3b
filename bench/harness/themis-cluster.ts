import { execFile } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { ThemisClient } from '@themisdb/client';
import { Network } from '@themisdb/testing/proxies';
import {
  findLeader,
  findShardLeader,
  ServerCluster,
  type ServerClusterOptions,
} from '@themisdb/testing/server-cluster';
import type { ServerProcess } from '@themisdb/testing/server-process';
import { sum } from './percentiles.ts';
import type { Context } from './workload.ts';

export interface ThemisCluster {
  readonly nodes: readonly ServerProcess[];
  /** A client that knows all nodes and retries persistently. */
  readonly client: ThemisClient;
  readonly network: Network | undefined;
  leader(shard?: number): Promise<ServerProcess>;
  createCollection(name: string): Promise<void>;
  /** The processor time of all nodes. */
  cpuSeconds(): number;
  startRouter(): Promise<ServerProcess>;
  /** Starts and registers a node that is not a member yet. Returns its id. */
  startJoining(): Promise<number>;
  /** Stops a node that has been removed from the cluster. */
  retire(node: ServerProcess): Promise<void>;
  /** Runs `themisdb verify-shards`, and rejects if that finds a fault. */
  verifyShards(): Promise<void>;
  stop(): Promise<void>;
}

export interface ThemisClusterOptions extends Pick<
  ServerClusterOptions,
  'nodeFlagsOf' | 'mayGrow'
> {
  /** Whether the nodes reach each other through proxies, which `network` controls. */
  readonly hasProxies?: boolean;
  readonly shards?: number;
  readonly settings?: Readonly<Record<string, unknown>>;
  /** Whether the client combines concurrent calls into batches. Default true. */
  readonly coalesces?: boolean;
}

/** Resolves when the nodes are ready and leadership is spread about evenly. */
export async function startThemisCluster(
  { folder, command }: Context,
  count: number,
  { shards = 1, settings, coalesces = true, hasProxies, ...rest }: ThemisClusterOptions = {},
): Promise<ThemisCluster> {
  const config = { ...settings, ...(shards > 1 && { 'cluster.shards': shards }) };
  let network: Network | undefined;
  const servers = await ServerCluster.make({
    ...rest,
    ...(hasProxies && { openLinks: async (ports) => (network = await Network.open(ports)) }),
    folder: mkdtempSync(join(folder, 'cluster-')),
    nodes: count,
    config,
    command,
  });
  const { nodes } = servers;
  const started: ServerProcess[] = [];
  const start = async (server: ServerProcess): Promise<ServerProcess> => {
    started.push(server);
    server.start();
    await server.untilReady();
    return server;
  };
  try {
    await Promise.all(nodes.map(start));
    if (count > 1 && shards > 1) await untilSpread(nodes, shards);
  } catch (error) {
    await Promise.all(nodes.map((node) => node.kill()));
    throw error;
  }
  const client = new ThemisClient({
    urls: nodes.map(({ url }) => url),
    timeoutMs: 300_000,
    coalesceReads: coalesces,
    coalesceWrites: coalesces,
  });
  return {
    nodes,
    client,
    network,
    leader: (shard = 1) => leaderOf(nodes, shard),
    createCollection: async (name) => void (await client.createCollection({ name })),
    cpuSeconds: () => nodes.reduce((sum, node) => sum + node.cpuSeconds(), 0),
    startRouter: async () => start(await servers.makeRouter()),
    startJoining: async () => {
      const json = await servers.add();
      started.push(nodes.at(-1)!);
      nodes.at(-1)!.start();
      await client.request('POST', '/api/admin/nodes', { json });
      return json.id;
    },
    retire: async (node) => {
      nodes.splice(nodes.indexOf(node), 1);
      await node.stop();
    },
    verifyShards: async () => {
      await Promise.all(nodes.map((node) => node.untilReady()));
      await promisify(execFile)(process.execPath, [
        command,
        'verify-shards',
        '--url',
        nodes[0]!.url,
      ]);
    },
    stop: async () => {
      await client.close();
      await Promise.all(started.map((server) => server.stop()));
      await network?.close();
    },
  };
}

async function untilSpread(nodes: readonly ServerProcess[], shards: number): Promise<void> {
  for (let attempt = 0; attempt < 60; attempt++) {
    const response = await fetch(`${nodes[0]!.url}/api/admin/cluster`);
    const { shards: all = [] } = (await response.json()) as { shards?: { leader_url?: string }[] };
    const counts = nodes.map(({ url }) => all.filter((shard) => shard.leader_url === url).length);
    if (sum(counts) === shards && Math.max(...counts) - Math.min(...counts) <= 1) return;
    await sleep(1000);
  }
  console.error('  the leaders have not spread evenly within a minute: measured as they are');
}

async function leaderOf(nodes: readonly ServerProcess[], shard: number): Promise<ServerProcess> {
  for (let attempt = 0; attempt < 300; attempt++) {
    const leader = await (shard === 1 ? findLeader(nodes) : findShardLeader(nodes, shard));
    if (leader !== undefined) return nodes[leader]!;
    await sleep(100);
  }
  throw new Error(`no node of ThemisDB led shard ${shard} within 30 s`);
}
