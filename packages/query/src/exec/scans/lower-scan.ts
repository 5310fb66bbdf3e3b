import { thresholds, type Value } from '@themisdb/base';
import type { Catalog } from '@themisdb/catalog';
import { ProjectedRecord, type IndexEntry, type StoredRecord } from '@themisdb/storage';
import { type Evaluate, isMovable } from '@themisdb/expression';
import {
  readsSettings,
  type Access,
  type HashAccess,
  type IndexAccess,
  type PointsAccess,
  type ScanNode,
  type SearchAccess,
  type UnionAccess,
  routeOf,
  binary,
  isLocal,
  keyOf,
  lookupRangeOf,
  columnsOf,
  coveredBy,
  partUsage,
  reference,
  substitute,
  sameSteps,
  shortestPaths,
  Usage,
  type Expression,
} from '@themisdb/planner';
import { testOf, type Test } from '../filter.ts';
import { makeHashJoin } from '../joins/hash-join.ts';
import { LinkReader, makeLinkJoin } from '../joins/link-join.ts';
import { makeBucketScan, totalVariables } from './bucket-scan.ts';
import { entryScan, recordScan, topRecordScan, type IndexScanDeps } from './index-scan.ts';
import { ginScan } from './gin-scan.ts';
import type { Layout } from '../layout.ts';
import type { AnyOperator, ColumnOperator, Operator } from '../operator.ts';
import { makePointColumnScan, pointsScan, type PointsScanDeps } from './points-scan.ts';
import { makePrimaryScan, primarySource } from './primary-scan.ts';
import { entryReader, recordReader, type Field } from './read-record.ts';
import {
  declareHits,
  hitReader,
  matchCount,
  searchScan,
  type ScoredRecord,
  type SearchScanDeps,
} from './search-scan.ts';
import { fullScan, makeScan, type Reader, type Source } from './scan.ts';
import { routedSource } from './routed-source.ts';
import { lowerSearchFilter } from './search-filter.ts';
import { unionScan, unscored, type UnionPart } from './union-scan.ts';
import { makeAdaptiveJoin } from '../joins/adaptive-join.ts';
import type { Calculation } from '../vectors/calculation.ts';
import { tryColumnScan } from './column-scan.ts';
import { lowerReader, unfilteredReader, type OpenReader } from './watch-filter.ts';

/** The services shared while lowering plan nodes to operators. */
export interface LoweringTools {
  readonly layout: Layout;
  readonly catalog: Catalog;
  /** The ids of the plan nodes that may emit their rows in any order. */
  readonly unordered: ReadonlySet<number>;
  /** The ids of the nodes at the end of a semi-join or anti-join. */
  readonly semiJoins: ReadonlySet<number>;
  /** Restricts the inner scan of a hash join to this node's shards, if no others can have matches. */
  innerSide(join: ScanNode, scan: AnyOperator): AnyOperator;
  /** Prepares a full scan for running where its shards are, if it can. `keys` are those of the join that it serves. */
  remoteScan(
    scan: ScanNode,
    fields: readonly Field[],
    keys: readonly Expression[],
    openReader: OpenReader,
  ): (() => ColumnOperator) | undefined;
  compile(expression: Expression): Evaluate;
  calculate(expression: Expression): Calculation;
  maybe(expression: Expression | undefined): Evaluate | undefined;
  /** Compiles the conjunction of the conditions. Undefined if there are none. */
  test(conditions: readonly Expression[]): Test | undefined;
}

/** A source of items, paired with a reader for the same item type. */
type Reading =
  | { readonly source: Source<ScoredRecord>; readonly reader: Reader<ScoredRecord> }
  | { readonly source: Source<null>; readonly reader: Reader<null> }
  | { readonly source: Source<StoredRecord>; readonly reader: Reader<StoredRecord> }
  | { readonly source: Source<IndexEntry>; readonly reader: Reader<IndexEntry> };

/** @param isConsumed Whether all rows of the scan are going to be read, in any order. */
export function lowerScan(
  node: ScanNode,
  lowering: LoweringTools,
  isConsumed: boolean,
): AnyOperator {
  const { access, collection } = node;
  if (node.followsLink === true) return lowerLinkJoin(node, lowering, isConsumed);
  if (access.type === 'hash') return lowerHashJoin(node, lowering, isConsumed);
  const hashed = isConsumed ? tryAsHashJoin(node) : undefined;
  if (hashed !== undefined) return lowerHashJoin(hashed, lowering, true, node);
  if (access.type === 'primary') {
    // Compile the key before the loop variable is declared, because it is computed from the outer row.
    const value = lowering.compile(access.value);
    const reader = recordReader(declareFields(node, lowering));
    const { attribute, many } = access;
    const test = lowering.test(node.filters);
    return makePrimaryScan(node.id, { collection, attribute, value, many, reader, test });
  }
  if (access.type === 'points' && access.buckets !== undefined)
    return lowerBucketScan(node, access, lowering);
  if (access.type === 'points' && readsPointColumns(node, access)) {
    const partsFor = pointsParts(node, access, lowering);
    const fields = declareFields(node, lowering);
    const conditions = node.filters.map((filter) => lowering.calculate(filter));
    return makePointColumnScan(node.id, partsFor(fields), fields, conditions);
  }
  const open = routedSourceOf(node, access, lowering);
  return scanOf(node, open, declareFields(node, lowering), lowering);
}

function lowerLinkJoin(node: ScanNode, lowering: LoweringTools, isConsumed: boolean): AnyOperator {
  const near = lowering.compile(lookupRangeOf(node)!.equal[0]!.value);
  const otherwise = lowerScan({ ...node, followsLink: false }, lowering, isConsumed);
  const conditions = conditionsOfLookup(node).map((each) => lowering.calculate(each));
  return makeLinkJoin({
    links: new LinkReader(node, lowering.layout),
    near,
    conditions,
    otherwise,
  });
}

/** What the rows of a scan must satisfy, if those of a hash join are looked up instead. */
export function conditionsOfLookup({ access, filters }: ScanNode): readonly Expression[] {
  if (access.type !== 'hash') return filters;
  const keys = access.keys.map(({ inner, outer }) => binary('==', inner, outer));
  return [...keys, ...access.buildFilters, ...filters];
}

function lowerBucketScan(
  node: ScanNode,
  access: PointsAccess,
  lowering: LoweringTools,
): AnyOperator {
  const route = routeOf(node);
  const code = route && { ...route, value: lowering.compile(route.value) };
  const buckets = access.buckets!.map(({ kind, operands }) => ({
    kind,
    operands: operands.map((operand) => lowering.compile(operand)),
  }));
  const partsFor = pointsParts(node, access, lowering);
  const fields = declareFields(node, lowering);
  const points = partsFor(fields);
  return makeBucketScan(node.id, {
    ...points,
    series: code === undefined ? points.series : routedSource(points.series, code),
    buckets,
    fields,
    totals: totalVariables.map((name) => lowering.layout.declare(name)),
  });
}

function readsPointColumns(node: ScanNode, { ends }: PointsAccess): boolean {
  const { output, limit, firstRows, isFirstMatch } = node;
  return (
    output.document === 'none' &&
    isFirstMatch !== true &&
    (limit ?? firstRows ?? ends ?? routeOf(node)) === undefined
  );
}

/** Uses the column cache for a scan of everything. One that may end early fills no segment. */
function scanOf(
  node: ScanNode,
  { readingOf, openReader }: LoweredAccess,
  fields: readonly Field[],
  lowering: LoweringTools,
  keys: readonly number[] = [],
  keyValues: readonly Expression[] = [],
): AnyOperator {
  const { layout } = lowering;
  const { firstRows, isFirstMatch, fanOut, cost = 0 } = node;
  const isInner = keyValues.length > 0;
  const reading = readingOf(fields);
  const conditions = node.filters.map((filter) => lowering.calculate(filter));
  const limit = lowering.maybe(node.limit);
  const byRecords = makeScan(node.id, {
    ...reading,
    test: testOf(conditions),
    limit,
    firstRows,
    isFirstMatch,
  });
  layout.resetReads(fields.map(({ register }) => register));
  if (
    node.access.type !== 'full' ||
    isFirstMatch === true ||
    (limit ?? firstRows ?? routeOf(node)) !== undefined
  )
    return byRecords;
  const isRead = (register: number): boolean => keys.includes(register) || layout.isRead(register);
  return (
    tryColumnScan({
      openReader,
      fields,
      conditions,
      byRecords,
      remote: lowering.remoteScan(node, fields, keyValues, openReader),
      expected: isInner || fanOut === undefined ? undefined : { scanned: cost, fetched: fanOut },
      position: layout.allocate(),
      isRead,
    }) ?? byRecords
  );
}

/** Returns the hash join that can replace a join by lookups, should there be many outer rows. */
function tryAsHashJoin(node: ScanNode): ScanNode | undefined {
  const { access, variable, output, collectionRows } = node;
  const isLookup =
    access.type === 'primary' ||
    (access.type === 'index' &&
      access.order === undefined &&
      access.ranges.every(({ index }) => index.type === 'persistent'));
  if (
    !isLookup ||
    collectionRows === undefined ||
    output.document !== 'none' ||
    (node.limit ?? node.hint ?? node.routes) !== undefined
  )
    return undefined;
  const all = [...node.covered, ...node.filters];
  const usage = new Usage(variable);
  for (const condition of all) usage.add(condition);
  const keys = all.flatMap((condition) => keyOf(condition, variable) ?? []);
  const others = all.filter((condition) => keyOf(condition, variable) === undefined);
  // The table must be as selective as the lookup.
  const isEqui = node.covered.every((each) => !others.includes(each) || isLocal(each, variable));
  if (
    usage.whole ||
    keys.length === 0 ||
    !isEqui ||
    !all.every(isMovable) ||
    (access.type === 'primary' && access.many)
  )
    return undefined;
  // A condition could fail for a row that no lookup would have found, so all are tested after the join.
  const paths = shortestPaths([...output.projections.map(({ steps }) => steps), ...usage.paths]);
  return {
    ...node,
    access: {
      type: 'hash',
      build: { type: 'full' },
      buildFilters: [],
      keys,
      lookup: { access, rowsMax: Infinity },
    },
    filters: others,
    output: { document: 'none', projections: paths.map((steps) => ({ steps, early: true })) },
  };
}

/** The number of cached rows that a scan reads in the time of a seek in an index, and of reading a row by its key. */
const inCachedRows = { seek: 600, row: 200 };

// The source and reader of a Reading have the same item type, which the union cannot express.
interface AnyReading {
  readonly source: Source<unknown>;
  readonly reader: Reader<unknown>;
}

interface LoweredAccess {
  readonly readingOf: (fields: readonly Field[]) => AnyReading;
  readonly openReader: OpenReader;
}

function routedSourceOf(
  node: ScanNode,
  access: Exclude<Access, { type: 'hash' | 'primary' }>,
  lowering: LoweringTools,
): LoweredAccess {
  const route = routeOf(node);
  const code = route && { ...route, value: lowering.compile(route.value) };
  const openReader = lowerReader(node, (part) => lowering.compile(part));
  const open = sourceOf(node, access, lowering, openReader);
  const readingOf: LoweredAccess['readingOf'] = (fields) => {
    const { source, reader } = open(fields) as AnyReading;
    return { source: code === undefined ? source : routedSource(source, code), reader };
  };
  return { readingOf, openReader };
}

/** Compiles the access path, and then declares the variable and pairs the source with a reader. */
function sourceOf(
  node: ScanNode,
  access: Exclude<Access, { type: 'hash' | 'primary' }>,
  lowering: LoweringTools,
  openReader: OpenReader,
): (fields: readonly Field[]) => Reading {
  if (access.type === 'full') {
    return (fields) => ({
      source: fullScan(openReader, node.firstRows),
      reader: recordReader(fields),
    });
  }
  if (access.type === 'union') {
    const source = unionScan(access.parts.map((_, i) => unionPart(node, access, i, lowering)));
    const score = access.score === undefined ? undefined : lowering.layout.declare(access.score);
    return (fields) => ({ source, reader: hitReader(recordReader(fields), score) });
  }
  if (access.type === 'gin') {
    const source = recordsOf(node, access, lowering);
    return (fields) => ({ source, reader: recordReader(fields) });
  }
  if (access.type === 'search') {
    const deps = searchParts(node, access, lowering);
    const readerOf = declareHits(node, access, lowering.layout);
    const projection = access.covering === true ? columnsOf(node, access) : undefined;
    return (fields) => {
      if (countsMatches(node, access, fields))
        return { source: matchCount(deps), reader: noFields };
      const reader = recordReader(fields);
      const test = lowering.test(access.bounds ?? []);
      const source = searchScan({ ...deps, projection, bounds: test && { test, reader } });
      return { source, reader: readerOf(fields) };
    };
  }
  if (access.type === 'points') {
    const partsFor = pointsParts(node, access, lowering);
    return (fields) => {
      const deps = partsFor(fields);
      return { source: pointsScan(deps), reader: deps.reader };
    };
  }
  const deps = { ...indexParts(node, access, lowering), openReader };
  if (access.top !== undefined) {
    const { tableRows } = access.top;
    const count = lowering.compile(access.top.count);
    const along = indexParts(node, access.top.along, lowering);
    return (fields) => {
      const reader = recordReader(fields);
      const test = lowering.test(node.filters);
      return { source: topRecordScan(deps, { count, along, tableRows, test, reader }), reader };
    };
  }
  if (!access.covering) {
    return (fields) => ({ source: recordScan(deps), reader: recordReader(fields) });
  }
  const { index } = access.ranges[0]!;
  return (fields) => ({ source: entryScan(deps), reader: entryReader(fields, index) });
}

/** Whether the number of its matches is all that a search has to find. */
export function countsMatches(
  { limit }: ScanNode,
  { wanted, along, score }: SearchAccess,
  fields: readonly Field[],
): boolean {
  return fields.length === 0 && (wanted ?? along ?? limit ?? score) === undefined;
}

export const noFields: Reader<null> = { early() {}, late() {} };

function unionPart(
  node: ScanNode,
  union: UnionAccess,
  at: number,
  lowering: LoweringTools,
): UnionPart {
  const access = union.parts[at]!;
  const own = shortestPaths(partUsage(union, at, node.variable).paths);
  const paths = [...node.output.projections.map(({ steps }) => steps), ...own];
  const source = partSource(node, access, paths, lowering);
  const { reader, renamed } = declarePart(node, union, at, lowering);
  const score = 'scoreCall' in access ? undefined : union.scoreCall;
  return {
    source,
    reader,
    recheck: lowering.test(union.rechecks[at]!.map(renamed)),
    score: score && lowering.compile(renamed(score)),
  };
}

/** A part of a union tests its rows under a variable of its own, so that the other parts need not supply those attributes. */
export function declarePart(
  node: ScanNode,
  union: UnionAccess,
  at: number,
  lowering: Pick<LoweringTools, 'layout'>,
): { reader: Reader<StoredRecord>; renamed: (expression: Expression) => Expression } {
  const usage = partUsage(union, at, node.variable);
  const projections = shortestPaths(usage.paths).map((steps) => ({ steps, early: true }));
  const variable = `${node.variable}\u0000part${at}`;
  const output = { document: usage.whole ? 'early' : 'none', projections } as const;
  return {
    reader: recordReader(declareFields({ ...node, variable, output }, lowering)),
    renamed: (expression) =>
      substitute(expression, node.variable, reference(variable, expression.span)),
  };
}

function partSource(
  node: ScanNode,
  access: UnionAccess['parts'][number],
  paths: readonly (readonly string[])[],
  lowering: LoweringTools,
): Source<ScoredRecord> {
  if (access.type === 'search') {
    const projection = access.covering === true ? paths : undefined;
    return searchScan({ ...searchParts(node, access, lowering), projection });
  }
  if (access.type !== 'index' || !access.covering)
    return unscored(recordsOf(node, access, lowering), (record) => record);
  const fields = paths.map((steps, register) => ({ steps, register, early: true }));
  const reader = entryReader(fields, access.ranges[0]!.index);
  return unscored(entryScan(indexParts(node, access, lowering)), (entry) => {
    const values: Value[] = [];
    reader.early(entry, values);
    return new ProjectedRecord(entry.uuid, paths, values);
  });
}

function recordsOf(
  node: ScanNode,
  access: Exclude<UnionAccess['parts'][number], SearchAccess>,
  lowering: LoweringTools,
): Source<StoredRecord> {
  const { collection } = node;
  switch (access.type) {
    case 'primary':
      return primarySource({ ...access, collection, value: lowering.compile(access.value) });
    case 'index':
      return recordScan(indexParts(node, access, lowering));
    case 'gin':
      return ginScan(collection, access.index, lowering.compile(access.query));
  }
}

/** Testing fewer entries in a search index would hardly be faster. */
const probedRowsMin = 64;

function searchParts(
  node: ScanNode,
  access: SearchAccess,
  lowering: LoweringTools,
): SearchScanDeps {
  return {
    collection: node.collection,
    index: access.index,
    query: lowering.compile(access.query),
    wanted: lowering.maybe(access.wanted),
    where: lowering.maybe(access.where),
    filters: (access.filters ?? []).map((filter) =>
      lowerSearchFilter(filter, node.variable, (part) => lowering.compile(part)),
    ),
    acceptsAnyTarget: access.acceptsAnyTarget === true,
    rest: access.rest === true,
    firstRows: node.firstRows,
    along:
      access.along &&
      entryScan({
        ...indexParts(node, access.along, lowering),
        firstRows: node.firstRows && probedRowsMin,
      }),
    within: access.within && {
      entries: entryScan(indexParts(node, access.within.access, lowering)),
      isNarrow: access.within.isNarrow,
    },
  };
}

function pointsParts(
  node: ScanNode,
  access: PointsAccess,
  lowering: LoweringTools,
): (fields: readonly Field[]) => PointsScanDeps {
  const series =
    access.series.type === 'full'
      ? fullScan(unfilteredReader(node.collection))
      : recordScan(indexParts(node, access.series, lowering));
  const times = access.times.map(({ kind, value, inclusive }) => ({
    kind,
    value: lowering.compile(value),
    inclusive,
  }));
  const ends = access.ends && {
    count: lowering.compile(access.ends.count),
    sides: access.ends.sides,
  };
  return (fields) => {
    const reader = recordReader(fields);
    const test = lowering.test(access.seriesFilters);
    const { collection } = node;
    return { collection, series, reader, test, times, ends };
  };
}

function indexParts(node: ScanNode, access: IndexAccess, lowering: LoweringTools): IndexScanDeps {
  return {
    collection: node.collection,
    openReader: unfilteredReader(node.collection),
    order: access.order ?? [],
    firstRows: access === node.access ? node.firstRows : undefined,
    deduplicate: access.deduplicate,
    ranges: access.ranges.map(({ index, equal, skipped, lower, upper, isOverlap }) => ({
      index,
      skipped,
      isOverlap: isOverlap === true,
      equal: equal.map(({ value, many }) => ({ value: lowering.compile(value), many })),
      lower: lower && { value: lowering.compile(lower.value), inclusive: lower.inclusive },
      upper: upper && { value: lowering.compile(upper.value), inclusive: upper.inclusive },
    })),
  };
}

/** Returns how many outer rows a join reads before it hashes. In a query that may end early, the scan has to be worth that. */
export function readAheadRowsOf(
  { access, collectionRows = 0 }: ScanNode,
  isConsumed: boolean,
): number {
  return access.type === 'hash' &&
    (isConsumed || (access.build.type === 'full' && collectionRows >= 1000))
    ? collectionRows / 2
    : 0;
}

/** @param planned The join by lookups that the planner chose instead, if it did. */
function lowerHashJoin(
  node: ScanNode,
  lowering: LoweringTools,
  isConsumed: boolean,
  planned?: ScanNode,
): AnyOperator {
  const { layout } = lowering;
  const { collectionRows = 0 } = node;
  const access = node.access as HashAccess;
  const outerKeys = access.keys.map((key) => lowering.calculate(key.outer));
  const open = routedSourceOf({ ...node, firstRows: undefined }, access.build, lowering);
  const fields = declareFields(node, lowering);
  const all = fields.map(({ register }) => register);
  const innerKeys = access.keys.map((key) => lowering.calculate(key.inner));
  const keyRegisters = all.filter(layout.isRead);
  const byLookup = access.lookup && lookupOf(node, fields, lowering, planned);
  const inner = {
    ...node,
    access: access.build,
    filters: access.buildFilters,
    limit: undefined,
    firstRows: undefined,
    isFirstMatch: undefined,
  };
  const build = scanOf(
    inner,
    open,
    fields,
    lowering,
    keyRegisters,
    access.keys.map((key) => key.inner),
  );
  let registers: readonly number[] | undefined;
  const byHash = makeHashJoin({
    nodeId: node.id,
    build: lowering.innerSide(node, build),
    registers: () => (registers ??= all.filter(layout.isRead)),
    innerKeys,
    outerKeys,
    ignoresOrder: lowering.unordered.has(node.id),
    semiRegister: lowering.semiJoins.has(node.id) ? layout.allocate() : undefined,
    position: layout.allocate(),
    readAheadRows: readAheadRowsOf(node, isConsumed),
    readsSettings: readsSettings([node]),
    conditions: node.filters.map((filter) => lowering.calculate(filter)),
  });
  if (byLookup === undefined) return byHash;
  const { access: path, rowsMax } = access.lookup!;
  const rows = Math.max(1, node.lookupRows ?? 1);
  const cost = (path.type === 'index' ? inCachedRows.seek : 0) + rows * inCachedRows.row;
  const whenCached = Math.min(
    rowsMax,
    Math.max(1, thresholds.lookedUpRowsMin / rows, collectionRows / cost),
  );
  // A scan would make a transaction that writes conflict with every other writer.
  return makeAdaptiveJoin(byLookup, byHash, whenCached, async ({ transaction }) =>
    'columns' in build &&
    transaction.readOnly &&
    (await transaction.reader(node.collection).scanColumns([])) !== undefined
      ? whenCached
      : rowsMax,
  );
}

function lookupOf(
  node: ScanNode,
  all: readonly Field[],
  lowering: LoweringTools,
  planned: ScanNode | undefined,
): Operator {
  const { lookup } = node.access as HashAccess;
  const path = lookup!.access;
  const fields = all.map((field) => ({ ...field, early: true }));
  const test = lowering.test(planned?.filters ?? conditionsOfLookup(node));
  const reader = recordReader(fields);
  if (path.type === 'primary')
    return makePrimaryScan(node.id, {
      ...path,
      collection: node.collection,
      value: lowering.compile(path.value),
      reader,
      test,
    });
  const deps = indexParts(planned ?? node, path, lowering);
  const { index } = path.ranges[0]!;
  const covered = fields.filter(({ steps }) => coveredBy(index, steps) !== undefined);
  const isCovering =
    planned !== undefined &&
    path.covering &&
    planned.output.projections.every(({ steps }) =>
      covered.some((field) => sameSteps(field.steps, steps)),
    );
  const reading = (
    isCovering
      ? { source: entryScan(deps), reader: entryReader(covered, index) }
      : { source: recordScan(deps), reader }
  ) as AnyReading;
  return makeScan(node.id, {
    ...reading,
    test,
    limit: undefined,
    firstRows: planned?.firstRows,
    isFirstMatch: planned?.isFirstMatch,
  });
}

/** The internal variable name for the register that holds a scan's encoded records, or their uuids. */
export function recordOf(variable: string): string {
  return `${variable}\u0000record`;
}

/** Allocates contiguous registers for a scan's fields, starting with the fields that the filters need. */
export function declareFields(node: ScanNode, { layout }: Pick<LoweringTools, 'layout'>): Field[] {
  const { document, keepsEntry, projections } = node.output;
  const ordered = [...projections].sort((a, b) => Number(b.early) - Number(a.early));
  const fields: Field[] = ordered.map((projection) => ({
    ...projection,
    register: layout.declareProjection(node.variable, projection.steps),
  }));
  if (document === 'record' || document === 'uuid') {
    const register = layout.declare(recordOf(node.variable));
    const deferred = keepsEntry === true ? 'record' : document;
    fields.push({ register, steps: [], early: false, deferred });
  } else if (document !== 'none') {
    const register = layout.declare(node.variable);
    fields.push({ register, steps: [], early: document === 'early' });
  }
  return fields;
}
