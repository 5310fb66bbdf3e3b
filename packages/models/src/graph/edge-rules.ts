import { splitEntityId, themisError } from '@themisdb/protocol';
import type { Catalog, CollectionInfo, CollectionRules, EdgeDefinition } from '@themisdb/storage';

/**
 * The rule for edges of named graphs: both ends are in collections that a graph connects by them. Where several
 * graphs have the same edge collection, one that has a place for the edge is enough. Edges from before the graph stay
 * as they are.
 */
export function edgeRules(
  { name, namespace, type }: CollectionInfo,
  catalog: Catalog,
): CollectionRules | undefined {
  if (type !== 'edge') return undefined;
  const definitions = catalog.graphs(namespace).flatMap((graph) => {
    const definition = graph.edgeDefinitions.find(({ collection }) => collection === name);
    return definition === undefined ? [] : [{ graph: graph.name, definition }];
  });
  if (definitions.length === 0) return undefined;
  const isEnd = (id: unknown, collections: readonly string[]): boolean => {
    const collection = typeof id === 'string' ? splitEntityId(id)?.collection : undefined;
    // What names no entity at all is refused by storage.
    return collection === undefined || collections.includes(collection);
  };
  return {
    prepare(edge, { before }) {
      const { _from, _to } = edge;
      if (before !== undefined && before['_from'] === _from && before['_to'] === _to) return edge;
      if (definitions.some(({ definition: { from, to } }) => isEnd(_from, from) && isEnd(_to, to)))
        return edge;
      const allowed = definitions.map(({ graph, definition }) => `${graph}: ${shown(definition)}`);
      throw themisError('INVALID_EDGE', {
        message: `an edge from ${String(_from)} to ${String(_to)} has no place in a graph of "${name}" (${allowed.join('; ')}); make a graph that connects these collections, too`,
        details: { attribute: '_from', graphs: definitions.map(({ graph }) => graph) },
      });
    },
  };
}

function shown({ from, to }: EdgeDefinition): string {
  return `from ${from.join(', ')} to ${to.join(', ')}`;
}
