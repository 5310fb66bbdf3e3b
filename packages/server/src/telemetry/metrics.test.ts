import type { ReplicaStatus } from '@themisdb/replication';
import { expect, test } from 'vitest';
import type { Cluster } from '@themisdb/cluster';
import type { OpenDatabase } from '@themisdb/database';
import type { NodeData } from '../contract/node-data.ts';
import { ServerMetrics } from './metrics.ts';

const status: ReplicaStatus = {
  shard: 1,
  nodeId: 2,
  replicaId: 2,
  role: 'follower',
  term: 7,
  leader: 3,
  commitIndex: 41,
  appliedIndex: 38,
  lastIndex: 45,
  firstIndex: 11,
  members: [1, 2, 3].map((id) => ({ nodeId: id, replicaId: id, isVoter: true })),
  isQuiesced: false,
  isMember: true,
  nextReplica: 4,
  failure: undefined,
  failureCode: undefined,
};

/** The metrics that a server reports for the given replicas, numbered from shard 1. */
async function metricsOf(...given: readonly ReplicaStatus[]): Promise<Record<string, number>> {
  const metrics = new ServerMetrics();
  const stats = { commits: 0, conflicts: 0, appliedIndex: 0, flushedIndex: 0 };
  const counts = { bytes: 0, syncs: 0, records: 0, gets: 0, scans: 0, operations: 0 };
  const none = { count: 0 };
  const database = {
    store: { stats: () => stats },
    queries: { running: () => [], resultCache: {} },
    cursors: none,
    transactions: none,
  } as unknown as OpenDatabase;
  const data = {
    clock: { offsetMs: 0, heldMs: 0, nowMs: () => 0 },
    stats: { wal: () => counts, engine: () => counts },
    shards: new Map(
      given.map((each, n) => [
        n + 1,
        { status: () => each, store: { lastCommit: 0n, context: { columns: counts } } },
      ]),
    ),
  } as unknown as NodeData;
  const cluster = { nodes: { hasOthers: false } } as unknown as Cluster;
  metrics.watch({ database, data, cluster, startedMs: 0 });
  const lines = (await metrics.registry.text()).matchAll(/^themis_raft_(\S+) (\S+)$/gm);
  return Object.fromEntries([...lines].map(([, name, value]) => [name, Number(value)]));
}

test('a follower reports its position and its lag behind the commit index', async () => {
  expect(await metricsOf(status)).toEqual({
    is_leader: 0,
    has_leader: 1,
    term: 7,
    commit_index: 41,
    applied_index: 38,
    last_index: 45,
    lag_entries: 3,
    is_quiesced: 0,
    members: 3,
  });
});

test('reports a leader, a caught-up replica and a replica without a leader', async () => {
  expect(await metricsOf({ ...status, role: 'leader', leader: 2 })).toMatchObject({
    is_leader: 1,
    has_leader: 1,
  });
  expect(await metricsOf({ ...status, leader: undefined, appliedIndex: 41 })).toMatchObject({
    is_leader: 0,
    has_leader: 0,
    lag_entries: 0,
  });
});

test('with several shards each has a series of its own', async () => {
  const metrics = await metricsOf(status, { ...status, role: 'leader', leader: 2, term: 9 });
  expect(metrics).toMatchObject({
    'is_leader{shard="1"}': 0,
    'is_leader{shard="2"}': 1,
    'term{shard="1"}': 7,
    'term{shard="2"}': 9,
  });
  expect(metrics).not.toHaveProperty('term');
});
