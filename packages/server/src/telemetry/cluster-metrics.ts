import { isThemisError } from '@themisdb/base';
import type { Cluster } from '@themisdb/cluster';
import { totalBytes, type CollectionSize, type IndexSize } from '@themisdb/protocol';
import type { ReplicaStatus } from '@themisdb/replication';
import { msOfTimestamp } from '@themisdb/storage';
import type { NodeData } from '../contract/node-data.ts';
import type { DiskGauge } from '../env/disk-space.ts';
import type { MetricsRegistry, Reader } from './metrics-registry.ts';
import { namespacesMax, otherNamespaces } from './namespace-labels.ts';
import { measureReplicas, type ReplicaSizes } from './storage-sizes.ts';

/** The number of collections that have series of their own, which bounds the labels. */
const collectionsMax = 100;
const sizesLifeMs = 10_000;
/** A scrape waits this long for new sizes, and otherwise reports the previous ones. */
const sizesWaitMs = 2000;

/**
 * Registers the metrics of sizes and capacity. Those of collections go to `named`, because they reveal names. A node
 * reports them for the shards that it leads, so that the sum over all nodes counts each row once.
 *
 * @returns A function that updates the sizes before a scrape.
 */
export function watchSizes(
  { registry, named }: Readonly<Record<'registry' | 'named', MetricsRegistry>>,
  { env, shards: replicas }: NodeData,
  disk: DiskGauge | undefined,
): () => Promise<void> {
  let sizes: ReplicaSizes = { shards: [], itemized: [], collections: [] };
  let measuredMs = -Infinity;
  let measuring: Promise<void> | undefined;
  const byShard =
    (field: 'rows' | 'bytes'): Reader =>
    () =>
      sizes.shards.map((shard) => [
        'shard',
        String(Number(shard.shard_id.split('-')[1])),
        shard[field],
      ]);
  const largest = (): readonly CollectionSize[] => sizes.collections.slice(0, collectionsMax);
  const byCollection =
    (field: 'rows' | 'data_bytes' | 'history_bytes'): Reader =>
    () =>
      largest().map((size) => [
        ['namespace', 'collection'],
        [size.namespace, size.name],
        size[field],
      ]);
  const byIndex =
    (field: Exclude<keyof IndexSize, 'name' | 'sql_name'>): Reader =>
    () =>
      largest().flatMap(({ namespace, name, indexes }) =>
        indexes.map((index): [string[], string[], number] => [
          ['namespace', 'collection', 'index'],
          [namespace, name, index.name],
          index[field],
        ]),
      );
  registry.gauge(
    'themis_disk_total_bytes',
    'Size of the file system that holds the data.',
    () => disk?.read()?.total_bytes,
  );
  registry.gauge(
    'themis_disk_free_bytes',
    'Free space in that file system.',
    () => disk?.read()?.free_bytes,
  );
  registry.gauge('themis_shard_rows', 'Entities in this replica.', byShard('rows'));
  registry.gauge('themis_shard_bytes', 'Estimated size of this replica.', byShard('bytes'));
  const led = 'in the shards that this node leads.';
  named.gauge('themis_collection_rows', `Entities ${led}`, byCollection('rows'));
  named.gauge(
    'themis_collection_bytes',
    `Estimated size of the documents ${led}`,
    byCollection('data_bytes'),
  );
  named.gauge(
    'themis_collection_history_bytes',
    `Estimated size of the old versions ${led}`,
    byCollection('history_bytes'),
  );
  named.gauge('themis_namespace_bytes', `Estimated size of the rows and indexes ${led}`, () => {
    const sums = new Map<string, number>();
    for (const size of sizes.collections) {
      const isListed = sums.has(size.namespace) || sums.size < namespacesMax;
      const label = isListed ? size.namespace : otherNamespaces;
      sums.set(label, (sums.get(label) ?? 0) + totalBytes(size) - size.history_bytes);
    }
    return Array.from(sums, ([namespace, bytes]) => ['namespace', namespace, bytes] as const);
  });
  named.gauge('themis_index_bytes', `Estimated size of the index entries ${led}`, byIndex('bytes'));
  named.gauge(
    'themis_index_memory_bytes',
    `Memory of a full-text or vector index ${led}`,
    byIndex('memory_bytes'),
  );

  const measure = async (): Promise<void> => {
    const leading = [...replicas].filter(([, replica]) => replica.status().role === 'leader');
    try {
      sizes = await measureReplicas(
        replicas,
        leading.map(([shard]) => shard),
      );
    } catch (error) {
      // The other metrics matter most when the engine has failed.
      if (!isThemisError(error)) throw error;
    } finally {
      measuredMs = env.clock.monotonicMs();
      measuring = undefined;
    }
  };
  return async () => {
    if (env.clock.monotonicMs() - measuredMs < sizesLifeMs) return;
    const pending = (measuring ??= measure());
    await new Promise<void>((resolve, reject) => {
      const timer = env.timers.after(sizesWaitMs, resolve);
      pending.then(resolve, reject).finally(() => timer.cancel());
    });
  };
}

/** Registers the metrics from which alerts tell whether the shards are available and redundant. */
export function watchAvailability(
  registry: MetricsRegistry,
  replicas: NodeData['shards'],
  cluster: Cluster,
): void {
  const { nodes } = cluster;
  const isUp = (node: number | undefined): boolean =>
    node === nodes.nodeId || (node !== undefined && nodes.peerOf(node)?.state === 'up');
  // A leader that has lost its majority steps down only after an election timeout.
  const hasMajority = (shard: number): boolean => {
    const voters =
      replicas
        .get(shard)
        ?.status()
        .members.filter(({ isVoter }) => isVoter) ?? [];
    return 2 * voters.filter(({ nodeId }) => isUp(nodeId)).length > voters.length;
  };
  const byReplica =
    (valueOf: (status: ReplicaStatus, lastCommit: bigint) => number): Reader =>
    () =>
      [...replicas].flatMap(([shard, replica]) => {
        const status = replica.status();
        if (!status.isMember) return [];
        return [['shard', String(shard), valueOf(status, replica.store.lastCommit)] as const];
      });
  registry.gauge(
    'themis_cluster_leaderless_shards',
    'Shards of the whole cluster for which this node reaches no leader.',
    () =>
      [...cluster.shards].filter(
        ([shard, { leader }]) => !isUp(leader) || (leader === nodes.nodeId && !hasMajority(shard)),
      ).length,
  );
  registry.gauge(
    'themis_shard_unreachable_voters',
    'Voting replicas of the shard to which this node has no connection.',
    byReplica(
      ({ members }) => members.filter(({ isVoter, nodeId }) => isVoter && !isUp(nodeId)).length,
    ),
  );
  registry.gauge(
    'themis_shard_last_commit_timestamp_seconds',
    'Time of the newest commit that this replica has applied, in seconds since 1970.',
    byReplica((_, lastCommit) => msOfTimestamp(lastCommit) / 1000),
  );
  registry.gauge(
    'themis_cluster_unmet_policies',
    'Placement policies that are not met. 0 unless this node is the manager.',
    () => (cluster.leadership.isLeading ? (cluster.manager?.policies.unmet ?? 0) : 0),
  );
  registry.gauge(
    'themis_cluster_move_stuck',
    '1 if this node is the manager and a range or replica move has failed or waits for a node that is down, or the metadata store is unusable; otherwise 0.',
    () => {
      const { manager, leadership } = cluster;
      if (manager === undefined || !leadership.isLeading) return 0;
      return Number(
        (manager.jobs.task.problem ?? manager.metadataProblem) !== undefined ||
          manager.placer.isStuck,
      );
    },
  );
}
