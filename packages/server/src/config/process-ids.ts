/**
 * Each process of a node has its own node ID: process 2 of node 3 has the ID 2003. This is the factor
 * for the process number.
 *
 * The process number comes first so that consecutive IDs belong to different machines. That matters
 * because a new cluster places the replicas of a shard on consecutive IDs.
 */
const stride = 1000;

export const processesMax = 64;
export const nodeNumberMax: number = stride - 1;

/** Returns the node ID of a process. Process numbers start at 1. */
export function processNodeId(node: number, process: number): number {
  return process * stride + node;
}

/** Returns the number of the node to which a process belongs. */
export function nodeOfProcess(nodeId: number, processes: number | 'auto'): number {
  return processes === 1 || processes === 'auto' ? nodeId : nodeId % stride;
}

/** Returns the node IDs of all processes of a node. */
export function nodeIdsOf(node: number, processes: number | 'auto'): readonly number[] {
  if (processes === 1 || processes === 'auto') return [node];
  if (node > nodeNumberMax) return [];
  return Array.from({ length: processes }, (_, n) => processNodeId(node, n + 1));
}
