import type { GraphPlan } from '../../plan/graph/graph-node.ts';
import type { BindContext } from '../bind-context.ts';
import { arrayOf, entityType, objectOf, type StaticType } from '../../plan/static-types.ts';

/**
 * Declares the column types of a traversal's variables.
 *
 * @param skipsStart Whether the vertex variable never holds the start vertex.
 */
export function declareTypes(
  graph: GraphPlan,
  variables: Readonly<Record<'vertex' | 'edge' | 'path', string | undefined>>,
  skipsStart: boolean,
  context: BindContext,
): void {
  if (context.anyEntityType() === undefined) return;
  const typeOf = (names: readonly string[] | undefined): StaticType =>
    names === undefined
      ? context.anyEntityType()
      : entityType([...new Set(names)].flatMap((name) => context.findCollection(name) ?? []));
  const targets = graph.vertexCollections ?? endsOf(graph, 'target', context);
  const sources = endsOf(graph, 'source', context);
  const anyVertex = typeOf(targets && sources && [...targets, ...sources]);
  const edge = entityType(graph.edges.map(({ collection }) => collection));
  const declare = (variable: string | undefined, type: StaticType): void => {
    if (variable !== undefined) context.types.declare(variable, type);
  };
  declare(variables.vertex, skipsStart ? typeOf(targets) : anyVertex);
  declare(variables.edge, edge);
  declare(
    variables.path,
    objectOf([
      ['vertices', arrayOf(anyVertex)],
      ['edges', arrayOf(edge)],
    ]),
  );
}

/**
 * Returns the vertex collections in which a step can start or end, according to the named graphs.
 * Returns undefined if one of the edge collections belongs to no named graph.
 */
function endsOf(
  { edges }: GraphPlan,
  end: 'source' | 'target',
  { input: { catalog, namespace } }: BindContext,
): string[] | undefined {
  const all = catalog.graphs(namespace).flatMap(({ edgeDefinitions }) => edgeDefinitions);
  const names: string[] = [];
  for (const { collection, direction } of edges) {
    const definitions = all.filter((definition) => definition.collection === collection.name);
    if (definitions.length === 0) return undefined;
    const side = (direction === 'OUTBOUND') === (end === 'target') ? 'to' : 'from';
    for (const each of definitions)
      names.push(...(direction === 'ANY' ? [...each.from, ...each.to] : each[side]));
  }
  return names;
}
