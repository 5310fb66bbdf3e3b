import type { Value, ValueObject } from '@themisdb/base';
import {
  themisError,
  type GraphVisitBody,
  type ShortestPathRequest,
  type TraverseRequest,
} from '@themisdb/protocol';
import { resolvedName, type Catalog } from '@themisdb/catalog';
import { idOfReference } from '../lookup/reference.ts';

/** An AQL query with its parameters. */
export interface GraphQuery {
  readonly text: string;
  readonly params: ValueObject;
}

/**
 * Builds a breadth-first traversal query, which returns one row for the start node and one for each node
 * found. The query fetches one node more than `limit`, so that the caller can tell whether the result
 * was truncated.
 */
export function traverseQuery(
  request: TraverseRequest,
  limit: number,
  catalog: Catalog,
  namespace: string,
): GraphQuery {
  const { clause, params } = edgeSourceOf(request, catalog, namespace);
  const { include = [], start, max_depth: depth = 3 } = request;
  const parts = [
    'node: v._urn',
    ...(include.includes('entities') ? ['entity: v'] : []),
    ...(include.includes('paths')
      ? ['path: { nodes: p.vertices[*]._urn, edges: p.edges[*]._urn }']
      : []),
  ];
  const text = `FOR v, e, p IN 0..@depth ${clause('@start')}
  OPTIONS { order: "bfs", uniqueVertices: "global" }
  FILTER v != null
  LIMIT @rows
  RETURN { ${parts.join(', ')} }`;
  return { text, params: { ...params, start: idOfReference(start), depth, rows: limit + 2 } };
}

/** Builds a query that returns one row per path, in order of increasing weight. */
export function shortestPathQuery(
  request: ShortestPathRequest,
  catalog: Catalog,
  namespace: string,
): GraphQuery {
  const { clause, params } = edgeSourceOf(request, catalog, namespace);
  const { start, target, weight, default_weight: otherwise, k = 1 } = request;
  const given = Object.entries({ weightAttribute: weight, defaultWeight: otherwise }).filter(
    (option): option is [string, string | number] => option[1] !== undefined,
  );
  const options = given.map(([name]) => `${name}: @${name}`).join(', ');
  const text = `FOR p IN ${clause('K_SHORTEST_PATHS @start TO @target')}
  ${options === '' ? '' : `OPTIONS { ${options} }`}
  LIMIT @k
  RETURN { nodes: p.vertices[*]._urn, edges: p.edges[*]._urn, weight: p.weight }`;
  const ends = { start: idOfReference(start), target: idOfReference(target), k };
  return { text, params: { ...params, ...ends, ...Object.fromEntries(given) } };
}

interface EdgeSource {
  /** The AQL clause `direction ends edges`, such as `OUTBOUND @start GRAPH @graph`. */
  clause(ends: string): string;
  readonly params: Readonly<Record<string, Value>>;
}

function edgeSourceOf(request: GraphVisitBody, catalog: Catalog, namespace: string): EdgeSource {
  const { graph, direction = 'outbound' } = request;
  const type = request.edge_type ?? undefined;
  const collections = edgeCollectionsOf(request, catalog, namespace);
  const isCollection =
    type !== undefined &&
    [type, resolvedName(type, catalog, namespace)].some((each) => collections.includes(each));
  const params: Record<string, Value> = {};
  let over = 'GRAPH @graph';
  if (graph === undefined || isCollection) {
    const names = isCollection ? [type] : collections;
    names.forEach((name, i) => (params[`@edges${i}`] = name));
    over = names.map((_, i) => `@@edges${i}`).join(', ');
  } else params['graph'] = graph;
  const isLabel = type !== undefined && !isCollection;
  if (isLabel) params['type'] = type;
  return {
    clause: (ends) => `${direction.toUpperCase()} ${ends} ${over}${isLabel ? ' TYPE @type' : ''}`,
    params,
  };
}

function edgeCollectionsOf(
  { graph, edges }: GraphVisitBody,
  catalog: Catalog,
  namespace: string,
): readonly string[] {
  if (graph !== undefined) {
    const found = catalog.findGraph(namespace, graph);
    return found?.edgeDefinitions.map(({ collection }) => collection) ?? [];
  }
  if (edges !== undefined) return edges;
  const all = catalog.collections(namespace).filter(({ type }) => type === 'edge');
  if (all.length > 0) return all.map(({ name }) => name);
  throw themisError('COLLECTION_NOT_FOUND', {
    message: `namespace ${namespace} has no edge collection: create one with type "edge"`,
  });
}
