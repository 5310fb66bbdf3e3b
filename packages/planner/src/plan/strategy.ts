import { determinesPrefix, type CollectionInfo } from '@themisdb/catalog';
import type { Pipeline, Plan, PlanNode } from './node.ts';
import { nestedOf } from './variables.ts';
import { isFixed, routeOf, usesGlobalIndex } from './route.ts';
import { printOf } from './show.ts';

/** How a query is distributed over the shards. */
export type Strategy =
  /** Reads one entity by key, or the entities of one shard key value. */
  | 'single shard'
  /** Reads only the shards that own the keys, shard key values and values of global indexes that the query looks up. */
  | 'routed'
  /** Scans all shards and merges their rows. */
  | 'scatter-gather'
  /** Rows from one shard lead to reads on other shards. */
  | 'cross-shard join';

/**
 * Classifies how a plan is distributed over the shards. Returns undefined if the query reads no
 * collection.
 */
export function strategyOf({ root, reads: collections }: Plan): Strategy | undefined {
  const reads = eachNode(root).filter(isReading);
  const [first] = reads;
  if (first === undefined) return undefined;
  const { colocatedIn, home } = collections[0] ?? {};
  const isTogether = home !== undefined && collections.every((each) => each.home === home);
  if (colocatedIn !== undefined || isTogether || readsOneValue(root)) return 'single shard';
  if (reads.some(isRouted) && reads.every((node) => isRouted(node) || readsByKey(node)))
    return 'routed';
  if (reads.length > 1 || first.type === 'traversal' || first.type === 'path-search')
    return 'cross-shard join';
  const isOne = first.type === 'scan' && first.access.type === 'primary' && !first.access.many;
  if (isOne) return 'single shard';
  return readsByKey(first) ? 'routed' : 'scatter-gather';
}

/** The collections for which a plan has a scan that is not routed. */
export function scannedOnAllShards({ root }: Plan): CollectionInfo[] {
  return eachNode(root).flatMap((node) =>
    node.type === 'scan' &&
    !isRouted(node) &&
    !readsByKey(node) &&
    node.collection.home === undefined
      ? node.collection
      : [],
  );
}

/** Whether all data that a query reads has the same shard key value. */
export function readsOneValue(root: Pipeline): boolean {
  const reads = eachNode(root).filter(isReading);
  const values = new Set(
    reads.map((node) => {
      const route = node.type === 'scan' ? routeOf(node) : undefined;
      if (route === undefined || route.many || !isFixed(route)) return undefined;
      return `${route.attribute.startsWith('_') ? route.attribute : ''} ${printOf(route.value)}`;
    }),
  );
  return values.size === 1 && !values.has(undefined);
}

/** A bind parameter whose value determines the first shard that a query reads. */
export interface RoutingParameter {
  readonly name: string;
  /** The collection of which the value is a `_key`. Undefined if the value is a shard key value. */
  readonly collection: string | undefined;
}

const routingParameters = new WeakMap<Plan, RoutingParameter | undefined>();

export function routingParameterOf(plan: Plan): RoutingParameter | undefined {
  if (!routingParameters.has(plan)) routingParameters.set(plan, findRoutingParameter(plan));
  return routingParameters.get(plan);
}

function findRoutingParameter({ root }: Plan): RoutingParameter | undefined {
  const first = eachNode(root).find(isReading);
  if (first?.type !== 'scan') return undefined;
  const { access, routes = [], collection } = first;
  for (const { attribute, value, many } of access.type === 'primary'
    ? [access, ...routes]
    : routes) {
    if (many || value.type !== 'Reference' || !value.name.startsWith('@')) continue;
    const name = value.name.slice(1);
    if (attribute === '_key') return { name, collection: collection.name };
    if (attribute === collection.shardKey) return { name, collection: undefined };
  }
  return undefined;
}

function isRouted(node: PlanNode): boolean {
  if (node.type === 'scan') return routeOf(node) !== undefined || usesGlobalIndex(node.access);
  if (node.type !== 'traversal' && node.type !== 'path-search') return false;
  // A path search also walks backwards from its target.
  return node.graph.edges.every(
    ({ collection, direction, link }) =>
      link === undefined &&
      determinesPrefix(
        collection,
        direction === 'OUTBOUND' && node.type === 'traversal' ? '_from' : '_to',
      ),
  );
}

function readsByKey(node: PlanNode): boolean {
  return node.type === 'lookup' || (node.type === 'scan' && node.access.type === 'primary');
}

function isReading({ type }: PlanNode): boolean {
  return ['scan', 'traversal', 'path-search', 'analysis', 'lookup', 'count'].includes(type);
}

/** Lists the nodes of a pipeline, including those of nested pipelines. */
export function eachNode(pipeline: Pipeline): readonly PlanNode[] {
  return pipeline.flatMap((node) => [node, ...nestedOf(node).flatMap(eachNode)]);
}
