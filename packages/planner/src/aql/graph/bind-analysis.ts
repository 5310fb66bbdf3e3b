import type { Expression, FunctionCall } from '@themisdb/expression';
import { mayHoldEdges } from '@themisdb/storage';
import type { CollectionInfo, GraphInfo } from '@themisdb/catalog';
import type { Analysis } from '@themisdb/expression';
import { bindExpression } from '../bind-expression.ts';
import type { BindSite } from '../bind-site.ts';
import type { AnalysisNode } from '../../plan/graph/analysis.ts';
import { edgesOfGraph } from './bind-graph.ts';

/**
 * Binds a graph algorithm call.
 *
 * @throws AQL_FUNCTION_ARGUMENTS, GRAPH_NOT_FOUND or COLLECTION_NOT_FOUND.
 */
export function bindAnalysis(call: FunctionCall, site: BindSite): Omit<AnalysisNode, 'variable'> {
  const { context } = site;
  const [name, options] = call.arguments;
  if (name === undefined || call.arguments.length > 2) {
    throw context.error(
      'AQL_FUNCTION_ARGUMENTS',
      call.span,
      `${call.name}() takes a graph name and an optional options object.`,
      { function: call.name, given: call.arguments.length, min: 1, max: 2 },
    );
  }
  const given = graphName(name, site);
  const graph = graphOfTable(given, site) ?? context.mustGraph(given, name.span);
  const collection = (each: string): CollectionInfo => {
    const found = context.mustCollection(each, name.span);
    context.noteRead(found, name.span);
    return found;
  };
  const edges = edgesOfGraph(graph, name.span, site);
  for (const each of edges) context.noteRead(each.collection, name.span);
  const ends = graph.edgeDefinitions.flatMap(({ from, to }) => [...from, ...to]);
  return {
    type: 'analysis',
    id: context.id(),
    algorithm: call.name as Analysis,
    graph: graph.name,
    edges,
    vertices: [...new Set([...ends, ...graph.orphanCollections])].map(collection),
    options:
      options === undefined
        ? { type: 'Object', span: call.span, properties: [] }
        : bindExpression(options, site),
  };
}

/** A table of edges stands for the graph of those edges, unless a graph has the same name. */
function graphOfTable(name: string, { context }: BindSite): GraphInfo | undefined {
  const { catalog, namespace } = context.input;
  const table = context.findCollection(name);
  if (table === undefined || !mayHoldEdges(table) || catalog.findGraph(namespace, name))
    return undefined;
  return {
    namespace,
    name,
    edgeDefinitions: [{ collection: name, from: [], to: [] }],
    orphanCollections: [],
  };
}

/** The graph name must be known at planning time, because the plan lists its collections. */
function graphName(node: Expression, { context }: BindSite): string {
  if (node.type === 'String') return node.value;
  if (node.type === 'BindParameter') {
    const value = context.param(node.name, node.span, 'structural');
    if (typeof value === 'string') return value;
  }
  throw context.error(
    'AQL_INVALID_ARGUMENT',
    node.span,
    'The graph name must be a string literal or a string bind parameter.',
  );
}
