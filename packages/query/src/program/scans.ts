// The scans of a program. Each is a nested loop: it reads the rows of its table for one outer row at a time.
import { type Value, equalValues, isArray, noItems } from '@themisdb/base';
import type { CollectionInfo, IndexInfo } from '@themisdb/catalog';
import {
  type Evaluate,
  type EvaluationContext,
  type Row,
  type ValueKey,
  evaluateAll,
  keyOf,
} from '@themisdb/expression';
import {
  type Access,
  type FieldOrder,
  type HashAccess,
  type IndexAccess,
  type IndexRangePlan,
  type PrimaryAccess,
  type RangeBound,
  type ScanNode,
  type SearchAccess,
  type TopRows,
  type UnionAccess,
  lookupRangeOf,
  usesGlobalIndex,
} from '@themisdb/planner';
import type { Uuid } from '@themisdb/protocol';
import {
  type IndexBound,
  type IndexEntry,
  type IndexRange,
  type StoredRecord,
  isUniqueLookup,
} from '@themisdb/storage';
import type { Test } from '../exec/filter.ts';
import { LinkReader } from '../exec/joins/link-join.ts';
import { asLimit } from '../exec/limit.ts';
import {
  type OrderedPart,
  compareEntries,
  compareInOrder,
  isEmpty,
  partsInOrder,
} from '../exec/scans/index-order.ts';
import { combinations, storedOrder } from '../exec/scans/index-scan.ts';
import {
  conditionsOfLookup,
  countsMatches,
  declareFields,
  declarePart,
  noFields,
} from '../exec/scans/lower-scan.ts';
import { uuidOf } from '../exec/scans/primary-scan.ts';
import { entryReader, recordReader } from '../exec/scans/read-record.ts';
import { type Reader, firstBatchRows } from '../exec/scans/scan.ts';
import { declareHits } from '../exec/scans/search-scan.ts';
import { type OrderedWalk, mayWalk, tryWalk } from '../exec/scans/top-rows.ts';
import { type Attempt, missing } from './attempt.ts';
import { type Compiler, type Link, type Source, type Visit, unsupported } from './compiler.ts';
import { ringRangesOf } from './routes.ts';
import { hitSource, matchSource } from './searches.ts';

/** Supports full scans of small tables, lookups by key, ranges of persistent indexes, unions and hash joins of these, and searches. */
export function compileScan(node: ScanNode, compiler: Compiler): Link {
  const { access, collection } = node;
  if (collection.model === 'timeseries') unsupported('a time series');
  if (node.followsLink === true) return compileLinkJoin(node, compiler);
  if (access.type === 'hash' && access.lookup === undefined)
    return compileHashJoin(node, access, compiler);
  if (access.type === 'search') return compileSearch(node, access, compiler);
  // The few outer rows of a program are looked up one by one.
  const path = access.type === 'hash' ? access.lookup!.access : access;
  const conditions = conditionsOfLookup(node);
  if (path.type === 'index' && path.covering && path === access) {
    const entries = indexSource(node, path, compiler, false);
    const reader = entryReader(declareFields(node, compiler), path.ranges[0]!.index);
    return loop(node, entries, reader, compiler.test(conditions));
  }
  if (access.type === 'index' && access.top !== undefined)
    return compileTopRows(node, access, access.top, compiler);
  const records = recordSource(node, path, compiler);
  const fields = declareFields(node, compiler);
  const reader = recordReader(
    path === access ? fields : fields.map((field) => ({ ...field, early: true })),
  );
  return loop(node, records, reader, compiler.test(conditions));
}

function loop<Item>(
  { isFirstMatch = false }: ScanNode,
  source: Source<Item>,
  reader: Reader<Item>,
  test: Test | undefined,
): Link {
  return (next) => {
    /** Whether `next` has ended the last scan, as opposed to its first match. */
    let isStopped = false;
    const visit: Visit<Item> = (item, row, attempt) => {
      reader.early(item, row);
      if (test !== undefined && !test(row, attempt.context)) {
        attempt.counters.filtered++;
        return (isStopped = false);
      }
      reader.late(item, row);
      isStopped = next(row, attempt);
      return isStopped || isFirstMatch;
    };
    return (row, attempt) => {
      isStopped = false;
      return source(row, attempt, visit) && isStopped;
    };
  };
}

/** See `ScanNode.followsLink`. */
function compileLinkJoin(node: ScanNode, compiler: Compiler): Link {
  const nearOf = compiler.pure(lookupRangeOf(node)!.equal[0]!.value);
  const otherwise = compileScan({ ...node, followsLink: false }, compiler);
  const links = new LinkReader(node, compiler.layout);
  const test = compiler.test(conditionsOfLookup(node));
  return (next) => {
    const byIndex = otherwise(next);
    return (row, attempt) => {
      const near = nearOf(row, attempt.context);
      const fars = links.tryRead(near, attempt.reader(node.collection), attempt.catalog);
      if (fars === undefined) return byIndex(row, attempt);
      attempt.spend(0, 1 + fars.length);
      attempt.counters.scannedIndex += fars.length;
      return fars.some((far) => {
        links.fill(near, far, row);
        return test?.(row, attempt.context) !== false && next(row, attempt);
      });
    };
  };
}

/** See `TopRows`. */
function compileTopRows(
  node: ScanNode,
  access: IndexAccess,
  { count, along, tableRows }: TopRows,
  compiler: Compiler,
): Link {
  const { collection } = node;
  const { index } = along.ranges[0]!;
  const parts = partsInOrder({ equal: [] }, along.order!);
  const entries = indexSource(node, access, compiler, false);
  const wanted = compiler.pure(count);
  const reader = recordReader(declareFields(node, compiler));
  const test = compiler.test(node.filters);

  /** Returns the records that it has taken. It gives up where the index is not at hand. */
  const follow = (walk: OrderedWalk, row: Row, attempt: Attempt): StoredRecord[] => {
    const taken: StoredRecord[] = [];
    const step = (ordered: IndexEntry): boolean => {
      const { misses } = attempt;
      attempt.spend(0);
      attempt.counters.scannedIndex++;
      const record = walk.takes(ordered) ? fetchRecord(collection, ordered, attempt) : undefined;
      if (record !== undefined) {
        taken.push(record);
        reader.early(record, row);
        if (test === undefined || test(row, attempt.context)) walk.countRow();
      }
      // The next attempt tests a record that is missing.
      if (attempt.misses > misses) walk.countRow();
      return walk.isOver;
    };
    const table = walk.readerFrom(attempt.reader(collection));
    for (const { range, reverse } of parts)
      if (walk.isOver || !table.tryVisitIndex(index, range, reverse, step)) break;
    return taken;
  };

  const records: Source<StoredRecord> = (row, attempt, visit) => {
    const { misses } = attempt;
    const found: IndexEntry[] = [];
    entries(row, attempt, (entry) => {
      found.push(entry);
      return false;
    });
    if (attempt.misses > misses) return false;
    const walk = mayWalk(attempt.transaction)
      ? tryWalk(found, asLimit(wanted(row, attempt.context)), tableRows)
      : undefined;
    const taken = walk === undefined ? noItems : follow(walk, row, attempt);
    if (attempt.misses > misses) return false;
    return (
      taken.some((record) => visit(record, row, attempt)) ||
      (walk?.rest ?? found).some((entry) => {
        const record = fetchRecord(collection, entry, attempt);
        return record !== undefined && visit(record, row, attempt);
      })
    );
  };
  return loop(node, records, reader, test);
}

/** Returns undefined after a miss. */
function fetchRecord(
  collection: CollectionInfo,
  entry: IndexEntry,
  attempt: Attempt,
): StoredRecord | undefined {
  const record = attempt.record(collection, entry);
  if (record === undefined) return undefined;
  attempt.counters.documentLookups++;
  attempt.chargeTransient(record.byteLength);
  return record;
}

function compileSearch(node: ScanNode, access: SearchAccess, compiler: Compiler): Link {
  const whole = { ...node, limit: undefined, firstRows: undefined, isFirstMatch: undefined };
  const within =
    access.within?.isNarrow === true
      ? indexSource(whole, access.within.access, compiler, false)
      : undefined;
  const readerOf = declareHits(node, access, compiler.layout);
  const fields = declareFields(node, compiler);
  const test = compiler.test(node.filters);
  if (countsMatches(node, access, fields))
    return loop(node, matchSource(node, access, compiler), noFields, test);
  // A hit stands for its uuid, so that only the rows that a LIMIT keeps need one. See `compileMaterialize`.
  const lazy = fields.map((field) =>
    field.deferred ? { ...field, deferred: 'record' as const } : field,
  );
  return loop(node, hitSource(node, access, within, compiler), readerOf(lazy), test);
}

function compileHashJoin(node: ScanNode, access: HashAccess, compiler: Compiler): Link {
  const outerKeys = access.keys.map(({ outer }) => compiler.pure(outer));
  const inner = { ...node, limit: undefined, firstRows: undefined, isFirstMatch: undefined };
  const records = recordSource(inner, access.build, compiler);
  const reader = recordReader(
    declareFields(node, compiler).map((field) => ({ ...field, early: true })),
  );
  const innerKeys = access.keys.map((key) => compiler.pure(key.inner));
  const test = compiler.test(access.buildFilters);
  const matches = hashed(
    node.id,
    outerKeys,
    (row, attempt, add: (key: ValueKey, record: StoredRecord) => void) =>
      records(row, attempt, (record) => {
        reader.early(record, row);
        if (test === undefined || test(row, attempt.context))
          add(keyOfRow(innerKeys, row, attempt), record);
        else attempt.counters.filtered++;
        return false;
      }),
  );
  return loop(node, matches, reader, compiler.test(node.filters));
}

/** Builds a hash table once for each attempt, and visits the items that match an outer row. */
export function hashed<Item>(
  nodeId: number,
  outerKeys: readonly Evaluate[],
  build: (row: Row, attempt: Attempt, add: (key: ValueKey, item: Item) => void) => unknown,
): Source<Item> {
  return (row, attempt, visit) => {
    let table = attempt.shared?.get(nodeId) as Map<ValueKey, Item[]> | undefined;
    if (table === undefined) {
      const built = (table = new Map<ValueKey, Item[]>());
      build(row, attempt, (key, item) => built.get(key)?.push(item) ?? built.set(key, [item]));
      (attempt.shared ??= new Map()).set(nodeId, built);
    }
    for (const item of table.get(keyOfRow(outerKeys, row, attempt)) ?? noItems) {
      attempt.spend(0);
      if (visit(item, row, attempt)) return true;
    }
    return false;
  };
}

export function keyOfRow(keys: readonly Evaluate[], row: Row, { context }: Attempt): ValueKey {
  return keyOf(
    keys.length === 1 ? keys[0]!(row, context) : evaluateAll(keys, row, context),
    context,
  );
}

function recordSource(node: ScanNode, access: Access, compiler: Compiler): Source<StoredRecord> {
  if (access.type === 'primary') return primarySource(node.collection, access, compiler);
  if (access.type === 'full') return fullSource(node, compiler);
  if (access.type === 'union') return unionSource(node, access, compiler);
  if (access.type !== 'index') return unsupported(`an access path of the type ${access.type}`);
  const { collection } = node;
  const entries = indexSource(node, access, compiler, true);
  const wanted = wantedRows(node, compiler);
  return (row, attempt, visit) => {
    const { misses } = attempt;
    return entries(row, attempt, (entry) => {
      const record = fetchRecord(collection, entry, attempt);
      // The records that are missing may be all that the statement needs.
      if (record === undefined)
        return attempt.misses - misses >= wanted(row, attempt) * attempt.number ** 2;
      return visit(record, row, attempt);
    });
  };
}

/** Visits the records of one part after another, and each record once. */
function unionSource(node: ScanNode, union: UnionAccess, compiler: Compiler): Source<StoredRecord> {
  const parts = union.parts.map((access, at) => {
    const records = recordSource(node, access, compiler);
    const { reader, renamed } = declarePart(node, union, at, compiler);
    return { records, reader, recheck: compiler.test(union.rechecks[at]!.map(renamed)) };
  });
  if (union.score !== undefined) unsupported('the score of a search');
  return (row, attempt, visit) => {
    const seen = new Set<Uuid>();
    return parts.some(({ records, reader, recheck }) =>
      records(row, attempt, (record) => {
        if (seen.has(record.uuid)) return false;
        reader.early(record, row);
        if (recheck?.(row, attempt.context) === false) {
          attempt.counters.filtered++;
          return false;
        }
        seen.add(record.uuid);
        return visit(record, row, attempt);
      }),
    );
  };
}

function primarySource(
  collection: CollectionInfo,
  { attribute, value, many }: PrimaryAccess,
  compiler: Compiler,
): Source<StoredRecord> {
  const evaluate = compiler.pure(value);
  const keys = { collection, attribute };
  const visitRecord = (
    record: StoredRecord | undefined,
    row: Row,
    attempt: Attempt,
    visit: Visit<StoredRecord>,
  ): boolean => {
    attempt.spend(record?.byteLength ?? 0);
    if (record === undefined) return false;
    attempt.counters.scannedIndex++;
    return visit(record, row, attempt);
  };
  if (!many)
    return (row, attempt, visit) => {
      const uuid = uuidOf(keys, evaluate(row, attempt.context), attempt.reader(collection));
      return (
        uuid !== undefined && visitRecord(attempt.record(collection, uuid), row, attempt, visit)
      );
    };
  return (row, attempt, visit) => {
    const values = evaluate(row, attempt.context);
    if (!isArray(values)) return false;
    if (values.length > attempt.rowsLeft) attempt.abandon();
    const reader = attempt.reader(collection);
    const uuids = new Set(values.flatMap((each) => uuidOf(keys, each, reader) ?? []));
    return attempt
      .records(collection, [...uuids])
      .some((record) => visitRecord(record, row, attempt, visit));
  };
}

/** The first items of a scan that has had to wait. */
interface Page<Item> {
  readonly items: readonly Item[];
  readonly isLast: boolean;
  /** The items that shards have read beyond these. */
  readonly readAhead: number;
}

/** A scan of one range, with both ways to read it. */
interface RangeScan<Item> {
  /** Identifies it among the scans of the statement. */
  key(): Value;
  tryVisit(visit: (item: Item) => boolean): boolean;
  /** Reads up to `limit` items from the start. */
  read(limit: number, onReadAhead: (change: number) => void): Promise<readonly Item[]>;
  readonly counter: 'scannedFull' | 'scannedIndex';
  /** The number of items that the statement is expected to need. */
  wanted(): number;
}

/** Visits the items that are at hand, or else those of the page that an earlier attempt has had fetched. */
function visitRange<Item>(
  scan: RangeScan<Item>,
  attempt: Attempt,
  visit: (item: Item) => boolean,
): boolean {
  const page = attempt.hasWaited ? attempt.fetched<Page<Item>>(scan.key()) : undefined;
  if (page === missing) return false;
  let count = 0;
  let isStopped = false;
  const visitOne = (item: Item): boolean => {
    count++;
    return (isStopped = visit(item));
  };
  if (page !== undefined) {
    attempt.counters[scan.counter] += page.readAhead;
    if (page.items.some(visitOne) || page.isLast) return isStopped;
  } else if (attempt.mayVisit() && scan.tryVisit(visitOne)) return isStopped;
  // One more than the budget shows that the budget is exceeded.
  const left = attempt.rowsLeft + 1;
  // The ranges of an attempt are fetched at the same time, so each further one gets a smaller share of the budget.
  const expected = Math.min(scan.wanted(), Math.ceil(left / (attempt.misses + 1)));
  const limit = Math.min(Math.max(expected, 4 * count, 1), count + left);
  attempt.fetch(scan.key(), async (): Promise<Page<Item>> => {
    let readAhead = 0;
    const items = await scan.read(limit, (change) => (readAhead += change));
    return { items, isLast: items.length < limit, readAhead };
  });
  return false;
}

/** Reads a scan to its end, or until the attempt has fetched too much. */
async function fetchItems<Item extends StoredRecord | IndexEntry>(
  batches: AsyncIterable<readonly Item[]>,
  attempt: Attempt,
): Promise<Item[]> {
  const items: Item[] = [];
  for await (const batch of batches) {
    items.push(...batch);
    if (!attempt.noteFetched(batch.reduce((sum, { byteLength }) => sum + byteLength, 0))) break;
  }
  return items;
}

/** Returns how many rows a scan is expected to read for one outer row. */
function wantedRows(
  { limit, firstRows, isFirstMatch, filters }: ScanNode,
  compiler: Compiler,
): (row: Row, attempt: Attempt) => number {
  const count = limit && compiler.pure(limit);
  return (row, attempt) => {
    const needed = isFirstMatch === true ? 1 : count && asLimit(count(row, attempt.context));
    if (needed !== undefined && filters.length === 0) return needed;
    return firstBatchRows(firstRows ?? needed) ?? Infinity;
  };
}

/** The operators keep the decoded values of a scan, and what functions have derived from them. For larger rows, that pays off. */
const scannedRecordBytesMax = 8 * 1024;

function fullSource(node: ScanNode, compiler: Compiler): Source<StoredRecord> {
  const { id, collection, limit, filters } = node;
  const endsEarly = limit !== undefined && filters.length === 0;
  const isLarge = !endsEarly && !compiler.isSmall(collection);
  if (isLarge && !compiler.mayBeSmall(collection)) unsupported('a scan of a whole table');
  const wanted = wantedRows(node, compiler);
  const routed = ringRangesOf(node, compiler);
  return (row, attempt, visit) => {
    const reader = attempt.reader(collection);
    // Only the operators tell a reader the conditions of a scan.
    if (reader.wantsFilter === true && filters.length > 0) attempt.abandon();
    const ringRanges = routed(row, attempt);
    if (ringRanges?.length === 0) return false;
    const scan: RangeScan<StoredRecord> = {
      key: () => [id, ...(ringRanges ?? []).map(({ start }) => String(start))],
      tryVisit: (each) => ringRanges === undefined && reader.tryVisitRecords(each),
      wanted: () => wanted(row, attempt),
      counter: 'scannedFull',
      read: (count, onReadAhead) =>
        fetchItems(reader.scan({ limit: count, ringRanges, onReadAhead }), attempt),
    };
    let isStopped = false;
    const visitRecord = (record: StoredRecord): boolean => {
      if (!endsEarly && record.byteLength > scannedRecordBytesMax) attempt.abandon();
      attempt.spend(record.byteLength);
      attempt.counters.scannedFull++;
      return (isStopped = visit(record, row, attempt));
    };
    if (!isLarge) return visitRange(scan, attempt, visitRecord);
    return scan.tryVisit(visitRecord) ? isStopped : attempt.abandon();
  };
}

/** @param needsRecords Whether the records of the entries are fetched with them after a miss. */
function indexSource(
  node: ScanNode,
  access: IndexAccess,
  compiler: Compiler,
  needsRecords: boolean,
): Source<IndexEntry> {
  const { id, collection } = node;
  const order = access.order ?? [];
  const wanted = wantedRows(node, compiler);
  const routed = ringRangesOf(node, compiler);
  const codes = access.ranges.map((range) => compileRange(range, order, compiler));
  const readsAllShards =
    (collection.shardKey ?? collection.colocatedIn ?? node.routes) === undefined &&
    !usesGlobalIndex(access);

  const visitUnique = (
    index: IndexInfo,
    values: readonly Value[],
    attempt: Attempt,
    visit: (entry: IndexEntry) => boolean,
  ): boolean => {
    const known = attempt.hasWaited
      ? attempt.fetched<IndexEntry[]>([id, index.id, values])
      : undefined;
    if (known !== undefined) return known !== missing && known.some(visit);
    const finding = attempt.reader(collection).findUnique(index, values);
    if (!(finding instanceof Promise) && attempt.mayVisit())
      return finding !== undefined && visit(finding);
    attempt.fetch([id, index.id, values], async () => {
      const entry = await finding;
      if (entry?.record !== undefined) attempt.keep(collection, entry.record);
      return entry === undefined ? [] : [entry];
    });
    return false;
  };

  const scanOf = (
    index: IndexInfo,
    { range, reverse }: OrderedPart,
    row: Row,
    attempt: Attempt,
  ): RangeScan<IndexEntry> => {
    const reader = attempt.reader(collection);
    const boundKey = (bound: IndexBound | undefined): Value =>
      bound === undefined ? null : [bound.value, bound.inclusive];
    return {
      key: () => [
        id,
        index.id,
        // Nulls at the end of an array do not count in its key.
        range.equal.length,
        range.equal,
        boundKey(range.lower),
        boundKey(range.upper),
        (routed(row, attempt) ?? []).map(({ start }) => String(start)),
      ],
      tryVisit: (each) => reader.tryVisitIndex(index, range, reverse, each),
      wanted: () => wanted(row, attempt),
      counter: 'scannedIndex',
      async read(limit, onReadAhead) {
        const ringRanges = routed(row, attempt);
        if (ringRanges?.length === 0) return noItems;
        const isWithinBudget = limit <= attempt.rowsLeft;
        const request = { reverse, limit, ringRanges, onReadAhead };
        const entries = await fetchItems(reader.scanIndex(index, range, request), attempt);
        const wantsRecords = needsRecords && (isWithinBudget || entries.length < limit);
        for (const entry of entries)
          if (entry.record !== undefined) attempt.keep(collection, entry.record);
          else if (wantsRecords) attempt.want(collection, entry.uuid);
        return entries;
      },
    };
  };

  return (row, attempt, visit) => {
    const seen = access.deduplicate ? new Set<Uuid>() : undefined;
    const visitEntry = (entry: IndexEntry): boolean => {
      attempt.spend(entry.byteLength);
      attempt.counters.scannedIndex++;
      if (seen?.has(entry.uuid) === true) return false;
      seen?.add(entry.uuid);
      return visit(entry, row, attempt);
    };
    for (const { index, rangesOf } of codes)
      for (const whole of rangesOf(row, attempt)) {
        attempt.spend(0);
        if (isUniqueLookup(index, whole.equal)) {
          if (visitUnique(index, whole.equal, attempt, visitEntry)) return true;
          continue;
        }
        if (readsAllShards && attempt.awaitsSnapshot()) return false;
        for (const part of partsInOrder(whole, order)) {
          const { misses } = attempt;
          const scan = scanOf(index, part, row, attempt);
          if (
            part.isGrouped
              ? visitGroups(scan, part, order, attempt, visitEntry)
              : visitRange(scan, attempt, visitEntry)
          )
            return true;
          // A scan that may end early does not fetch a later part before it knows that it needs that.
          if (attempt.misses > misses && scan.wanted() < Infinity && order.length > 0) return true;
        }
      }
    return false;
  };
}

/** Brings each group of entries that agree in the first free field into the order of the other fields. */
function visitGroups(
  scan: RangeScan<IndexEntry>,
  { range }: OrderedPart,
  order: readonly FieldOrder[],
  attempt: Attempt,
  visit: (entry: IndexEntry) => boolean,
): boolean {
  const at = range.equal.length;
  const group: IndexEntry[] = [];
  const visitGroup = (): boolean =>
    group
      .splice(0)
      .sort((a, b) => compareEntries(a, b, order, at))
      .some(visit);
  const { misses } = attempt;
  const isStopped = visitRange(scan, attempt, (entry) => {
    if (group.length > 0 && !equalValues(group[0]!.values[at]!, entry.values[at]!) && visitGroup())
      return true;
    if (group.push(entry) > Math.min(attempt.rowsLeft, groupEntriesMax)) attempt.abandon();
    return false;
  });
  return isStopped || (attempt.misses === misses && visitGroup());
}

/** The operators give a larger group a scan of its own, and so need not read all of it. */
const groupEntriesMax = 64;

interface RangeCode {
  readonly index: IndexInfo;
  /** Returns one range for each combination of the values of its lists, in the wanted order. */
  rangesOf(row: Row, attempt: Attempt): readonly IndexRange[];
}

function compileRange(
  { index, equal, skipped, lower, upper, isOverlap }: IndexRangePlan,
  order: readonly FieldOrder[],
  compiler: Compiler,
): RangeCode {
  if (skipped !== undefined) unsupported('a skip scan');
  if (isOverlap === true) unsupported('the index of an exclusion constraint');
  if (index.type !== 'persistent') unsupported(`an index of the type ${index.type}`);
  const values = equal.map(({ value }) => compiler.pure(value));
  const hasLists = equal.some(({ many }) => many);
  const lowerOf = compileBound(lower, compiler);
  const upperOf = compileBound(upper, compiler);
  const rangesOf: RangeCode['rangesOf'] = (row, attempt) => {
    const { context } = attempt;
    const range = {
      equal: evaluateAll(values, row, context),
      lower: lowerOf?.(row, context),
      upper: upperOf?.(row, context),
    };
    if (isEmpty(range)) return noItems;
    if (!hasLists) return [range];
    let count = 1;
    const lists = range.equal.map((given, i) => {
      if (!equal[i]!.many) return [given];
      if (!isArray(given)) return noItems;
      if ((count *= given.length) > attempt.rowsLeft) attempt.abandon();
      const sorted = given
        .map((each) => attempt.comparable(each))
        .sort((a, b) => compareInOrder(a, b, order[i] ?? storedOrder));
      return sorted.filter((each, at) => at === 0 || !equalValues(each, sorted[at - 1]!));
    });
    return Array.from(combinations(lists), (each) => ({ ...range, equal: each }));
  };
  return { index, rangesOf };
}

function compileBound(
  bound: RangeBound | undefined,
  compiler: Compiler,
): ((row: Row, context: EvaluationContext) => IndexBound) | undefined {
  if (bound === undefined) return undefined;
  const value = compiler.pure(bound.value);
  return (row, context) => ({ value: value(row, context), inclusive: bound.inclusive });
}
