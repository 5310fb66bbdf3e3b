/**
 * Row-level security. It is applied between the store and everything that reads it, so that no operator, index or
 * predicate of a query receives a hidden row:
 *
 * - A scan of a whole table asks the policy for its keys or its columns, with a query that can use indexes.
 * - All other reads test the rows that they have found. A search that fetches records also lets the index test the policy.
 * - An index entry that has all the deciding attributes is tested without its record.
 * - A query remembers the results, and an index scan that meets mostly hidden rows asks for the others (visible-rows.ts).
 * - If a policy compares an indexed column with some values, the rows with other values are skipped without a query.
 * - Adjacency lists hold the deciding attributes of a compiled policy, and leave out the hidden edges.
 * - A write tests the existing row first, and the new row just before the transaction buffers it.
 */
import { valueBytes } from '@themisdb/expression';
import {
  andThen,
  attribute,
  isThemisError,
  makeObject,
  rejecting,
  thresholds,
  type Awaitable,
  type ValueObject,
  type Value,
  immediately,
  resultOf,
  type Reads,
} from '@themisdb/base';
import {
  shownNameOf,
  isDeepEqual,
  sqlNameOf,
  type AttributePath,
  type CollectionInfo,
  type IndexInfo,
  type Policy,
  hasServerKeys,
  entryOf,
} from '@themisdb/catalog';
import { vectorIndex } from '@themisdb/models';
import { themisError, type Uuid } from '@themisdb/protocol';
import { uuidOfKey } from '@themisdb/sharding';
import { sqlError, unsupported } from '@themisdb/sql';
import {
  entriesIn,
  entriesOfRecords,
  hasPlainEntries,
  isUndecided,
  mustMatch,
  ProjectedRecord,
  undecided,
  uuidIn,
  type ColumnPath,
  type IndexEntry,
  type IndexRange,
  type InsertOptions,
  type LoadOptions,
  type LocalIndex,
  type MeasureScope,
  type PlainFilter,
  type PutOptions,
  type RefusedRow,
  type RowLoader,
  type ScannedColumns,
  type ScanRequest,
  type SearchFilter,
  type SearchHit,
  type SearchRequest,
  type SearchSteps,
  type StoredRecord,
  type StoreStatistics,
  type Transaction,
  type WriteOptions,
  type WriteResult,
  type CountedReach,
  type EdgeLists,
  type EdgeRequest,
  type LinkValueOf,
  type ReachRequest,
  type TableReader,
} from '@themisdb/storage';
import { coveredBy, derivedAttributes, printStored } from '@themisdb/planner';
import { compileExactFilter, guardedBy, isWatchable, type QueryRun } from '@themisdb/query';
import type { Owner } from './principal.ts';
import { privilege } from './privileges.ts';
import { Verdicts } from './verdicts.ts';
import {
  listedRowsMax,
  type Candidates,
  type CompiledPolicy,
  type PolicyFilter,
  type ReadPolicy,
  type VisibleRows,
} from './visible-rows.ts';

type PolicyFacts = Pick<QueryRun, 'callsVolatileCode' | 'decisiveAttributes' | 'estimate'>;

export interface PolicyQuery {
  /** The principal that `current_user` names. */
  readonly caller: Owner;
  readonly table: CollectionInfo;
  /** The name of the table in the condition. For a partition, it can be that of its parent. */
  readonly name: string;
  /** As `printStored` spells it. */
  readonly condition: string;
  /** The rows to test. Default: those of the table. */
  readonly rows: readonly ValueObject[] | undefined;
  /** The attributes to return. Default: `_key`. */
  readonly paths?: readonly ColumnPath[] | undefined;
  /** Asks for the condition as a filter for a search index, instead of the rows. See `policyFilterQuery` of the planner. */
  readonly asFilter?: 'plain' | 'with lists' | undefined;
  /** Receives what the planner knows about the condition. If it returns false, the query yields nothing. */
  readonly onPlan?: ((facts: PolicyFacts) => unknown) | undefined;
  /** Called if the condition has run anything volatile, before the rows that depend on it are yielded. */
  readonly onVolatile?: (() => void) | undefined;
  readonly transaction: Transaction;
}

/** Yields attributes of the rows that satisfy a condition. */
export type PolicyRunner = (query: PolicyQuery) => AsyncIterable<PolicyBatch>;

export type PolicyBatch = Pick<ScannedColumns<never>, 'length' | 'vectors'>;

/** Combines the policies for some commands. A command without a permissive policy allows no row. */
function conditionOf(
  { policies, inner, collection }: RowFilterDeps,
  commands: string,
  isNewRow: boolean,
  style?: 'plain',
): string {
  const names = { catalog: inner.catalog, namespace: collection.namespace };
  const parts = Array.from(commands).flatMap((letter) => {
    const texts = (wanted: boolean): string[] =>
      policies
        .filter(
          ({ command, isPermissive }) =>
            isPermissive === wanted && (command === '*' || command === letter),
        )
        .flatMap(
          ({ using, check }) =>
            (isNewRow && letter !== privilege.select ? (check ?? using) : using) ?? [],
        )
        .map((text) => `(${printStored(text, names, style)})`);
    const [first = '(false)', ...others] = texts(true);
    return [others.length === 0 ? first : `(${[first, ...others].join(' OR ')})`, ...texts(false)];
  });
  return [...new Set(parts)].join(' AND ');
}

export interface RowFilterDeps {
  readonly inner: Transaction;
  /** With its `use`, if it has one. */
  readonly collection: CollectionInfo;
  /** Those that apply to the principal. */
  readonly policies: readonly Policy[];
  readonly statistics: Pick<StoreStatistics, 'approximateCount'>;
  /** Undefined unless a query reads the table, and only reads. */
  visibleRows(): VisibleRows | undefined;
  /** Undefined unless a statement of SQL writes the table. `key` names the commands and the partition. */
  newRows(key: string): NewRows | undefined;
  matches(
    condition: string,
    rows?: readonly ValueObject[],
    options?: Partial<Pick<PolicyQuery, 'table' | 'paths' | 'asFilter' | 'onPlan' | 'onVolatile'>>,
  ): ReturnType<PolicyRunner>;
}

/** What a statement has learned about the new rows that the policies for some commands admit. */
export interface NewRows {
  /** Those that decide, once they are known. */
  attributes?: readonly string[] | undefined;
  readonly verdicts: Verdicts;
}

/** For each table, the conditions that `compile` has refused, with their costs. This only spares queries the attempt. */
const compilationCosts = new WeakMap<CollectionInfo, Map<string, number>>();

/** The only rows that an index scan is to yield. */
interface SoughtRows {
  readonly rows: Candidates;
  /** Whether they are so rare in the table that the scan should rather sort them. */
  readonly areRare: boolean;
}

/** The reads and writes of one collection under its policies. */
export class RowFilter implements TableReader, ReadPolicy {
  readonly #deps: RowFilterDeps;
  readonly #inner: Transaction;
  readonly #table: CollectionInfo;
  /** The rows without any policy. */
  readonly #all: TableReader;
  /** The commands whose policies a row must satisfy to be read. */
  readonly #reading: string;
  /** See `filteredBy`. */
  readonly #queryFilter: PlainFilter | undefined;
  /** See `among`. */
  readonly #sought: SoughtRows | undefined;

  constructor(deps: RowFilterDeps, queryFilter?: PlainFilter, sought?: SoughtRows) {
    const { use } = deps.collection;
    this.#deps = deps;
    this.#queryFilter = queryFilter;
    this.#sought = sought;
    this.#inner = deps.inner;
    this.#table = entryOf(deps.collection);
    this.#all = deps.inner.reader(this.#table);
    this.#reading = use?.privileges?.replace(privilege.insert, '') || privilege.select;
  }

  get #condition(): string {
    return conditionOf(this.#deps, this.#reading, false);
  }

  /** What a row must satisfy to be read, for display. */
  get shownCondition(): string {
    return conditionOf(this.#deps, this.#reading, false, 'plain');
  }

  /** Yields the keys of the rows that the policies for reading allow. */
  async *#visibleKeys(
    rows?: readonly ValueObject[],
    size: number = batchRowsMax,
    onPlan?: PolicyQuery['onPlan'],
    onVolatile?: () => void,
  ): AsyncIterable<readonly string[]> {
    const batches = this.#deps.matches(this.#condition, rows, { onPlan, onVolatile });
    for await (const { length, vectors } of batches)
      for (let from = 0; from < length; from += size)
        yield Array.from(
          { length: Math.min(size, length - from) },
          (_, i) => vectors[0]!.at(from + i) as string,
        );
  }

  async #count(commands: string, rows?: readonly ValueObject[], isNewRow = false): Promise<number> {
    let count = 0;
    for await (const { length } of this.#deps.matches(
      conditionOf(this.#deps, commands, isNewRow),
      rows,
      { paths: [] },
    ))
      count += length;
    return count;
  }

  async #satisfies(commands: string, row: ValueObject, isNewRow = false): Promise<boolean> {
    return (await this.#count(commands, [row], isNewRow)) > 0;
  }

  async test(
    records: readonly StoredRecord[],
    paths: readonly AttributePath[] | undefined,
    onVolatile?: () => void,
  ): ReturnType<ReadPolicy['test']> {
    const rows = records.map((record) => (paths ? partOf(record, paths) : record.document()));
    const visible = new Set<unknown>();
    let attributes = paths;
    const onPlan: PolicyQuery['onPlan'] = (facts) => (attributes ??= this.#attributesIn(facts));
    for await (const keys of this.#visibleKeys(rows, batchRowsMax, onPlan, onVolatile))
      for (const key of keys) visible.add(key);
    return { isVisible: rows.map((row) => visible.has(row['_key'])), attributes };
  }

  get approximateCount(): number {
    return this.#deps.statistics.approximateCount(this.#table);
  }

  async list(costMax: number): ReturnType<ReadPolicy['list']> {
    const uuids = new Set<Uuid>();
    let cost = 0;
    const onPlan: PolicyQuery['onPlan'] = ({ estimate }) => (cost = estimate!.cost) <= costMax;
    try {
      for await (const keys of this.#visibleKeys(undefined, batchRowsMax, onPlan)) {
        for (const key of keys) uuids.add(uuidOfKey(this.#table, key));
        if (uuids.size > listedRowsMax) return Infinity;
      }
    } catch (error) {
      // The policy may fail for a row that the query does not read. Any other error recurs.
      if (!isThemisError(error) || error.retryable) throw error;
      return Infinity;
    }
    return cost > costMax ? cost : uuids;
  }

  tryFindCandidates(policy: CompiledPolicy, entriesMax: number): Candidates | undefined {
    // The plan can be newer than the snapshot.
    const { indexes = [] } = this.#inner.catalog.byId(this.#table.id) ?? {};
    for (const { path, values } of policy.requiredValues()) {
      const index = indexes.find((each) => findsAllBy(each, policy.attributes[path]!));
      if (index === undefined || values.length > entriesMax || !values.every(isScalar)) continue;
      const found = new Map<Uuid, IndexEntry>();
      const add = (entry: IndexEntry): boolean => found.set(entry.uuid, entry).size > entriesMax;
      const isComplete = values.every(
        (value) =>
          this.#all.tryVisitIndex(index, { equal: [value] }, false, add) &&
          found.size <= entriesMax,
      );
      if (isComplete) return found;
    }
    return undefined;
  }

  /** See `AccessGuard.preparePolicies`. */
  prepare(): Promise<void> | undefined {
    return this.#deps.visibleRows()?.prepare(this);
  }

  compile(costMax: number): ReturnType<ReadPolicy['compile']> {
    // A live query finds out from the plans of its policies whether they read the clock.
    if (this.#table.encryption !== undefined || this.#inner.readFilters !== undefined)
      return Infinity;
    const condition = this.#condition;
    let cost = compilationCosts.get(this.#table)?.get(condition) ?? 0;
    if (cost >= costMax) return cost;
    const onPlan: PolicyQuery['onPlan'] = ({ estimate, callsVolatileCode }) =>
      (cost = callsVolatileCode === true ? Infinity : estimate!.cost) < costMax;
    return this.asFilter('with lists', onPlan).then((policy) => {
      const isPlain = ([name, ...rest]: ColumnPath): boolean =>
        rest.length === 0 && !derivedAttributes.includes(name!);
      if (policy?.isWhole === true && policy.guard.paths.every(isPlain)) {
        const attributes = policy.guard.paths.map((steps) => ({ steps }));
        return { attributes, ...compileExactFilter(policy.guard), filter: policy };
      }
      if (policy !== undefined) cost = Infinity;
      // It has failed for the settings or the memberships of this reader alone.
      if (cost < costMax) return Infinity;
      const costs = compilationCosts.get(this.#table) ?? new Map<string, number>();
      compilationCosts.set(this.#table, costs.set(condition, cost));
      return cost;
    });
  }

  /** Replaces the hidden records by undefined. With `paths`, only those attributes are read. */
  #masked(
    records: readonly (StoredRecord | undefined)[],
    paths?: readonly AttributePath[],
  ): Awaitable<(StoredRecord | undefined)[]> {
    const known = paths === undefined ? this.#deps.visibleRows() : undefined;
    return known?.mask(records, this) ?? this.#maskedByQuery(records, paths);
  }

  #ifVisible(reading: Awaitable<StoredRecord | undefined>): Awaitable<StoredRecord | undefined> {
    return andThen(reading, (record) => andThen(this.#masked([record]), ([visible]) => visible));
  }

  async #maskedByQuery(
    records: readonly (StoredRecord | undefined)[],
    paths: readonly AttributePath[] | undefined,
  ): Promise<(StoredRecord | undefined)[]> {
    // The query runs even without rows, so that its errors do not reveal whether there are any.
    const found = records.filter((record) => record !== undefined);
    const { isVisible } = await this.test(found, paths);
    let next = 0;
    return records.map((record) => (record && isVisible[next++]! ? record : undefined));
  }

  filteredBy(filter: PlainFilter): TableReader {
    return new RowFilter(this.#deps, filter);
  }

  among(rows: Candidates, wanted: number): TableReader {
    const areRare = (wanted * this.approximateCount) / rows.size > rows.size * entriesPerFetch;
    return new RowFilter(this.#deps, this.#queryFilter, { rows, areRare });
  }

  /** The hidden entries that a scan expects before it has met any. Without an equality, a range is probably long. */
  #assumedEntries({ equal }: IndexRange): number {
    if (equal.length > 0) return 0;
    if (this.#sought === undefined) return thresholds.scanBatchEntries;
    return this.#sought.areRare ? Infinity : 0;
  }

  /** Returns a reader of all rows. A live query ignores the writes to those that the policy hides, or that fail its own filter. */
  async #watchedRows(): Promise<TableReader> {
    const known = this.#table.encryption === undefined ? this.#deps.visibleRows() : undefined;
    const policy = await known?.filter(this);
    if (policy === undefined) return this.#all;
    const { guard, isWhole } = policy;
    const filter = isWhole && this.#queryFilter ? guardedBy(guard, this.#queryFilter) : guard;
    return filter.paths.length > 0 && isWatchable(filter)
      ? this.#all.filteredBy(filter)
      : this.#all;
  }

  get(uuid: Uuid): Awaitable<StoredRecord | undefined> {
    return rejecting(() => this.#ifVisible(this.#all.get(uuid)));
  }

  fetch(entry: IndexEntry): Awaitable<StoredRecord | undefined> {
    return entry.record ?? this.get(entry.uuid);
  }

  findUnique(index: IndexInfo, equal: readonly Value[]): Awaitable<IndexEntry | undefined> {
    if (this.#deps.visibleRows()?.compiled === undefined) return this.#firstEntry(index, equal);
    return andThen(
      this.#all.findUnique(index, equal),
      (entry) =>
        entry &&
        andThen(
          this.#ifVisible(this.#all.fetch(entry)),
          (record) => record && this.#withRecord(entry, record),
        ),
    );
  }

  async #firstEntry(index: IndexInfo, equal: readonly Value[]): Promise<IndexEntry | undefined> {
    for await (const [entry] of this.scanIndex(index, { equal }))
      if (entry !== undefined) return entry;
    return undefined;
  }

  getMany(
    names: readonly (Uuid | IndexEntry)[],
    mayStop?: boolean,
  ): Awaitable<(StoredRecord | undefined)[]> {
    return rejecting(() => {
      const listing = this.#deps.visibleRows()?.list(this);
      return (
        listing?.then((listed) => this.#getListed(names, listed, mayStop)) ??
        this.#getAll(names, mayStop)
      );
    });
  }

  #getAll(
    names: readonly (Uuid | IndexEntry)[],
    mayStop?: boolean,
  ): Awaitable<(StoredRecord | undefined)[]> {
    return andThen(this.#all.getMany(names, mayStop), (records) => this.#masked(records));
  }

  /** Fetches only the rows that the policy has listed as visible, if it has. */
  async #getListed(
    names: readonly (Uuid | IndexEntry)[],
    listed: ReadonlySet<Uuid> | undefined,
    mayStop?: boolean,
  ): Promise<(StoredRecord | undefined)[]> {
    const isWanted = names.map(
      (name) => listed?.has(typeof name === 'string' ? name : name.uuid) !== false,
    );
    const records = await this.#getAll(
      names.filter((_, i) => isWanted[i]),
      mayStop,
    );
    const found: (StoredRecord | undefined)[] = [];
    let next = 0;
    for (const wanted of isWanted) {
      if (wanted && next === records.length) break;
      found.push(wanted ? records[next++] : undefined);
    }
    return found;
  }

  /** Under a compiled policy, it goes on until it would be cheaper to sort the candidates, or to list the visible rows. */
  tryVisitIndex(
    index: IndexInfo,
    range: IndexRange,
    reverse: boolean,
    visit: (entry: IndexEntry) => boolean,
  ): boolean {
    const known = this.#deps.visibleRows();
    if (known?.compiled === undefined) return false;
    const project = projectionOf(index, known.attributes);
    const passed: IndexEntry[] = [];
    let skipped = this.#assumedEntries(range);
    let isStalled = false;
    let few: Candidates | undefined;
    const sought = this.#sought?.rows;
    let candidates = sought ?? known.candidates(this);
    const hasEnded = this.#all.tryVisitIndex(index, range, reverse, (entry) => {
      if (candidates?.has(entry.uuid) === false) {
        // A row that is not sought may well be visible.
        if (sought === undefined) known.countSkipped(1);
      } else {
        const record = project?.(entry) ?? atHand(this.#all.fetch(entry));
        const isVisible = record && known.tryTest(record);
        if (isVisible === undefined) return (isStalled = true);
        if (isVisible) {
          passed.push(entry);
          return visit(project ? entry : this.#withRecord(entry, record!));
        }
      }
      skipped++;
      candidates = sought ?? known.candidates(this);
      if (known.mustPause(this)) return (isStalled = true);
      if (candidates !== undefined && isCheaperToSort(candidates.size, skipped, index))
        few = candidates;
      return few !== undefined;
    });
    if (few === undefined) return hasEnded && !isStalled;
    const done = new Set(passed.map(({ uuid }) => uuid));
    const records = atHand(
      this.#all.getMany([...few.values()].filter(({ uuid }) => !done.has(uuid))),
    );
    if (records === undefined) return false;
    const rest = entriesOfRecords(this.#table, index, range, records);
    if (sought === undefined) known.countSkipped(records.length);
    for (const { entry, record } of reverse ? rest.reverse() : rest) {
      const isVisible = known.tryTest(record);
      if (isVisible === undefined) return false;
      if (isVisible && visit(this.#withRecord(entry, record))) break;
    }
    return true;
  }

  /** Succeeds if an index shows that few rows can be visible. */
  tryVisitRecords(visit: (record: StoredRecord) => boolean): boolean {
    const known = this.#deps.visibleRows();
    const candidates = known?.findCandidates(this, 4 * thresholds.programScanRowsMax);
    for (const entry of candidates?.values() ?? []) {
      const record = atHand(this.#all.fetch(entry));
      const isVisible = record && known!.tryTest(record);
      if (isVisible === undefined) return false;
      if (isVisible && visit(record!)) break;
    }
    return candidates !== undefined;
  }

  scan(request: ScanRequest = {}): AsyncIterableIterator<StoredRecord[]> {
    if (request.ringRanges !== undefined || request.reverse === true)
      return kept(
        atLeastOne(this.#all.scan(unlimited(request))),
        (records) => this.#masked(records),
        request,
      );
    return kept(
      this.#visibleKeys(),
      (keys) => this.#all.getMany(keys.map((key) => uuidOfKey(this.#table, key))),
      request,
    );
  }

  uuidOf(key: string): Uuid {
    return this.#all.uuidOf(key);
  }

  scanColumns(
    paths: readonly ColumnPath[],
    readsRecords: boolean = true,
  ): ReturnType<TableReader['scanColumns']> {
    return Promise.resolve(this.#scanColumns(paths, readsRecords));
  }

  async *#scanColumns(
    paths: readonly ColumnPath[],
    readsRecords: boolean,
  ): AsyncIterable<ScannedColumns<StoredRecord>> {
    const table = this.#table;
    for await (const { length, vectors } of this.#deps.matches(this.#condition, undefined, {
      paths: readsRecords ? [...paths, ['_key']] : paths,
    }))
      yield {
        length,
        vectors: vectors.slice(0, paths.length),
        isSmall: length < batchRowsMax,
        records: async (positions) =>
          (await this.#all.getMany(
            Array.from(positions, (i) => uuidOfKey(table, vectors[paths.length]!.at(i) as string)),
          )) as StoredRecord[],
      };
  }

  scanIndex(
    index: IndexInfo,
    range: IndexRange,
    request: ScanRequest = {},
  ): AsyncIterableIterator<IndexEntry[]> {
    return kept(this.#visibleEntries(index, range, request), (entries) => entries, request);
  }

  async *#visibleEntries(
    index: IndexInfo,
    range: IndexRange,
    request: ScanRequest,
  ): AsyncIterable<IndexEntry[]> {
    /** Complete as long as few rows are visible. */
    const passed = new Set<Uuid>();
    let skipped = this.#assumedEntries(range);
    const all = this.#inner.readFilters === undefined ? this.#all : await this.#watchedRows();
    const sought = this.#sought && new Set(this.#sought.rows.keys());
    const areFew = ({ size }: ReadonlySet<Uuid>): boolean =>
      (size < sortedRowsMax || sought !== undefined) &&
      passed.size < sortedRowsMax &&
      isCheaperToSort(size - passed.size, skipped, index);
    let listed = sought ?? (await this.#deps.visibleRows()?.list(this));
    let few = listed && areFew(listed) ? listed : undefined;
    const batches =
      few === undefined ? atLeastOne(all.scanIndex(index, range, unlimited(request))) : [];
    for await (const entries of inParts(batches)) {
      listed = sought ?? (await this.#deps.visibleRows()?.list(this));
      if (listed !== undefined && areFew(listed)) {
        few = listed;
        break;
      }
      const visible = await this.#visibleAmong(
        entries.filter(({ uuid }) => listed?.has(uuid) !== false),
        index,
        all,
      );
      skipped += entries.length - visible.length;
      if (passed.size < sortedRowsMax) for (const { uuid } of visible) passed.add(uuid);
      yield visible;
    }
    if (few === undefined) return;
    const uuids = [...few].filter((uuid) => !passed.has(uuid));
    const rest = await entriesIn(this.#table, index, range, uuids, this.#all);
    for await (const entries of inParts([request.reverse === true ? rest.reverse() : rest]))
      yield await this.#withRecords(entries, all);
  }

  async #visibleAmong(
    entries: readonly IndexEntry[],
    index: IndexInfo,
    all: TableReader,
  ): Promise<IndexEntry[]> {
    // A live query registers the rows that it fetches together with its filter.
    const known = all === this.#all ? this.#deps.visibleRows() : undefined;
    await known?.learnAttributes(entries.length, this);
    const project = projectionOf(index, known?.attributes);
    if (project === undefined) return await this.#withRecords(entries, all);
    const visible = await known!.mask(entries.map(project), this);
    return entries.filter((_, i) => visible[i] !== undefined);
  }

  /** Returns the visible entries. */
  async #withRecords(entries: readonly IndexEntry[], all: TableReader): Promise<IndexEntry[]> {
    const records = await this.#masked(await all.getMany(entries));
    return entries.flatMap((entry, i) => {
      const record = records[i];
      return record === undefined ? [] : this.#withRecord(entry, record);
    });
  }

  /** The record spares the reader a second test, but only `getMany` decrypts. */
  #withRecord(entry: IndexEntry, record: StoredRecord): IndexEntry {
    const isKept = !hasServerKeys(this.#table) && record.byteLength <= keptBytesMax;
    return isKept ? new FetchedEntry(entry, record) : entry;
  }

  async *search(
    index: IndexInfo,
    request: SearchRequest,
  ): AsyncIterableIterator<readonly SearchHit[]> {
    const compiled = this.#deps.visibleRows()?.compiled;
    const decisive = compiled?.attributes ?? (await this.#decisiveAttributes());
    const paths = request.projection && decisive;
    const policy = decisive && !paths ? (compiled?.filter ?? (await this.asFilter())) : undefined;
    // As in `kept`, the size of a batch must not depend on the hidden rows.
    const size = Math.min(request.wanted || Infinity, batchRowsMax);
    const pending: SearchHit[] = [];
    for await (const hits of this.#all.search(
      index,
      guardedSearch(index, request, paths, policy),
    )) {
      const visible =
        hits.length === 0
          ? []
          : await this.#masked(
              hits.map(({ record }) => record),
              compiled === undefined ? paths : undefined,
            );
      for (const [i, hit] of hits.entries()) if (visible[i]) pending.push(hit);
      while (pending.length >= size) yield pending.splice(0, size);
      yield [];
    }
    yield pending;
  }

  /** Needs a compiled policy. */
  tryLocalIndex(index: IndexInfo): LocalIndex | undefined {
    const policy = this.#deps.visibleRows()?.compiled;
    const all = policy && this.#all.tryLocalIndex(index);
    if (all === undefined) return undefined;
    const { attributes, filter } = policy!;
    const search: LocalIndex['search'] = (request) =>
      this.#visibleHits(
        all.search(guardedSearch(index, request, request.projection && attributes, filter)),
      );
    return {
      search,
      measure(query) {
        if (isCountOfMatches(query)) return countHits(search({ query, projection: [] }));
        const scope = scopeOf(policy!);
        return scope === undefined ? immediately(undecided) : all.measure(query, scope);
      },
    };
  }

  *#visibleHits(steps: SearchSteps): SearchSteps {
    for (const step of steps) {
      if (step === undefined || step instanceof Promise) yield step;
      else {
        const visible = yield* resultOf(this.#masked(step.map(({ record }) => record)));
        yield step.filter((_, i) => visible[i] !== undefined);
      }
    }
  }

  async asFilter(
    form: PolicyQuery['asFilter'] = 'plain',
    onPlan?: PolicyQuery['onPlan'],
  ): Promise<PolicyFilter | undefined> {
    let row: Value[] = [];
    try {
      for await (const { vectors } of this.#deps.matches(this.#condition, [], {
        asFilter: form,
        onPlan,
      }))
        row = vectors.map((vector) => vector.at(0));
    } catch (error) {
      // A part of the policy may fail that no row would reach. Any other error recurs when the rows are tested.
      if (!isThemisError(error) || error.retryable) throw error;
    }
    const [paths, condition, isWhole] = row;
    if (condition === undefined || valueBytes(condition) > filterBytesMax) return undefined;
    return {
      guard: { paths: paths as PlainFilter['paths'], condition },
      isWhole: isWhole === true,
    };
  }

  async #decisiveAttributes(): Promise<readonly AttributePath[] | undefined> {
    if (this.#table.encryption !== undefined) return undefined;
    return this.#attributesIn(await this.#factsOf(this.#condition));
  }

  /** The attributes on which the visibility of a row depends, if a record or the columns of an index can supply them. */
  #attributesIn({ decisiveAttributes: names }: PolicyFacts): readonly AttributePath[] | undefined {
    const areStored = names?.every((name) => !derivedAttributes.includes(name)) === true;
    return areStored && this.#table.encryption === undefined ? names.map(pathOf) : undefined;
  }

  /**
   * A count of matches tests only those. Any other statistic, such as that of a word, is summed over the visible rows,
   * which the index selects itself if it can.
   */
  async *measure(
    index: IndexInfo,
    query: Value,
    { among }: MeasureScope = {},
  ): AsyncGenerator<void, readonly number[], void> {
    const totals: number[] = [];
    const add = (numbers: readonly number[]): void =>
      numbers.forEach((each, i) => (totals[i] = (totals[i] ?? 0) + each));
    if (isCountOfMatches(query)) {
      for await (const hits of this.search(index, { query, among, projection: [] })) {
        add([hits.length]);
        yield;
      }
      return totals;
    }
    const known = this.#deps.visibleRows();
    await known?.prepare(this);
    const scope = known?.compiled && scopeOf(known.compiled);
    const byIndex = scope ? yield* this.#all.measure(index, query, { ...scope, among }) : undecided;
    if (!isUndecided(byIndex)) return byIndex;
    for await (const keys of this.#visibleKeys(undefined, measuredRowsMax)) {
      const uuids = keys.map((key) => uuidOfKey(this.#table, key));
      const visible = new Set(uuids.filter((uuid) => among?.has(uuid) !== false));
      add(yield* this.#all.measure(index, query, { among: visible }));
      yield;
    }
    return totals;
  }

  count(): Promise<number> {
    return this.#count(this.#reading);
  }

  /** Adjacency lists can only test a compiled policy. Without them, each edge is fetched. */
  #underPolicy<Request extends EdgeRequest | ReachRequest>(request: Request): Request | undefined {
    const policy = this.#deps.visibleRows()?.compiled;
    if (policy === undefined || request.filter !== undefined) return undefined;
    const attributes = policy.attributes.map(({ steps }) => steps[0]!);
    return { ...request, needsRecords: true, filter: { attributes, test: policy.test } };
  }

  async edges(request: EdgeRequest, valueOf?: LinkValueOf): Promise<EdgeLists> {
    await this.prepare();
    const filtered = this.#underPolicy(request);
    return filtered === undefined ? [] : await this.#all.edges(filtered, valueOf);
  }

  tryReach(request: ReachRequest): CountedReach | undefined {
    const filtered = this.#underPolicy(request);
    return filtered && this.#all.tryReach(filtered);
  }

  tryEdges(request: EdgeRequest): EdgeLists {
    const filtered = this.#underPolicy(request);
    return filtered === undefined ? [] : this.#all.tryEdges(filtered);
  }

  // The following reads would pass by the policies. Their callers have other ways.

  runOnShards(): Promise<undefined> {
    return Promise.resolve(undefined);
  }

  collectionVersion(): Promise<undefined> {
    return Promise.resolve(undefined);
  }

  scanRuns(): never {
    throw cannotFilter(this.#table, 'a physical copy');
  }

  // A time series cannot have policies.

  scanPoints(): never {
    throw cannotFilter(this.#table, 'a read of points');
  }

  readPoints(): never {
    throw cannotFilter(this.#table, 'a read of points');
  }

  readTotals(): never {
    throw cannotFilter(this.#table, 'a read of points');
  }

  /** A write that reads or returns the row must also satisfy the policies for SELECT. Outside SQL, every write but an insert reads it. */
  #commandsFor(command: string): string {
    const { use } = this.#deps.collection;
    const reads = use?.privileges?.includes(privilege.select) ?? command !== privilege.insert;
    return reads || use?.returnsRows === true ? command + privilege.select : command;
  }

  #violation(isNewRow: boolean): Error {
    const subject = isNewRow
      ? 'new row violates row-level security policy'
      : 'target row violates row-level security policy (USING expression)';
    return sqlError('42501', `${subject} for table "${sqlNameOf(this.#table)}"`);
  }

  /** Tests a new row. The rows of one statement mostly agree in the attributes that decide, such as their tenant. A policy sees the system columns of the row's partition. */
  async #admits(commands: string, row: ValueObject, table = this.#table): Promise<boolean> {
    const known = this.#deps.newRows(`${commands} ${table.id}`) ?? { verdicts: new Verdicts() };
    const { verdicts } = known;
    const keyOfRow = (): string | undefined =>
      verdicts.keyOf(known.attributes?.map((name) => row[name] ?? null));
    const verdict = verdicts.get(keyOfRow());
    if (verdict !== undefined) return verdict;
    let count = 0;
    for await (const { length } of this.#deps.matches(
      conditionOf(this.#deps, commands, true),
      [row],
      {
        table,
        paths: [],
        onPlan: (facts) => void (known.attributes = facts.decisiveAttributes),
        onVolatile: verdicts.onVolatile,
      },
    ))
      count += length;
    verdicts.set(keyOfRow(), count > 0);
    return count > 0;
  }

  #admitting<Options extends InsertOptions>(command: string, options: Options): Options {
    const admit: InsertOptions['admit'] = async (row, partition) => {
      if (!(await this.#admits(this.#commandsFor(command), row, partition)))
        throw this.#violation(true);
    };
    return { ...options, admit };
  }

  /** Tests the row that a write changes or removes, and returns the options for that write. A hidden row does not exist. */
  async #change(command: string, uuid: Uuid, options: WriteOptions = {}): Promise<WriteOptions> {
    const { use } = this.#deps.collection;
    const row =
      use?.isPrefiltered === true
        ? undefined
        : (await this.#inner.at(undefined).reader(this.#table).get(uuid))?.document();
    if (row !== undefined && !(await this.#satisfies(this.#commandsFor(command), row))) {
      if (await this.#satisfies(privilege.select, row)) throw this.#violation(false);
      options.check?.(undefined);
      mustMatch(this.#table, uuid, undefined, options);
    }
    return this.#admitting(command, options);
  }

  async insert(document: ValueObject, options: InsertOptions = {}): Promise<WriteResult> {
    const uuid = options.check && uuidIn(this.#table, document);
    options.check?.(uuid && (await this.get(uuid)));
    return await this.#inner
      .writer(this.#table)
      .insert(document, this.#admitting(privilege.insert, { step: options.step }));
  }

  async put(document: ValueObject, options: PutOptions = {}): Promise<WriteResult> {
    const uuid = uuidIn(this.#table, document);
    if (
      uuid === undefined ||
      (options.ifVersion === undefined && (await this.get(uuid)) === undefined)
    )
      return await this.insert(document, options);
    return await this.#inner
      .writer(this.#table)
      .put(document, await this.#change(privilege.update, uuid, options));
  }

  async replace(uuid: Uuid, document: ValueObject, options?: WriteOptions): Promise<WriteResult> {
    const checked = await this.#change(privilege.update, uuid, options);
    return await this.#inner.writer(this.#table).replace(uuid, document, checked);
  }

  async update(uuid: Uuid, patch: ValueObject, options?: WriteOptions): Promise<WriteResult> {
    const checked = await this.#change(privilege.update, uuid, options);
    return await this.#inner.writer(this.#table).update(uuid, patch, checked);
  }

  async remove(uuid: Uuid, options?: WriteOptions): Promise<WriteResult> {
    const checked = await this.#change(privilege.delete, uuid, options);
    return await this.#inner.writer(this.#table).remove(uuid, checked);
  }

  async #factsOf(condition: string): Promise<PolicyFacts> {
    let facts: PolicyFacts | undefined;
    const onPlan: PolicyQuery['onPlan'] = (given) => (facts = given);
    for await (const _ of this.#deps.matches(condition, [], { paths: [], onPlan }));
    return facts!;
  }

  async #isInsertVolatile(): Promise<boolean> {
    const condition = conditionOf(this.#deps, this.#commandsFor(privilege.insert), true);
    return (await this.#factsOf(condition)).callsVolatileCode === true;
  }

  async insertMany(documents: readonly ValueObject[]): Promise<(WriteResult | RefusedRow)[]> {
    if (documents.length <= 1 || (await this.#isInsertVolatile())) {
      const results: (WriteResult | RefusedRow)[] = [];
      for (const document of documents) results.push(await this.insert(document).catch(asRefusal));
      return results;
    }
    const admitsAll = async (rows: readonly ValueObject[]): Promise<boolean> =>
      (await this.#count(this.#commandsFor(privilege.insert), rows, true).catch(asRefusal)) ===
      rows.length;
    return await this.#inner.writer(this.#table).insertMany(documents, {
      ...this.#admitting(privilege.insert, {}),
      admitsAll,
    });
  }

  /** A load writes its rows in small batches. */
  beginLoad({ refusal, columns, checkSize }: LoadOptions = {}): RowLoader {
    if (columns !== undefined)
      throw unsupported('COPY FROM with row-level security', 'Use INSERT statements instead.');
    const pending: { readonly document: ValueObject; readonly line: number }[] = [];
    let pendingBytes = 0;
    let writtenBytes = 0;
    const flush = async (): Promise<void> => {
      const rows = pending.splice(0);
      pendingBytes = 0;
      const results = await this.insertMany(rows.map(({ document }) => document));
      for (const [i, result] of results.entries())
        if ('error' in result)
          throw (await refusal?.(result.error, rows[i]!.line, rows[i]!.document)) ?? result.error;
        else writtenBytes += result.after?.byteLength ?? 0;
      checkSize?.(writtenBytes);
    };
    const add = (document: ValueObject, line: number): Promise<void> | undefined => {
      pending.push({ document, line });
      pendingBytes += valueBytes(document);
      return pendingBytes < loadBatchBytes ? undefined : flush();
    };
    const refuse = (): Promise<never> =>
      Promise.reject(cannotFilter(this.#table, 'a physical copy'));
    return {
      add,
      addJson: () => false,
      addRewritten: () => false,
      async addRows(rows, lines) {
        for (const [i, document] of rows.documents().entries()) await add(document, lines[i]!);
      },
      addFields: refuse,
      addRun: refuse,
      addRecords: refuse,
      finish: flush,
      close: () => Promise.resolve(),
    };
  }
}

/**
 * Returns the search of all rows that serves a search of the visible ones. It either projects the attributes that decide, or
 * fetches records. It then has filters with which the index leaves out hidden rows, and those that fail the query's own
 * filters. No expression of the query may see a hidden row, so these need the whole policy as their guard.
 *
 * @param projected The deciding attributes, if the hits need no records.
 */
function guardedSearch(
  index: IndexInfo,
  request: SearchRequest,
  projected: readonly AttributePath[] | undefined,
  policy: PolicyFilter | undefined,
): SearchRequest {
  const projection = projected && [...request.projection!, ...projected.map(({ steps }) => steps)];
  if (projection !== undefined || policy === undefined)
    return { ...request, filters: [], projection };
  // A text search has its own candidates, which are usually fewer than the rows.
  const guard = { ...policy.guard, isSelective: index.type === vectorIndex.type ? null : false };
  const own = policy.isWhole ? (request.filters ?? []) : [];
  const filters: SearchFilter[] = [
    ...(guard.paths.length > 0 ? [guard] : []),
    ...own.map((filter) => guardedBy(guard, filter)),
  ];
  return { ...request, filters, projection };
}

function isCountOfMatches(query: Value): boolean {
  return attribute(query, 'condition') !== null;
}

function* countHits(steps: SearchSteps): Reads<readonly number[]> {
  let count = 0;
  for (const step of steps) {
    if (step === undefined || step instanceof Promise) yield step;
    else {
      count += step.length;
      yield;
    }
  }
  return [count];
}

/** Returns the visible rows in a form that an index can select. */
function scopeOf({ filter: { guard }, test }: CompiledPolicy): MeasureScope | undefined {
  if (guard.paths.length > 0) return { filter: guard };
  return test([]) === true ? {} : undefined;
}

/** Unless the policies read the key, it only has to tell the rows apart. */
function partOf(record: StoredRecord, paths: readonly AttributePath[]): ValueObject {
  const row = makeObject();
  row['_key'] = record.uuid;
  for (const path of paths) row[path.steps[0]!] = record.read(path);
  return row;
}

function pathOf(name: string): AttributePath {
  return { steps: [name] };
}

/** If the entries of an index have all these attributes, returns a function that lets an entry stand for its record. */
function projectionOf(
  index: IndexInfo,
  attributes: readonly AttributePath[] | undefined,
): ((entry: IndexEntry) => StoredRecord) | undefined {
  if (attributes === undefined || !hasPlainEntries(index)) return undefined;
  if (attributes.length >= thresholds.entryTestAttributesMax) return undefined;
  const paths = attributes.map(({ steps }) => steps);
  const places = paths.flatMap((steps) => coveredBy(index, steps) ?? []);
  if (places.length < paths.length) return undefined;
  return (entry) =>
    new ProjectedRecord(
      entry.uuid,
      paths,
      places.map(({ part, position }) => entry[part][position] ?? null),
    );
}

/** Whether an index has an entry for each row, and begins with an attribute. */
function findsAllBy(index: IndexInfo, { steps }: AttributePath): boolean {
  return (
    index.state === 'ready' &&
    !index.sparse &&
    hasPlainEntries(index) &&
    isDeepEqual(index.paths[0]!.steps, steps)
  );
}

function isScalar(value: Value): boolean {
  return typeof value !== 'object' || value === null;
}

/** Whether a scan has skipped so many entries that it should rather derive the others from the records of some rows. */
function isCheaperToSort(rows: number, skipped: number, index: IndexInfo): boolean {
  return rows * entriesPerFetch <= skipped && hasPlainEntries(index);
}

/** Returns undefined for a read that has to wait. The scan that follows reports its error. */
function atHand<Result>(reading: Awaitable<Result>): Result | undefined {
  if (!(reading instanceof Promise)) return reading;
  reading.catch(() => undefined);
  return undefined;
}

/** An index entry with its record. */
class FetchedEntry implements IndexEntry {
  readonly record: StoredRecord;
  readonly #entry: IndexEntry;

  constructor(entry: IndexEntry, record: StoredRecord) {
    this.#entry = entry;
    this.record = record;
  }

  get uuid(): Uuid {
    return this.#entry.uuid;
  }

  get values(): IndexEntry['values'] {
    return this.#entry.values;
  }

  get stored(): IndexEntry['stored'] {
    return this.#entry.stored;
  }

  get byteLength(): number {
    return this.#entry.byteLength;
  }
}

function asRefusal(error: unknown): RefusedRow {
  if (!isThemisError(error) || error.retryable) throw error;
  return { error };
}

export function cannotFilter(collection: CollectionInfo, what: string): Error {
  return themisError('PERMISSION_DENIED', {
    message: `row-level security applies to you on ${shownNameOf(collection)}, and ${what} would reveal its hidden rows; use a query, or a role with BYPASSRLS`,
    details: { collection: collection.name },
  });
}

/** A limit applies to the visible rows, and the number of rows that were read ahead would include the others. */
function unlimited({ reverse, ringRanges, limit, batchRows = limit }: ScanRequest): ScanRequest {
  return { reverse, ringRanges, batchRows };
}

/** Regroups the visible items, because the size of a batch shows in the statistics of a query that ends early. */
async function* kept<Given, Item>(
  batches: AsyncIterable<readonly Given[]>,
  mask: (batch: readonly Given[]) => Awaitable<readonly (Item | undefined)[]>,
  { limit = Infinity, batchRows = batchRowsMax }: ScanRequest,
): AsyncIterableIterator<Item[]> {
  const pending: Item[] = [];
  let [left, size] = [limit, Math.min(limit, batchRows, batchRowsMax)];
  if (left <= 0) return;
  for await (const batch of batches) {
    for (const item of await mask(batch)) if (item !== undefined) pending.push(item);
    for (; pending.length >= size; size = Math.min(left, 2 * size, batchRowsMax)) {
      yield pending.splice(0, size);
      if ((left -= size) === 0) return;
    }
  }
  if (pending.length > 0) yield pending;
}

/** Gives an empty scan an empty batch. The policy then runs in any case, so its errors do not reveal whether there are rows. */
async function* atLeastOne<Item>(
  batches: AsyncIterable<readonly Item[]>,
): AsyncIterable<readonly Item[]> {
  let isEmpty = true;
  for await (const batch of batches) {
    isEmpty = false;
    yield batch;
  }
  if (isEmpty) yield [];
}

/** Splits large batches into parts that grow, so that a scan can change its course early. */
async function* inParts<Item>(
  batches: AsyncIterable<readonly Item[]> | Iterable<readonly Item[]>,
): AsyncIterable<readonly Item[]> {
  let passed = 0;
  for await (const batch of batches) {
    let start = 0;
    do {
      const size = Math.min(Math.max(passed, thresholds.hiddenRowsMin, 1), batchRowsMax);
      const part = batch.slice(start, (start += size));
      passed += part.length;
      yield part;
    } while (start < batch.length);
  }
}

const batchRowsMax = 256;
const sortedRowsMax = 4096;
/** Skipping this many index entries takes as long as fetching a record and deriving its entry. */
const entriesPerFetch = 4;
const measuredRowsMax = 2048;
const filterBytesMax = 256 * 1024;
const keptBytesMax = 2048;
const loadBatchBytes = 256 * 1024;
