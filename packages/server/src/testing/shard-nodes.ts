import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { hasCode, objectFrom, silentLog, type Env } from '@themisdb/base';
import {
  Cluster,
  ClusterIdentity,
  ClusterNodes,
  nodeStatus,
  ShardAccess,
  StateCopy,
  type NodeAddress,
} from '@themisdb/cluster';
import type { Replica } from '@themisdb/replication';
import { runTransaction } from '@themisdb/storage';
import { freePorts } from '@themisdb/testing/server-process';
import { expect } from 'vitest';
import { until } from '@themisdb/testing/until';
import { ShardedNode } from '../node/cluster/sharded-node.ts';
import { makeConfig } from '../config/config.ts';
import { makeNodeEnv, nodeNetwork } from '../env/index.ts';
import type { NodeData } from '../contract/node-data.ts';
import { openData } from '../node/storage/open.ts';

const timing = { tickMs: 20, heartbeatMs: 60, electionMs: 1000 };

/** A node in this process, without HTTP, whose data is in memory. */
export interface TestNode {
  readonly id: number;
  readonly data: NodeData;
  readonly cluster: Cluster;
  /** Has the snapshots that it receives. A node that starts clears those of its folder, so none can be shared. */
  readonly folder: string;
}

export async function addressesFor(count: number): Promise<readonly NodeAddress[]> {
  return (await freePorts(count)).map((port, n) => ({
    id: n + 1,
    address: `127.0.0.1:${port}`,
    url: `http://node${n + 1}`,
  }));
}

export interface StartNodeOptions {
  readonly id: number;
  readonly shards: number;
  /** The nodes that this node knows, including itself. */
  readonly known: readonly NodeAddress[];
  /** The initial members. Default: all known nodes. */
  readonly members?: readonly number[];
  readonly replicas?: number;
}

export async function startNode({
  id,
  shards: shardCount,
  known,
  members = known.map((node) => node.id),
  replicas = 3,
}: StartNodeOptions): Promise<TestNode> {
  const folder = mkdtempSync(join(tmpdir(), 'themis-shard-node-'));
  const env: Env = makeNodeEnv({ dataRoot: folder, log: silentLog });
  const identity = await ClusterIdentity.open(env);
  await identity.adopt('5'.repeat(32));
  const links = await ClusterNodes.open({
    identity,
    env,
    network: nodeNetwork,
    clusterId: 'shards',
    nodeId: id,
    listen: known.find((node) => node.id === id)!.address,
    nodes: known,
    onBug: (error) => expect.unreachable(String(error)),
  });
  const { ids, transport } = links;
  const peers = ids.filter((peer) => peer !== id);
  let access: ShardAccess | undefined;
  const data = await openData('unused', {
    engine: 'memory',
    env,
    shards: shardCount,
    member: { nodeId: id, replicas, members, peers },
    replication: { transport, timing },
    connectShards: (opened, shardCount) => {
      access = new ShardAccess({
        env,
        nodes: links,
        replicas: opened,
        shardCount,
        leaderWaitMs: 5000,
      });
      return access.shards;
    },
  });
  const cluster = new Cluster({
    disk: data.diskHealth,
    env,
    nodes: links,
    shards: access!.leaderships,
    run: `run${id}`,
    leaderWaitMs: 5000,
  });
  const config = makeConfig({ 'cluster.manageMs': 200 });
  const copy = new StateCopy();
  const sharded = new ShardedNode({
    config: { ...config, cluster: { ...config.cluster, replicas } },
    data,
    cluster,
    shards: access!,
    copy,
    external: undefined,
    onReplica: () => undefined,
  });
  links.service = {
    ...cluster.service,
    take: () => Promise.reject(new Error('no requests here')),
    shard: access!.server,
    status: (knownShardsVersion) => ({
      ...nodeStatus({
        replicas: data.shards,
        shardCount: data.shardCount,
        readiness: cluster.readiness,
        store: data.store,
        version: 'test',
        shardsVersion: cluster.shardsVersion,
        knownShardsVersion,
      }),
      ...sharded.report(),
    }),
  };
  return { id, data, cluster, folder };
}

export async function stop({ data, cluster, folder }: TestNode): Promise<void> {
  cluster.manager!.close();
  await data.close();
  await cluster.close();
  rmSync(folder, { recursive: true, force: true });
}

/** The leader of each shard, once all these nodes agree on all of them. */
export async function leaders(of: readonly TestNode[]): Promise<number[]> {
  const known = of.map(({ id }) => id);
  const readViews = (): number[][] =>
    of
      // A node that waits to be added knows no leader.
      .filter(({ cluster }) => cluster.leadership.isMember)
      .map(({ cluster }) => [...cluster.shards.values()].map(({ leader }) => leader ?? 0));
  const agree = (views: number[][]): boolean =>
    views.every(
      (view) => String(view) === String(views[0]) && view.every((id) => known.includes(id)),
    );
  return (await until(readViews, agree))[0]!;
}

/** Runs `work` on the shard's leader, and retries if leadership has just changed. */
export async function atLeader(
  of: readonly TestNode[],
  shard: number,
  work: (node: TestNode) => Promise<void>,
): Promise<void> {
  const attempt = async (): Promise<unknown> => {
    const leader = (await leaders(of))[shard - 1];
    try {
      await work(of.find(({ id }) => id === leader)!);
      return 'done';
    } catch (error) {
      if (!hasCode(error, 'NOT_LEADER', 'UNKNOWN_OUTCOME')) throw error;
      return error;
    }
  };
  await until(attempt, (outcome) => outcome === 'done');
}

export function namesIn({ store }: Replica): string[] {
  const collections = store.catalog().collections('default');
  return collections.map(({ name }) => name).sort();
}

/** Creates a collection and writes documents to every shard. */
export async function writeToAll(of: readonly TestNode[], name: string): Promise<void> {
  await atLeader(of, 1, async ({ data: { store } }) => {
    if (store.catalog().find('default', name) === undefined)
      await store.createCollection('default', { name });
  });
  // Any node can write to all shards, and any other node can read the result.
  const [writer, reader] = [of[0]!.data.store, of[1]!.data.store];
  await Promise.all([writer, reader].map(async (store) => store.syncCatalog()));
  await runTransaction(writer, {}, async (t) => {
    const documents = Array.from({ length: 40 }, (_, n) => objectFrom({ n }));
    await t.writer(t.catalog.find('default', name)!).insertMany(documents);
  });
  const { result } = await runTransaction(reader, { readOnly: true }, (t) =>
    t.reader(t.catalog.find('default', name)!).count(),
  );
  expect(result).toBe(40);
}
