import { assert } from '@themisdb/base';
import { defaultNamespace } from '@themisdb/protocol';
import type {
  AnalyzerInfo,
  Catalog,
  CollectionInfo,
  GraphInfo,
  IndexInfo,
} from '../contract/catalog.ts';
import type { Timestamp } from '../contract/transaction.ts';
import type { OwnedRanges } from '../transfer/owned.ts';

/** A collection as the store remembers it, also after it was dropped: old changes name it. */
export interface CatalogEntry {
  readonly info: CollectionInfo;
  /** Before this moment nothing can be said about the collection: it was truncated then. */
  readonly historyStart: Timestamp;
  readonly isDropped: boolean;
}

/** What has a name but holds no entities, of every namespace. */
export interface NamedEntries {
  readonly graphs: readonly GraphInfo[];
  readonly analyzers: readonly AnalyzerInfo[];
}

const nothingNamed: NamedEntries = { graphs: [], analyzers: [] };

/** An immutable set of collections and named graphs with look-ups by name and id. */
export class CatalogView implements Catalog {
  readonly version: number;
  readonly #entries: ReadonlyMap<number, CatalogEntry>;
  readonly #byName = new Map<string, Map<string, CollectionInfo>>();
  readonly #sorted: readonly CollectionInfo[];
  readonly #named: NamedEntries;
  /** The tokens of this shard; it is the only thing in the catalogue that differs from shard to shard. */
  readonly owned: OwnedRanges | undefined;

  constructor(
    version: number,
    entries: Iterable<CatalogEntry>,
    named: NamedEntries = nothingNamed,
    owned?: OwnedRanges,
  ) {
    this.version = version;
    this.owned = owned;
    this.#named = named;
    this.#entries = new Map([...entries].map((entry) => [entry.info.id, entry]));
    this.#sorted = [...this.#entries.values()]
      .filter(({ isDropped }) => !isDropped)
      .map(({ info }) => info)
      .sort((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : 0));
    for (const info of this.#sorted) {
      const names = this.#byName.get(info.namespace) ?? new Map<string, CollectionInfo>();
      assert(!names.has(info.name), 'two collections have the same name');
      this.#byName.set(info.namespace, names.set(info.name, info));
    }
  }

  namespaces(): readonly string[] {
    const names = new Set(this.#sorted.map(({ namespace }) => namespace));
    return [...names.add(defaultNamespace)].sort();
  }

  collections(namespace: string): readonly CollectionInfo[] {
    return this.#sorted.filter((info) => info.namespace === namespace);
  }

  find(namespace: string, name: string): CollectionInfo | undefined {
    return this.#byName.get(namespace)?.get(name);
  }

  byId(id: number): CollectionInfo | undefined {
    const entry = this.#entries.get(id);
    return entry === undefined || entry.isDropped ? undefined : entry.info;
  }

  graphs(namespace: string): readonly GraphInfo[] {
    return this.#named.graphs.filter((graph) => graph.namespace === namespace);
  }

  findGraph(namespace: string, name: string): GraphInfo | undefined {
    return this.graphs(namespace).find((graph) => graph.name === name);
  }

  analyzers(namespace: string): readonly AnalyzerInfo[] {
    return this.#named.analyzers.filter((analyzer) => analyzer.namespace === namespace);
  }

  findAnalyzer(namespace: string, name: string): AnalyzerInfo | undefined {
    return this.analyzers(namespace).find((analyzer) => analyzer.name === name);
  }

  /** Graphs and analyzers of every namespace. */
  get named(): NamedEntries {
    return this.#named;
  }

  indexById(id: number): IndexInfo | undefined {
    return this.#index((index) => index.id === id);
  }

  /** The unique index whose values are claimed under this number. */
  claimedBy(claimsId: number): IndexInfo | undefined {
    return this.#index((index) => index.unique && index.claimsId === claimsId);
  }

  #index(test: (index: IndexInfo) => boolean): IndexInfo | undefined {
    for (const { indexes } of this.#sorted) {
      const found = indexes.find(test);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  /** Also of dropped collections. */
  entry(id: number): CatalogEntry | undefined {
    return this.#entries.get(id);
  }

  /** Everything in it, dropped collections included. */
  get content(): { readonly entries: Iterable<CatalogEntry>; readonly named: NamedEntries } {
    return { entries: this.#entries.values(), named: this.#named };
  }

  all(): readonly CollectionInfo[] {
    return this.#sorted;
  }

  /** The same under another number, for a catalog that replaces one. */
  asVersion(version: number): CatalogView {
    return new CatalogView(version, this.#entries.values(), this.#named, this.owned);
  }

  with(entry: CatalogEntry): CatalogView {
    const entries = [...this.#entries.values(), entry];
    return new CatalogView(this.version + 1, entries, this.#named, this.owned);
  }

  withNamed(changed: Partial<NamedEntries>): CatalogView {
    const named = { ...this.#named, ...changed };
    return new CatalogView(this.version + 1, this.#entries.values(), named, this.owned);
  }

  /** Collections stay as they are, and with them what was planned for this version. */
  withOwned(owned: OwnedRanges): CatalogView {
    return new CatalogView(this.version, this.#entries.values(), this.#named, owned);
  }
}
