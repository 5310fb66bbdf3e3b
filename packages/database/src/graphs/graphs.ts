import { hasCode } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import {
  resolvedName,
  type CollectionInfo,
  type CollectionSpec,
  type GraphInfo,
  type GraphSpec,
} from '@themisdb/catalog';
import { refuseTransaction } from '../collections/collections.ts';
import type { Session } from '../session/session.ts';

/**
 * The named graphs of a caller's namespace. As with collections, changes cannot be part of a
 * transaction.
 */
export class Graphs {
  readonly #session: Session;

  constructor(session: Session) {
    this.#session = session;
  }

  /** Lists the graphs sorted by name, omitting the collections that the caller may not see. */
  list(): readonly GraphInfo[] {
    const { catalog, namespace } = this.#session;
    return catalog.graphs(namespace).toSorted((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** @throws GRAPH_NOT_FOUND */
  get(name: string): GraphInfo {
    const found = this.list().find((graph) => graph.name === name);
    if (found !== undefined) return found;
    throw themisError('GRAPH_NOT_FOUND', {
      message: `namespace ${this.#session.namespace} has no graph ${JSON.stringify(name.slice(0, 300))}`,
    });
  }

  /**
   * Creates the graph, and first any collection it names that does not exist. `isNew` is false when an
   * equal graph already existed.
   *
   * @throws INVALID_GRAPH, GRAPH_EXISTS or INVALID_NAME.
   */
  async create(given: GraphSpec): Promise<{ readonly graph: GraphInfo; readonly isNew: boolean }> {
    const { database, namespace } = this.#beginChange();
    const { store } = database;
    const spec = withNames(given, (name) => resolvedName(name, this.#session.catalog, namespace));
    const missing = collectionsOf(spec).filter(
      ({ name }) => store.catalog().find(namespace, name) === undefined,
    );
    for (const collection of missing) database.checkSpec(namespace, collection);
    const isNew = store.catalog().findGraph(namespace, spec.name) === undefined;
    const created: CollectionInfo[] = [];
    try {
      for (const collection of missing)
        created.push(await store.createCollection(namespace, collection));
      return { graph: await store.createGraph(namespace, spec), isNew };
    } catch (error) {
      // If the graph is rejected, drop the collections that were just created for it.
      if (hasCode(error, 'INVALID_GRAPH', 'INVALID_NAME', 'GRAPH_EXISTS'))
        for (const collection of created) await store.dropCollection(collection);
      throw error;
    }
  }

  /** Drops the graph but keeps its collections. @throws GRAPH_NOT_FOUND */
  async drop(name: string): Promise<void> {
    const { database, namespace } = this.#beginChange();
    await database.store.dropGraph(namespace, name);
  }

  #beginChange(): Session {
    refuseTransaction(this.#session);
    this.#session.database.mustBeOpen();
    this.#session.caller.checkDeadline();
    return this.#session;
  }
}

function withNames(spec: GraphSpec, rename: (name: string) => string): GraphSpec {
  return {
    ...spec,
    edgeDefinitions: spec.edgeDefinitions.map((each) => ({
      ...each,
      collection: rename(each.collection),
      from: each.from.map(rename),
      to: each.to.map(rename),
    })),
    orphanCollections: (spec.orphanCollections ?? []).map(rename),
  };
}

/**
 * Returns the collections that a graph needs: edge collections for its edges, and document collections
 * for its vertices.
 */
function collectionsOf({ edgeDefinitions, orphanCollections = [] }: GraphSpec): CollectionSpec[] {
  const ends = edgeDefinitions.flatMap(({ from, to }) => [...from, ...to]);
  const found = new Map<string, CollectionSpec>();
  for (const name of [...ends, ...orphanCollections]) found.set(name, { name });
  for (const { collection: name } of edgeDefinitions) found.set(name, { name, type: 'edge' });
  return [...found.values()];
}
