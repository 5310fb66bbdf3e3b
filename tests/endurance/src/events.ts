import { setTimeout as sleep } from 'node:timers/promises';
import type { SecuredCluster } from './secured-cluster.ts';

/** Something that happens to the cluster. */
export interface ClusterEvent {
  readonly name: string;
  /** When the event begins, as a fraction of the run. It waits for the previous event to end. */
  readonly at: number;
  /** Whether no request may fail while it lasts. */
  readonly isPlanned: boolean;
  /** @param outageMs How long a fault lasts. */
  run(cluster: SecuredCluster, outageMs: number): Promise<unknown>;
}

function kill(id: number, at: number): ClusterEvent {
  return {
    name: `kill node ${id}`,
    at,
    isPlanned: false,
    async run(cluster, outageMs) {
      await cluster.nodes.get(id)!.kill();
      await sleep(outageMs);
      await cluster.startNode(id);
    },
  };
}

/** The events of a run, in order. The last quarter is quiet, so that any growth shows. */
export const events: readonly ClusterEvent[] = [
  kill(1, 0.08),
  kill(2, 0.15),
  {
    name: 'isolate node 3',
    at: 0.22,
    isPlanned: false,
    async run({ network }, outageMs) {
      network.isolate(2);
      await sleep(outageMs);
      network.heal();
    },
  },
  {
    name: 'split shard 2',
    at: 0.3,
    isPlanned: true,
    run: (cluster) => cluster.command(['rebalance', 'split', '--from', 'shard-002', '--wait']),
  },
  {
    name: 'add node 5',
    at: 0.38,
    isPlanned: true,
    async run(cluster) {
      await cluster.startNewNode(5);
      await cluster.command(['node', 'add', '5']);
    },
  },
  {
    name: 'rotate keys',
    at: 0.47,
    isPlanned: true,
    run: (cluster) => cluster.command(['encryption', 'rotate', 'shop']),
  },
  {
    name: 'kill and replace node 4',
    at: 0.56,
    isPlanned: false,
    async run(cluster) {
      await cluster.nodes.get(4)!.kill();
      cluster.nodes.delete(4);
      await cluster.startNewNode(6);
      await cluster.command(['node', 'replace', '4', '--by', '6']);
    },
  },
  {
    name: 'rolling restart',
    at: 0.68,
    isPlanned: true,
    async run(cluster) {
      for (const [id, node] of cluster.nodes) {
        await node.stop();
        if (node.exitCode !== 0) throw new Error(`node ${id} ended with code ${node.exitCode}`);
        await cluster.startNode(id);
      }
    },
  },
];
