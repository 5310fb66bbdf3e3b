import { objectFrom } from '@themisdb/base';
import { splitEntityId, themisError } from '@themisdb/protocol';
import {
  shownNameIn,
  shownNameOf,
  storedIdOf,
  type Catalog,
  type CollectionInfo,
} from '@themisdb/catalog';
import type { Rule } from '@themisdb/storage';
import { removeMatching } from '../relational/foreign-keys.ts';

/** Stores an end that is given as `shop.items/1` as the `_id` of that row. Storage rejects a name that stays unresolved. */
export function edgeEndsRule(
  { namespace, type }: CollectionInfo,
  catalog: Catalog,
): Rule | undefined {
  if (type !== 'edge') return undefined;
  return {
    kind: 'edge ends',
    prepare(given, { origin }) {
      let edge = given;
      for (const end of endAttributes) {
        const id = edge[end];
        if (typeof id !== 'string' || storedIdOf(id, catalog, namespace) === id) continue;
        const visible = origin?.sight?.visibleCatalog(catalog) ?? catalog;
        edge = objectFrom({ ...edge, [end]: storedIdOf(id, visible, namespace) });
      }
      return edge;
    },
  };
}

const endAttributes = ['_from', '_to'];

/**
 * Checks that an edge connects collections that a named graph allows. If several graphs share the edge
 * collection, one matching edge definition is enough. Edges that predate the graph are not checked.
 */
export function edgeRule(edges: CollectionInfo, catalog: Catalog): Rule | undefined {
  const { name, namespace, type } = edges;
  if (type !== 'edge') return undefined;
  const definitions = catalog.graphs(namespace).flatMap((graph) => {
    const definition = graph.edgeDefinitions.find(({ collection }) => collection === name);
    return definition === undefined ? [] : [{ graph: graph.name, definition }];
  });
  if (definitions.length === 0) return undefined;
  const isEnd = (id: unknown, collections: readonly string[]): boolean => {
    const collection = typeof id === 'string' ? splitEntityId(id)?.collection : undefined;
    // Storage rejects malformed entity ids.
    return collection === undefined || collections.includes(collection);
  };
  const shown = (names: readonly string[]): string =>
    names.map((each) => shownNameIn(catalog, namespace, each)).join(', ');
  return {
    kind: 'edge definitions',
    prepare(edge, { before }) {
      const { _from, _to } = edge;
      if (before !== undefined && before['_from'] === _from && before['_to'] === _to) return edge;
      if (definitions.some(({ definition: { from, to } }) => isEnd(_from, from) && isEnd(_to, to)))
        return edge;
      const allowed = definitions.map(
        ({ graph, definition: { from, to } }) => `${graph}: from ${shown(from)} to ${shown(to)}`,
      );
      throw themisError('INVALID_EDGE', {
        message: `an edge from ${String(_from)} to ${String(_to)} is not allowed by any graph of "${shownNameOf(edges)}" (${allowed.join('; ')}); create a graph that connects these collections`,
        details: { attribute: '_from', graphs: definitions.map(({ graph }) => graph) },
      });
    },
  };
}

/** Removes the edges of a removed vertex, for the edge definitions that ask for it. */
export function vertexRule(
  { name, namespace }: CollectionInfo,
  catalog: Catalog,
): Rule | undefined {
  const ends = catalog
    .graphs(namespace)
    .flatMap(({ edgeDefinitions }) => edgeDefinitions)
    .flatMap((definition) => {
      const edges = definition.onDelete && catalog.find(namespace, definition.collection);
      if (edges?.type !== 'edge') return [];
      return (['from', 'to'] as const)
        .filter((end) => definition[end].includes(name))
        .map((end) => ({ edges, attribute: `_${end}` }));
    });
  if (ends.length === 0) return undefined;
  return {
    kind: 'edge removal',
    async afterWrite(transaction, { before, after }) {
      if (before === undefined || after !== undefined) return;
      for (const { edges, attribute } of ends)
        await removeMatching(transaction, edges, attribute, before.read(idPath));
    },
  };
}

const idPath = { steps: ['_id'] };
