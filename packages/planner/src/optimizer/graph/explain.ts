import { makeObject, objectFrom, type ValueObject } from '@themisdb/base';
import { shownNameOf } from '@themisdb/catalog';
import { sqlIndexNameOf } from '@themisdb/storage';
import type { Expression } from '../../plan/expression.ts';
import { edgeSides } from '../../plan/graph/edge-access.ts';
import type {
  GraphPlan,
  PathSearchNode,
  StepTest,
  TraversalNode,
} from '../../plan/graph/graph-node.ts';

type Show = (expression: Expression) => string;

/**
 * Formats a traversal for EXPLAIN, as in `FOR v IN 1..2 OUTBOUND "people/ada" over knows: edge_from
 * covering, depth first, …`.
 */
export function traversalText(node: TraversalNode, show: Show): string {
  const variables = variablesOf(node);
  const parts = [
    `FOR ${variables.join(', ')} IN ${show(node.min)}..${show(node.max)} ${show(node.start)} ${graphText(node.graph)}`,
    { dfs: 'depth first', bfs: 'breadth first', weighted: 'by weight' }[node.order],
    ...uniquenessText(node),
    ...node.tests.map((test) => testText(test, show)),
    ...(node.prune === undefined ? [] : [`prune ${show(node.prune.condition)}`]),
    outputsText(node),
  ];
  return parts.join(', ');
}

export function pathSearchText(node: PathSearchNode, show: Show): string {
  const variables = variablesOf(node);
  const depth = node.kind === 'K_PATHS' ? `${show(node.min)}..${show(node.max)} ` : '';
  const { attribute, otherwise } = node.graph.weight;
  const weight = attribute === undefined ? [] : [`weight ${attribute} or else ${otherwise}`];
  return [
    `FOR ${variables.join(', ')} IN ${depth}${node.kind} ${show(node.start)} TO ${show(node.target)} ${graphText(node.graph)}`,
    ...weight,
    ...node.tests.map((test) => testText(test, show)),
    outputsText(node),
  ].join(', ');
}

function variablesOf({ vertex, edge, path }: TraversalNode | PathSearchNode): string[] {
  return [vertex, edge, path].filter((name) => name !== undefined);
}

export function graphDetails(graph: GraphPlan): ValueObject {
  const details = makeObject();
  if (graph.name !== undefined) details['graph'] = graph.name;
  details['edges'] = graph.edges.map((edge) =>
    objectFrom({
      collection: edge.collection.name,
      direction: edge.direction,
      indexes: edgeSides(edge).map(({ index }) => index.name),
    }),
  );
  return objectFrom(details);
}

function graphText(graph: GraphPlan): string {
  const edges = graph.edges.map((edge) => {
    const indexes = edgeSides(edge).map(
      ({ index, known, farInEntry }) =>
        sqlIndexNameOf(edge.collection, index.name) +
        (farInEntry === undefined ? '' : ' covering') +
        known.map(({ steps }) => `, ${steps.join('.')} known`).join(''),
    );
    return `${edge.direction} ${shownNameOf(edge.collection)} (${indexes.join(', ')})`;
  });
  return `${graph.name === undefined ? '' : `in graph ${graph.name} `}over ${edges.join(', ')}`;
}

function uniquenessText({ uniqueVertices, uniqueEdges, visitsOnce }: TraversalNode): string[] {
  if (uniqueVertices === 'global' || visitsOnce === true) return ['every vertex once'];
  if (uniqueVertices === 'path') return ['no vertex twice on a path'];
  return uniqueEdges === 'path' ? ['no edge twice on a path'] : [];
}

function testText({ part, at, condition }: StepTest, show: Show): string {
  const which = typeof at === 'number' ? `${part} ${at}` : `${at} ${part}`;
  return `${which} where ${show(condition)}`;
}

/** Lists the outputs that the node builds, unless it builds all of them. */
function outputsText({ output, vertex, edge, path }: TraversalNode | PathSearchNode): string {
  const made = [
    ...(vertex !== undefined && output.vertex ? ['vertex'] : []),
    ...(edge !== undefined && output.edge ? ['edge'] : []),
    ...(path === undefined ? [] : output.path.map((part) => `path.${part}`)),
  ];
  return `making ${made.length === 0 ? 'nothing' : made.join(', ')}`;
}
