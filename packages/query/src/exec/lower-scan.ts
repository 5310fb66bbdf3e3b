import type { PlannedIndexKind } from '@themisdb/models';
import type { Catalog, IndexEntry, SearchHit, StoredRecord, WriteIntent } from '@themisdb/storage';
import type { Expression } from '../plan/expression.ts';
import type { Evaluate } from '../runtime/contract.ts';
import type { Access, IndexAccess, PointsAccess, ScanNode } from '../plan/node.ts';
import type { Test } from './filter.ts';
import { makeHashJoin } from './hash-join.ts';
import { entryScan, recordScan, type IndexScanDeps } from './index-scan.ts';
import { kindScan } from './kind-scan.ts';
import type { Layout } from './layout.ts';
import type { Operator } from './operator.ts';
import { pointsScan } from './points-scan.ts';
import { makePrimaryScan } from './primary-scan.ts';
import { entryReader, recordReader, type Field } from './read-record.ts';
import { hitReader, matchCount, searchScan, type SearchScanDeps } from './search-scan.ts';
import { fullScan, makeScan, type Reader, type Source } from './scan.ts';
import { routeOf } from '../plan/route.ts';
import { routedSource } from './routed-source.ts';
import { makeAdaptiveJoin } from './adaptive-join.ts';
import { binary } from '../plan/build.ts';

/** The services shared while lowering plan nodes to operators. */
export interface LoweringTools {
  readonly layout: Layout;
  readonly catalog: Catalog;
  readonly indexKinds: readonly PlannedIndexKind[];
  compile(expression: Expression): Evaluate;
  maybe(expression: Expression | undefined): Evaluate | undefined;
  /** Compiles the conjunction of the conditions. Undefined if there are none. */
  test(conditions: readonly Expression[]): Test | undefined;
}

/** A source of items, paired with a reader for the same item type. */
type Reading =
  | { readonly source: Source<SearchHit>; readonly reader: Reader<SearchHit> }
  | { readonly source: Source<null>; readonly reader: Reader<null> }
  | { readonly source: Source<StoredRecord>; readonly reader: Reader<StoredRecord> }
  | { readonly source: Source<IndexEntry>; readonly reader: Reader<IndexEntry> };

export function lowerScan(node: ScanNode, lowering: LoweringTools, lock?: WriteIntent): Operator {
  const { access, collection } = node;
  if (access.type === 'hash') return lowerHashJoin(node, lowering);
  if (access.type === 'primary') {
    // Compile the key before the loop variable is declared, because it is computed from the outer row.
    const value = lowering.compile(access.value);
    const reader = recordReader(declareFields(node, lowering));
    const { attribute, many } = access;
    const test = lowering.test(node.filters);
    return makePrimaryScan(node.id, { collection, attribute, value, many, reader, test, lock });
  }
  const open = routedSourceOf(node, access, lowering);
  const reading = open(declareFields(node, lowering));
  const test = lowering.test(node.filters);
  const limit = lowering.maybe(node.limit);
  const { firstRows, isFirstMatch } = node;
  return makeScan(node.id, { ...reading, test, limit, firstRows, isFirstMatch });
}

// The source and reader of a Reading have the same item type, which the union cannot express.
interface AnyReading {
  readonly source: Source<unknown>;
  readonly reader: Reader<unknown>;
}

function routedSourceOf(
  node: ScanNode,
  access: Exclude<Access, { type: 'hash' | 'primary' }>,
  lowering: LoweringTools,
): (fields: readonly Field[]) => AnyReading {
  const route = routeOf(node);
  const code = route && { ...route, value: lowering.compile(route.value) };
  const open = sourceOf(node, access, lowering);
  return (fields) => {
    const { source, reader } = open(fields) as AnyReading;
    return { source: code === undefined ? source : routedSource(source, code), reader };
  };
}

/** Compiles the access path, and then declares the variable and pairs the source with a reader. */
function sourceOf(
  node: ScanNode,
  access: Exclude<Access, { type: 'hash' | 'primary' }>,
  lowering: LoweringTools,
): (fields: readonly Field[]) => Reading {
  if (access.type === 'full') {
    return (fields) => ({
      source: fullScan(node.collection, node.firstRows),
      reader: recordReader(fields),
    });
  }
  if (access.type === 'kind') {
    const { index } = access;
    const source = kindScan({
      collection: node.collection,
      index,
      planner: lowering.indexKinds.find(({ type }) => type === index.type)!.planner,
      inputs: Object.entries(access.inputs).map(([name, value]) => [name, lowering.compile(value)]),
    });
    return (fields) => ({ source, reader: recordReader(fields) });
  }
  if (access.type === 'search') {
    const deps: SearchScanDeps = {
      collection: node.collection,
      index: access.index,
      query: lowering.compile(access.query),
      wanted: lowering.maybe(access.wanted),
      where: lowering.maybe(access.where),
      rest: access.rest === true,
      within: access.within && {
        entries: entryScan(indexParts(node, access.within.access, lowering)),
        isNarrow: access.within.isNarrow,
      },
    };
    const score = access.score === undefined ? undefined : lowering.layout.declare(access.score);
    const wantsAll = access.wanted === undefined && node.limit === undefined;
    return (fields) =>
      wantsAll && fields.length === 0
        ? { source: matchCount(deps), reader: { early() {}, late() {} } }
        : { source: searchScan(deps), reader: hitReader(recordReader(fields), score) };
  }
  if (access.type === 'points') return pointsOf(node, access, lowering);
  const deps = indexParts(node, access, lowering);
  if (!access.covering) {
    return (fields) => ({ source: recordScan(deps), reader: recordReader(fields) });
  }
  const { index } = access.ranges[0]!;
  return (fields) => ({ source: entryScan(deps), reader: entryReader(fields, index) });
}

function pointsOf(
  node: ScanNode,
  access: PointsAccess,
  lowering: LoweringTools,
): (fields: readonly Field[]) => Reading {
  const series =
    access.series.type === 'full'
      ? fullScan(node.collection)
      : recordScan(indexParts(node, access.series, lowering));
  const times = access.times.map(({ kind, value, inclusive }) => ({
    kind,
    value: lowering.compile(value),
    inclusive,
  }));
  const ends = access.ends && {
    count: lowering.compile(access.ends.count),
    latest: access.ends.latest,
  };
  return (fields) => {
    const reader = recordReader(fields);
    const test = lowering.test(access.seriesFilters);
    const { collection } = node;
    return { source: pointsScan({ collection, series, reader, test, times, ends }), reader };
  };
}

function indexParts(node: ScanNode, access: IndexAccess, lowering: LoweringTools): IndexScanDeps {
  return {
    collection: node.collection,
    order: access.order ?? [],
    firstRows: access === node.access ? node.firstRows : undefined,
    deduplicate: access.deduplicate,
    ranges: access.ranges.map(({ index, equal, skipped, lower, upper }) => ({
      index,
      skipped,
      equal: equal.map(({ value, many }) => ({ value: lowering.compile(value), many })),
      lower: lower && { value: lowering.compile(lower.value), inclusive: lower.inclusive },
      upper: upper && { value: lowering.compile(upper.value), inclusive: upper.inclusive },
    })),
  };
}

function lowerHashJoin(node: ScanNode, lowering: LoweringTools): Operator {
  const access = node.access as Extract<Access, { type: 'hash' }>;
  const outerKeys = access.keys.map((key) => lowering.compile(key.outer));
  const open = routedSourceOf(node, access.build, lowering);
  const fields = declareFields(node, lowering);
  const reading = open(fields);
  const byHash = makeHashJoin({
    nodeId: node.id,
    ...reading,
    registers: fields.map((field) => field.register),
    buildTest: lowering.test(access.buildFilters),
    innerKeys: access.keys.map((key) => lowering.compile(key.inner)),
    outerKeys,
    isReduced: access.isReduced === true,
    test: lowering.test(node.filters),
  });
  if (access.lookup === undefined) return byHash;
  const { access: path, rowsMax } = access.lookup;
  const reader = recordReader(fields.map((field) => ({ ...field, early: true })));
  const test = lowering.test([
    ...access.keys.map(({ inner, outer }) => binary('==', inner, outer)),
    ...access.buildFilters,
    ...node.filters,
  ]);
  const byLookup =
    path.type === 'primary'
      ? makePrimaryScan(node.id, {
          ...path,
          collection: node.collection,
          value: lowering.compile(path.value),
          reader,
          test,
          lock: undefined,
        })
      : makeScan(node.id, {
          source: recordScan(indexParts(node, path, lowering)),
          reader,
          test,
          limit: undefined,
        });
  return makeAdaptiveJoin(byLookup, byHash, rowsMax);
}

/** The internal variable name for the register that holds a scan's encoded records. */
export function recordOf(variable: string): string {
  return `${variable}\u0000record`;
}

/** Allocates contiguous registers for a scan's fields, starting with the fields that the filters need. */
function declareFields(node: ScanNode, lowering: LoweringTools): Field[] {
  const { layout } = lowering;
  const { document, projections } = node.output;
  const ordered = [...projections].sort((a, b) => Number(b.early) - Number(a.early));
  const fields: Field[] = ordered.map(({ steps, early }) => ({
    register: layout.declareProjection(node.variable, steps),
    steps,
    early,
  }));
  if (document === 'record') {
    const register = layout.declare(recordOf(node.variable));
    fields.push({ register, steps: [], early: false, asRecord: true });
  } else if (document !== 'none') {
    const register = layout.declare(node.variable);
    fields.push({ register, steps: [], early: document === 'early' });
  }
  return fields;
}
