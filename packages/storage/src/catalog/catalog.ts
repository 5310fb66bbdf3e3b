import { defaultNamespace } from '@themisdb/protocol';
import {
  type AnalyzerInfo,
  type Catalog,
  type CollectionInfo,
  type GraphInfo,
  type IndexInfo,
  type RowLayout,
  type SqlDefinition,
  CatalogIndex,
  type CatalogKey,
  type CatalogChange,
  CatalogReads,
  type CatalogQuestion,
} from '@themisdb/catalog';
import type { OwnedRanges } from '../contract/shard.ts';
import type { Timestamp } from '../contract/transaction.ts';
import { EntrySet } from './entry-set.ts';
import { withDeclaredGraphs } from './graphs.ts';
import { placedDataOf, type Forgotten, type PlacedData, type ForgottenPage } from './forgotten.ts';
import { collectionOfKey } from './key-placement.ts';

/** The stored record of a collection. It outlives a drop for as long as the change log may refer to it. */
export interface CatalogEntry {
  readonly info: CollectionInfo;
  /** When the collection replaced another, or was dropped. It cannot be read as of an earlier time. */
  readonly historyStart: Timestamp;
  readonly isDropped: boolean;
  /**
   * Set if this collection is the copy that replaced another in a table rewrite: the timestamp of the
   * replacement. Earlier changes to this collection only copied the rows.
   */
  readonly publishedAt?: Timestamp | undefined;
  /** The last change of the name or the columns after which rows read differently, although their versions stayed. */
  readonly alteredAt?: Timestamp | undefined;
  /** The changes of columns that the change log may still span, oldest first. See `definitionAt`. */
  readonly layoutChanges?: readonly LayoutChange[] | undefined;
  /** The earlier names that the change log may still span, oldest first, each with the version that ended it. */
  readonly formerNames?: readonly { readonly name: string; readonly version: string }[] | undefined;
}

/** The difference from a table's layout to the one that it had before a version. */
export interface LayoutChange {
  readonly version: string;
  readonly slotCount: number;
  /** The slots that were renamed or dropped, with their positions. */
  readonly slots: readonly (readonly [number, RowLayout['slots'][number]])[];
  /** The columns in those slots. */
  readonly columns: NonNullable<CollectionInfo['columns']>;
  readonly primaryKey?: SqlDefinition['primaryKey'];
}

/** The named graphs and analyzers of all namespaces, and the names of the co-located namespaces. */
export interface NamedEntries {
  readonly graphs: readonly GraphInfo[];
  readonly analyzers: readonly AnalyzerInfo[];
  /**
   * Each has the time at which it was co-located if it had data by then, and otherwise 0.
   * Only shard 1 keeps this current. Other shards learn of co-location from each collection's
   * definition.
   */
  readonly colocated: ReadonlyMap<string, number>;
}

const nothingNamed: NamedEntries = { graphs: [], analyzers: [], colocated: new Map() };

/** Versions with the same graphs return the same objects. */
const mergedGraphs = new WeakMap<
  readonly GraphInfo[],
  { readonly tables: readonly CollectionInfo[]; readonly graphs: readonly GraphInfo[] }
>();
const byNamespace = new CatalogIndex(({ namespace }) => [namespace]);
const byPlacedData = new CatalogIndex(placedDataOf);
const byIndexId = new CatalogIndex(({ indexes }) => indexes.map(({ id }) => id));
const inMigration = CatalogIndex.where(({ state }) => state !== undefined);
const declaringGraphs = CatalogIndex.where(({ sql }) => sql?.graphs !== undefined);

/** An immutable set of collections and named graphs with look-ups by name and id. */
export class CatalogView implements Catalog {
  readonly version: number;
  readonly #entries: EntrySet<CatalogEntry>;
  readonly #named: NamedEntries;

  /**
   * The ranges of the hash ring that this shard owns. This is the only part of the catalog that differs
   * between shards.
   */
  readonly owned: OwnedRanges | undefined;
  reads: CatalogReads | undefined = undefined;

  constructor(
    version: number,
    entries: Iterable<CatalogEntry>,
    named: NamedEntries = nothingNamed,
    owned?: OwnedRanges,
  ) {
    this.version = version;
    this.owned = owned;
    this.#named = named;
    this.#entries =
      entries instanceof EntrySet ? (entries as EntrySet<CatalogEntry>) : new EntrySet(entries);
  }

  /** The collections that are locked or hidden. */
  get migrating(): readonly CollectionInfo[] {
    return this.lookupStored(inMigration);
  }

  namespaces(): readonly string[] {
    const { graphs, analyzers, colocated } = this.#named;
    const names = [...graphs, ...analyzers].map(({ namespace }) => namespace);
    const stored = this.#entries.stored.groups(byNamespace).keys() as string[];
    return this.#noted(
      [...new Set([...stored, ...names, ...colocated.keys(), defaultNamespace])].sort(),
      'namespaces',
    );
  }

  isColocated(namespace: string): boolean {
    return this.#noted(this.#named.colocated.has(namespace), 'isColocated', namespace);
  }

  collections(namespace: string): readonly CollectionInfo[] {
    return this.#noted(this.#entries.listings.get(namespace)?.all ?? [], 'collections', namespace);
  }

  lookup(
    namespace: string,
    index: CatalogIndex,
    key: CatalogKey = true,
  ): readonly CollectionInfo[] {
    const found = this.#entries.listings.get(namespace)?.lookup(index, key) ?? [];
    return this.#noted(found, 'lookup', namespace, index, key);
  }

  lookupEverywhere(index: CatalogIndex, key?: CatalogKey): readonly CollectionInfo[] {
    const found = this.lookupStored(index, key).filter(({ state }) => state !== 'hidden');
    return this.#noted(found, 'lookupEverywhere', index, key);
  }

  /** Like `lookupEverywhere`, but includes hidden collections. */
  lookupStored(index: CatalogIndex, key: CatalogKey = true): readonly CollectionInfo[] {
    return this.#entries.stored.lookup(index, key);
  }

  has(
    namespace: string,
    index: CatalogIndex,
    key: CatalogKey = true,
    test?: (entry: CollectionInfo) => boolean,
  ): boolean {
    const group = this.#entries.listings.get(namespace)?.groups(index).get(key);
    const isFound = group !== undefined && (test === undefined || group.some(test));
    return this.#noted(isFound, 'has', namespace, index, key, test);
  }

  keys(namespace: string, index: CatalogIndex): readonly CatalogKey[] {
    const found = this.#entries.listings.get(namespace)?.groups(index).keys() ?? [];
    return this.#noted(found, 'keys', namespace, index);
  }

  changesSince(earlier: Catalog): readonly CatalogChange[] {
    const other = (earlier.reader?.whole ?? earlier) as CatalogView;
    return this.#entries.stored.collections.changesSince(other.#entries.stored.collections);
  }

  find(namespace: string, name: string): CollectionInfo | undefined {
    return this.#noted(this.#entries.listings.get(namespace)?.find(name), 'find', namespace, name);
  }

  byId(id: number): CollectionInfo | undefined {
    return this.#noted(this.#entries.stored.collections.get(id), 'byId', id);
  }

  graphs(namespace: string): readonly GraphInfo[] {
    const { graphs: stored } = this.#named;
    const tables = this.lookupStored(declaringGraphs);
    if (mergedGraphs.get(stored)?.tables !== tables)
      mergedGraphs.set(stored, { tables, graphs: withDeclaredGraphs(stored, tables) });
    const found = mergedGraphs.get(stored)!.graphs.filter((graph) => graph.namespace === namespace);
    return this.#noted(found, 'graphs', namespace);
  }

  findGraph(namespace: string, name: string): GraphInfo | undefined {
    return this.graphs(namespace).find((graph) => graph.name === name);
  }

  analyzers(namespace: string): readonly AnalyzerInfo[] {
    const found = this.#named.analyzers.filter((analyzer) => analyzer.namespace === namespace);
    return this.#noted(found, 'analyzers', namespace);
  }

  findAnalyzer(namespace: string, name: string): AnalyzerInfo | undefined {
    return this.analyzers(namespace).find((analyzer) => analyzer.name === name);
  }

  /** The arguments are listed, so that an unrecorded read allocates nothing. */
  #noted<Answer>(
    answer: Answer,
    question: CatalogQuestion,
    a?: unknown,
    b?: unknown,
    c?: unknown,
    d?: unknown,
  ): Answer {
    CatalogReads.active?.add(question, [a, b, c, d], answer);
    this.reads?.add(question, [a, b, c, d], answer);
    return answer;
  }

  /** Returns a copy that records its reads. */
  recordingInto(reads: CatalogReads): CatalogView {
    const copy = this.asVersion(this.version);
    copy.reads = reads;
    return copy;
  }

  /** Graphs and analyzers of every namespace. */
  get named(): NamedEntries {
    return this.#named;
  }

  indexById(id: number): IndexInfo | undefined {
    return this.lookupStored(byIndexId, id)[0]?.indexes.find((index) => index.id === id);
  }

  /** Returns the collection to which a record, an old version, a point or an index entry belongs. */
  collectionOf(key: Uint8Array): CollectionInfo | undefined {
    const id = collectionOfKey(this, key);
    return id === undefined ? undefined : this.entry(id)?.info;
  }

  /** Like `byId`, but includes dropped collections. */
  entry(id: number): CatalogEntry | undefined {
    return this.#entries.get(id);
  }

  /** Whether a collection was dropped, even if its entry is gone. */
  isDropped(id: number): boolean {
    return this.#entries.get(id)?.isDropped ?? this.forgotten.has(id);
  }

  /** The entries of the dropped collections that are not yet forgotten. */
  get dropped(): CatalogEntry[] {
    return this.#entries.dropped.values();
  }

  get forgotten(): Forgotten {
    return this.#entries.forgotten;
  }

  /** Whether any collection, even a forgotten one, may have had such data. */
  mayHaveStored(data: PlacedData): boolean {
    return (
      this.forgotten.has(data) ||
      this.#entries.stored.groups(byPlacedData).get(data) !== undefined ||
      this.dropped.some(({ info }) => placedDataOf(info).includes(data))
    );
  }

  /** Returns a copy without some entries, and with more bits in `forgotten`. */
  without(ids: readonly number[], pages: readonly ForgottenPage[]): CatalogView {
    const version = this.version + ids.filter((id) => !this.isDropped(id)).length;
    return new CatalogView(
      version,
      new EntrySet([], this.#entries, ids, pages),
      this.#named,
      this.owned,
    );
  }

  /** All contents, including dropped collections. */
  get content(): { readonly entries: Iterable<CatalogEntry>; readonly named: NamedEntries } {
    return { entries: this.#entries, named: this.#named };
  }

  all(): readonly CollectionInfo[] {
    return this.#entries.stored.all;
  }

  /** Returns a copy with another version number. */
  asVersion(version: number): CatalogView {
    return new CatalogView(version, this.#entries, this.#named, this.owned);
  }

  /** Returns a copy with the entries added or replaced. The version increases by one for each entry. */
  with(changed: CatalogEntry | readonly CatalogEntry[]): CatalogView {
    const added = [changed].flat();
    const entries = new EntrySet(added, this.#entries);
    return new CatalogView(this.version + added.length, entries, this.#named, this.owned);
  }

  withNamed(changed: Partial<NamedEntries>): CatalogView {
    const named = { ...this.#named, ...changed };
    return new CatalogView(this.version + 1, this.#entries, named, this.owned);
  }

  /**
   * Returns a copy with different owned ranges. The version stays the same, because the collections are
   * unchanged and cached plans remain valid.
   */
  withOwned(owned: OwnedRanges): CatalogView {
    return new CatalogView(this.version, this.#entries, this.#named, owned);
  }
}
