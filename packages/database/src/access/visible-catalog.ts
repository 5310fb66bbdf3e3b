import type { AnalyzerInfo, Catalog, CollectionInfo, GraphInfo } from '@themisdb/storage';
import { everyCollection, type Authorizer } from './permission.ts';
import type { Owner } from './principal.ts';

/** Returns a view of the catalog that omits the collections that the owner may not read. */
export function visibleCatalog(catalog: Catalog, owner: Owner, authorizer: Authorizer): Catalog {
  const { principal, namespace } = owner;
  const accessRequest = {
    permission: 'entity:read',
    namespace,
    collection: everyCollection,
  } as const;
  return principal.type === 'unrestricted' || authorizer(principal, accessRequest)
    ? catalog
    : new VisibleCatalog(catalog, owner, authorizer);
}

class VisibleCatalog implements Catalog {
  readonly isPartial = true;
  readonly #all: Catalog;
  readonly #owner: Owner;
  readonly #authorizer: Authorizer;

  constructor(all: Catalog, owner: Owner, authorizer: Authorizer) {
    this.#all = all;
    this.#owner = owner;
    this.#authorizer = authorizer;
  }

  get version(): number {
    return this.#all.version;
  }

  namespaces(): readonly string[] {
    return this.#all.namespaces();
  }

  isColocated(namespace: string): boolean {
    return this.#all.isColocated(namespace);
  }

  collections(namespace: string): readonly CollectionInfo[] {
    return this.#all.collections(namespace).filter((info) => this.#sees(info));
  }

  find(namespace: string, name: string): CollectionInfo | undefined {
    return this.#seen(this.#all.find(namespace, name));
  }

  byId(id: number): CollectionInfo | undefined {
    return this.#seen(this.#all.byId(id));
  }

  graphs(namespace: string): readonly GraphInfo[] {
    return this.#all
      .graphs(namespace)
      .filter((graph) => this.#seesGraph(graph))
      .map((graph) => visiblePart(graph, this));
  }

  findGraph(namespace: string, name: string): GraphInfo | undefined {
    const graph = this.#all.findGraph(namespace, name);
    return graph !== undefined && this.#seesGraph(graph) ? visiblePart(graph, this) : undefined;
  }

  analyzers(namespace: string): readonly AnalyzerInfo[] {
    return this.#all.analyzers(namespace);
  }

  findAnalyzer(namespace: string, name: string): AnalyzerInfo | undefined {
    return this.#all.findAnalyzer(namespace, name);
  }

  #seen(info: CollectionInfo | undefined): CollectionInfo | undefined {
    return info !== undefined && this.#sees(info) ? info : undefined;
  }

  #sees({ namespace, name }: Pick<CollectionInfo, 'namespace' | 'name'>): boolean {
    const accessRequest = { permission: 'entity:read', namespace, collection: name } as const;
    return this.#authorizer(this.#owner.principal, accessRequest);
  }

  /** A graph is visible if all of its edge collections are. */
  #seesGraph({ namespace, edgeDefinitions }: GraphInfo): boolean {
    return edgeDefinitions.every(({ collection }) => this.#sees({ namespace, name: collection }));
  }
}

function visiblePart(graph: GraphInfo, catalog: Catalog): GraphInfo {
  const seen = (names: readonly string[]): string[] =>
    names.filter((name) => catalog.find(graph.namespace, name) !== undefined);
  return {
    ...graph,
    edgeDefinitions: graph.edgeDefinitions.map((one) => ({
      ...one,
      from: seen(one.from),
      to: seen(one.to),
    })),
    orphanCollections: seen(graph.orphanCollections),
  };
}
