import type {
  CollectionRef,
  GraphSource,
  NamedGraph,
  PathSearch,
  Span,
  Traversal,
} from '@themisdb/aql';
import type { Expression } from '@themisdb/expression';
import { isNumber, type Numeric } from '@themisdb/base';
import { shownNameIn, shownNameOf, type CollectionInfo, type GraphInfo } from '@themisdb/catalog';
import type { BindContext } from '../bind-context.ts';
import { bindExpression } from '../bind-expression.ts';
import { declare, type BindSite } from '../bind-site.ts';
import { declareTypes } from './graph-types.ts';
import { reference } from '../../plan/build.ts';
import { bindPathOptions, bindTraversalOptions, type GraphOptions } from './bind-graph-options.ts';
import {
  pathPartsOf,
  type EdgePlan,
  type GraphPlan,
  type PathSearchNode,
  type PrunePlan,
  type StepTest,
  type TraversalNode,
} from '../../plan/graph/graph-node.ts';
import { linkOf, type EdgeSource } from '../../plan/graph/link-table.ts';
import { hasEdgeIndex } from '../../plan/graph/edge-access.ts';

type Clause = Traversal | PathSearch;

/** Binds a traversal, such as `FOR v, e, p IN 1..3 OUTBOUND start …`. */
export function bindTraversal(clause: Traversal, site: BindSite): void {
  const { context, scope } = site;
  const options = bindTraversalOptions(clause.options, context);
  const graph = bindGraph(clause, options, site);
  const tests = bindEdgeTypes(clause.edgeTypes, site);
  const start = bindExpression(clause.start, site);
  const { min, max } = bindDepth(clause, site);
  scope.enterLoop();
  const vertex = declare(clause.vertex.name, clause.vertex.span, site);
  const edge = clause.edge && declare(clause.edge.name, clause.edge.span, site);
  const path = clause.path && declare(clause.path.name, clause.path.span, site);
  const skipsStart = min.type === 'Number' && min.value >= 1;
  declareTypes(graph, { vertex, edge, path }, skipsStart, context);
  const prune = bindPrune(clause, site);
  const { order, uniqueVertices, uniqueEdges } = options;
  emitWhole(site, {
    type: 'traversal',
    id: context.id(),
    start,
    min,
    max,
    graph,
    order,
    uniqueVertices,
    uniqueEdges,
    tests,
    prune,
    vertex,
    edge,
    path,
  });
}

/**
 * Binds a path search, such as `FOR v, e IN OUTBOUND SHORTEST_PATH start TO target …` or
 * K_SHORTEST_PATHS.
 */
export function bindPathSearch(clause: PathSearch, site: BindSite): void {
  const { context, scope } = site;
  const { kind } = clause;
  if (clause.depth !== undefined && kind !== 'K_PATHS') {
    const message = `${kind} takes no depth; K_PATHS does.`;
    throw context.error('AQL_INVALID_ARGUMENT', clause.depth.span, message);
  }
  const graph = bindGraph(clause, bindPathOptions(clause.options, kind, context), site);
  const tests = bindEdgeTypes(clause.edgeTypes, site);
  const start = bindExpression(clause.start, site);
  const target = bindExpression(clause.target, site);
  const { min, max } = bindDepth(clause, site);
  scope.enterLoop();
  const first = declare(clause.vertex.name, clause.vertex.span, site);
  const edge = clause.edge && declare(clause.edge.name, clause.edge.span, site);
  const [vertex, path] = kind === 'SHORTEST_PATH' ? [first, undefined] : [undefined, first];
  const variables = { vertex, edge, path };
  declareTypes(graph, variables, false, context);
  const search = { type: 'path-search', id: context.id(), kind, start, target, min, max } as const;
  emitWhole(site, { ...search, graph, tests, ...variables });
}

/** Emits the node with all outputs enabled. An optimizer rule later removes the unused ones. */
function emitWhole(
  site: BindSite,
  node: Omit<TraversalNode, 'output'> | Omit<PathSearchNode, 'output'>,
): void {
  const whole = { ...node, output: { vertex: true, edge: true, path: [] } };
  site.emit({ ...whole, output: { ...whole.output, path: pathPartsOf(whole) } });
}

function bindGraph(clause: Clause, options: GraphOptions, site: BindSite): GraphPlan {
  const { context } = site;
  if (context.writes.size > 0) {
    throw context.error(
      'AQL_ACCESS_AFTER_MODIFICATION',
      clause.span,
      'A traversal cannot follow a data modification: split the query.',
    );
  }
  const all = edgesOf(clause.graph, options.weight.attribute, clause, site);
  const [vertexCollections, edgeCollections] = [
    options.vertexCollections,
    options.edgeCollections,
  ].map((names) => names?.map((name) => context.mustCollection(name, clause.options!.span).name));
  const edges = all.filter(({ collection }) => isAmong(collection.name, edgeCollections));
  for (const { collection } of edges) context.noteRead(collection, clause.graph.span);
  const { weight } = options;
  const graph = clause.graph.type === 'NamedGraph' ? mustGraph(clause.graph, site) : undefined;
  const ends = graph?.edgeDefinitions.flatMap(({ from, to }) => [...from, ...to]);
  const traversed = all.map(({ collection }) => collection.name);
  const strays = [
    ['edgeCollections', edgeCollections?.find((name) => !traversed.includes(name))],
    [
      'vertexCollections',
      vertexCollections?.find((name) => !(ends?.includes(name) ?? !traversed.includes(name))),
    ],
  ];
  for (const [option, name] of strays) {
    if (name === undefined) continue;
    context.warn(
      'AQL_INVALID_OPTION',
      `Option ${option} names ${shownNameIn(context.input.catalog, context.input.namespace, name)}, which is not among the ${option!.replace('C', ' c')} of this graph.`,
    );
  }
  return { name: graph?.name, edges, vertexCollections, weight };
}

function isAmong(name: string, names: readonly string[] | undefined): boolean {
  return names === undefined || names.includes(name);
}

function edgesOf(
  graph: GraphSource,
  weight: string | undefined,
  clause: Clause,
  site: BindSite,
): readonly EdgePlan[] {
  if (graph.type === 'NamedGraph') {
    const { direction } = clause;
    return edgesOfGraph(mustGraph(graph, site), graph.span, site).map((edges) => ({
      ...edges,
      direction,
      known: [],
      weight,
    }));
  }
  const edges = new Map<string, EdgePlan>();
  for (const { collection: ref, direction = clause.direction, span } of graph.collections) {
    const { collection, link } = mustBeEdges(ref, site);
    const earlier = edges.get(collection.name);
    if (earlier !== undefined && earlier.direction !== direction) {
      throw site.context.error(
        'AQL_INVALID_ARGUMENT',
        span,
        `Collection ${shownNameOf(collection)} is named with two directions, ${earlier.direction} and ${direction}: ANY follows edges both ways.`,
        { collection: collection.name },
      );
    }
    edges.set(collection.name, { collection, link, direction, known: [], weight });
  }
  return [...edges.values()];
}

function mustGraph({ name, span }: NamedGraph, { context }: BindSite): GraphInfo {
  return context.mustGraph(
    name.type === 'String' ? name.value : graphParameter(name, context),
    span,
  );
}

function graphParameter(
  parameter: Exclude<NamedGraph['name'], { type: 'String' }>,
  context: BindContext,
): string {
  const key = parameter.type === 'BindParameter' ? parameter.name : parameter.key;
  const value = context.param(key, parameter.span, 'structural');
  if (typeof value === 'string') return value;
  throw context.error(
    'AQL_BIND_TYPE',
    parameter.span,
    `Bind parameter @${key} must be the name of a graph (a string).`,
    { parameter: key },
  );
}

export function edgesOfGraph(graph: GraphInfo, span: Span, { context }: BindSite): EdgeSource[] {
  return graph.edgeDefinitions.map(({ collection }) => {
    const found = context.findCollection(collection);
    if (found?.type === 'edge' || found?.columns !== undefined)
      return sourceOf(found, span, context);
    throw context.error(
      'COLLECTION_NOT_FOUND',
      span,
      `Graph ${graph.name} follows the edges of collection ${collection}, which does not exist any more.`,
      { graph: graph.name, collection },
    );
  });
}

function mustBeEdges(ref: CollectionRef, { context }: BindSite): EdgeSource {
  return sourceOf(context.mustCollection(context.collectionName(ref), ref.span), ref.span, context);
}

function sourceOf(collection: CollectionInfo, span: Span, context: BindContext): EdgeSource {
  if (collection.type === 'edge') return { collection };
  const link = linkOf(collection, (name) => context.findCollection(name));
  if (link && Object.values(link).every(({ column }) => hasEdgeIndex(collection, column)))
    return { collection, link };
  throw context.error(
    'AQL_COLLECTION_TYPE',
    span,
    `Collection ${shownNameOf(collection)} holds documents; a traversal follows the edges of an edge collection${collection.columns ? ', or the rows of a table with exactly two foreign keys, each to a primary key of one column, of a type such as integer, text or uuid' : ''}.`,
    { collection: collection.name },
  );
}

/** Binds `TYPE "a", "b"`, which requires the `type` attribute of every edge to be one of these values. */
function bindEdgeTypes(types: readonly Expression[], site: BindSite): StepTest[] {
  const [first] = types;
  if (first === undefined) return [];
  const { span } = first;
  for (const type of types) {
    if (type.type !== 'BindParameter') continue;
    if (typeof site.context.param(type.name, type.span, 'structural') !== 'object') continue;
    throw site.context.error(
      'AQL_BIND_TYPE',
      type.span,
      `Bind parameter @${type.name} must be one edge type; for a list, write FILTER p.edges[*].type ALL IN @${type.name}.`,
      { parameter: type.name },
    );
  }
  const element = site.context.names.temporary();
  const condition: Expression = {
    type: 'Binary',
    span,
    operator: 'IN',
    left: { type: 'Member', span, object: reference(element, span), name: 'type' },
    right: { type: 'Array', span, elements: types.map((type) => bindExpression(type, site)) },
  };
  return [{ part: 'edge', at: 'every', isType: true, element, condition }];
}

/** Binds the depth range of a traversal. A single number sets both bounds, and the default is 1. */
function bindDepth({ depth, span }: Clause, site: BindSite): { min: Expression; max: Expression } {
  const one: Expression = { type: 'Number', span, value: 1 };
  const { from, to } = depth?.type === 'Range' ? depth : { from: depth ?? one, to: depth ?? one };
  const min = bindBound(from, site);
  const max = bindBound(to, site);
  const [low, high] = [knownBound(from, site), knownBound(to, site)];
  if (low !== undefined && high !== undefined && high < low) {
    throw wrongDepth(`${low}..${high}`, (depth ?? one).span, site);
  }
  return { min, max };
}

function bindBound(bound: Expression, site: BindSite): Expression {
  const value = knownBound(bound, site);
  if (value !== undefined && value < 0) throw wrongDepth(String(value), bound.span, site);
  return bindExpression(bound, site);
}

/** Returns a depth bound if it is a literal or a parameter. Other bounds are evaluated at run time. */
function knownBound(bound: Expression, site: BindSite): Numeric | undefined {
  if (bound.type === 'Number') return bound.value;
  if (bound.type === 'Unary' && bound.operand.type === 'Number') return -bound.operand.value;
  if (bound.type !== 'BindParameter') return undefined;
  const value = site.context.param(bound.name, bound.span, 'runtime');
  if (isNumber(value)) return value;
  throw wrongDepth(`a non-numeric value (@${bound.name})`, bound.span, site);
}

function wrongDepth(given: string, span: Span, site: BindSite): Error {
  return site.context.error(
    'AQL_INVALID_ARGUMENT',
    span,
    `The traversal depth must be a non-negative number or a range such as 1..3, but was given ${given}.`,
  );
}

function bindPrune({ prune }: Traversal, site: BindSite): PrunePlan | undefined {
  if (prune === undefined) return undefined;
  const { variable: name } = prune;
  const blind: BindSite = {
    ...site,
    emit: () => {
      throw site.context.notImplemented(prune.span, 'A subquery or DOCUMENT() in PRUNE');
    },
  };
  const condition = bindExpression(prune.condition, blind);
  return { condition, variable: name && declare(name.name, name.span, site) };
}
