/**
 * Process 2 of node 3 is node 2003 to the cluster. The process comes first so that neighbouring numbers, which share the
 * shards of a new cluster, are on different machines.
 */
const stride = 1000;

export const processesMax = 64;
export const nodeNumberMax: number = stride - 1;

/** Processes count from 1. */
export function processNodeId(node: number, process: number): number {
  return process * stride + node;
}

/** The numbers under which a node appears in a cluster whose nodes run so many processes. */
export function nodeIdsOf(node: number, processes: number | 'auto'): readonly number[] {
  if (processes === 1 || processes === 'auto') return [node];
  if (node > nodeNumberMax) return [];
  return Array.from({ length: processes }, (_, n) => processNodeId(node, n + 1));
}
