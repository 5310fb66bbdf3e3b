import type { Strategy } from '../contract/query-engine.ts';
import type { Pipeline, PlanNode } from './node.ts';
import { nestedOf } from './variables.ts';

/** Undefined for a query that reads nothing. */
export function strategyOf(root: Pipeline): Strategy | undefined {
  const reads = eachNode(root).filter(isReading);
  const [first] = reads;
  if (first === undefined) return undefined;
  if (reads.length > 1 || first.type === 'traversal' || first.type === 'path-search')
    return 'cross-shard join';
  const isOne = first.type === 'scan' && first.access.type === 'primary' && !first.access.many;
  return isOne ? 'single shard' : 'scatter-gather';
}

function isReading({ type }: PlanNode): boolean {
  return ['scan', 'traversal', 'path-search', 'analysis', 'lookup', 'count'].includes(type);
}

function eachNode(pipeline: Pipeline): readonly PlanNode[] {
  return pipeline.flatMap((node) => [node, ...nestedOf(node).flatMap(eachNode)]);
}
