import type { Awaitable, Value } from '@themisdb/base';
import { isMeasurable, vectorQueryOf } from '@themisdb/models';
import { columnsOf, type ScanNode, type SearchAccess } from '@themisdb/planner';
import type { Uuid } from '@themisdb/protocol';
import type { CollectionInfo, IndexInfo } from '@themisdb/catalog';
import {
  ProjectedRecord,
  type IndexEntry,
  type SearchHit,
  type SearchRequest,
  type StoredRecord,
} from '@themisdb/storage';
import type { Evaluate } from '@themisdb/expression';
import type { Test } from '../filter.ts';
import type { Layout } from '../layout.ts';
import type { Row, Execution } from '../operator.ts';
import { fetchPart } from './fetch-records.ts';
import { projectionReader, recordReader, type Field } from './read-record.ts';
import { inGrowingBatches, type Reader, type Source } from './scan.ts';
import type { FilterCode } from './search-filter.ts';

export interface SearchScanDeps {
  readonly collection: CollectionInfo;
  readonly index: IndexInfo;
  readonly query: Evaluate;
  readonly wanted: Evaluate | undefined;
  readonly where: Evaluate | undefined;
  readonly filters: readonly FilterCode[];
  /** See `SearchRequest`. */
  readonly projection?: SearchRequest['projection'];
  /** Tests the bounds of `SearchAccess` on the fields that the reader supplies. */
  readonly bounds?: { readonly test: Test; readonly reader: Reader<StoredRecord> } | undefined;
  /** Whether the records that do not match the search are also returned, after all hits. */
  readonly rest: boolean;
  /** See `SearchAccess`. */
  readonly acceptsAnyTarget: boolean;
  /**
   * A scan of another index that finds every row that can pass the filters. If the filters reject too
   * many hits, the search is repeated on only those rows (see `SearchLimits`).
   */
  readonly within: { readonly entries: Source<IndexEntry>; readonly isNarrow: boolean } | undefined;
  /** See `SearchAccess`. */
  readonly along: Source<IndexEntry> | undefined;
  /** See `ScanNode`. */
  readonly firstRows: number | undefined;
}

/** The number of hits that may fail the filters before the search is restricted to `within`. */
export function hitsBeforeNarrowing({ wanted = Infinity }: SearchRequest): number {
  return Math.max(50, 10 * wanted);
}

/** Streams records from a search index, best first, until the filters and the following LIMIT are satisfied. */
export function searchScan(deps: SearchScanDeps): Source<SearchHit> {
  const { collection, index, query, wanted, where, rest, within } = deps;
  return {
    isEager: true,
    async *open(outer, run, limit, ringRanges) {
      const request = await run.evaluate((context): SearchRequest => {
        const count = wanted?.(outer, context);
        return {
          ringRanges,
          query: query(outer, context),
          wanted: typeof count === 'number' ? count : (limit ?? deps.firstRows),
          where: where?.(outer, context) as SearchRequest['where'],
          filters: deps.filters.map((filter) => filter(outer, context)),
          projection: deps.projection,
        };
      });
      if (deps.along !== undefined) {
        const hits = hitsAmong(
          deps.along.open(outer, run, undefined, ringRanges),
          deps,
          request,
          run,
        );
        return yield* deps.projection === undefined
          ? withRecords(inGrowingBatches(hits, request.wanted), collection, run)
          : hits;
      }
      const target = deps.acceptsAnyTarget ? vectorQueryOf(request.query).vector : undefined;
      if (target !== undefined && !isMeasurable(target, index)) {
        // The distance from a zero vector is NaN, which does not tie with null.
        const ties = (record: StoredRecord): boolean =>
          target === null || record.read(index.paths[0]!) !== null;
        return yield* unranked(collection, ties, request, run);
      }
      const seen = new Set<Uuid>();
      const isKept = rest || within !== undefined;
      let isNarrow = within?.isNarrow === true;
      if (!isNarrow) {
        const enough = hitsBeforeNarrowing(request);
        for await (const hits of searchHits(deps, request, run)) {
          if (isKept) for (const { record } of hits) seen.add(record.uuid);
          yield hits;
          if (await isOutOfBounds(hits.at(-1)!, deps, outer, run)) return;
          isNarrow = within !== undefined && seen.size >= enough;
          if (isNarrow) break;
        }
      }
      if (within !== undefined && isNarrow) {
        const among = await entitiesOf(
          within.entries.open(outer, run, undefined, ringRanges),
          seen,
          run,
        );
        for await (const hits of searchHits(deps, { ...request, among }, run)) {
          yield hits;
          if (await isOutOfBounds(hits.at(-1)!, deps, outer, run)) return;
        }
      }
      if (rest) yield* unranked(collection, ({ uuid }) => !seen.has(uuid), request, run);
    },
  };
}

function isOutOfBounds(
  { record }: SearchHit,
  { bounds }: SearchScanDeps,
  outer: Row,
  run: Execution,
): Awaitable<boolean> {
  if (bounds === undefined) return false;
  const row = outer.slice();
  bounds.reader.early(record, row);
  return run.evaluate((context) => !bounds.test(row, context));
}

type Hits = AsyncIterable<readonly SearchHit[]>;

/** Yields the entries that match a search, in their own order. */
async function* hitsAmong(
  batches: AsyncIterable<readonly IndexEntry[]>,
  deps: SearchScanDeps,
  { projection = [], ...request }: SearchRequest,
  run: Execution,
): Hits {
  for await (const entries of batches) {
    const among = new Set(entries.map(({ uuid }) => uuid));
    const found = new Map<Uuid, SearchHit>();
    for await (const hits of searchHits(
      deps,
      { ...request, among, projection, wanted: undefined },
      run,
    ))
      for (const hit of hits) found.set(hit.record.uuid, hit);
    // These rows were counted as entries already.
    run.counters.scannedIndex -= found.size;
    yield entries.map(({ uuid }) => found.get(uuid)).filter((hit) => hit !== undefined);
  }
}

async function* withRecords(batches: Hits, collection: CollectionInfo, run: Execution): Hits {
  for await (const hits of batches) {
    const uuids = hits.map(({ record }) => record.uuid);
    for (let start = 0; start < uuids.length;) {
      const records = await fetchPart(collection, uuids, start, run);
      run.counters.documentLookups += records.length;
      yield records.map((record, i) => ({ record: record!, score: hits[start + i]!.score }));
      start += records.length;
    }
  }
}

async function* unranked(
  collection: CollectionInfo,
  isWanted: (record: StoredRecord) => boolean,
  { ringRanges }: SearchRequest,
  run: Execution,
): AsyncGenerator<readonly SearchHit[], void> {
  for await (const records of run.transaction.reader(collection).scan({ ringRanges })) {
    run.counters.scannedFull += records.length;
    yield records.filter(isWanted).map((record) => ({ record, score: 0 }));
  }
}

/** Like a hit, but an expression may have computed the score. */
export interface ScoredRecord {
  readonly record: StoredRecord;
  readonly score: Value;
}

/** Creates a reader for search hits. `register` receives the score, if the query uses it. */
export function hitReader(
  records: Reader<StoredRecord>,
  register: number | undefined,
): Reader<ScoredRecord> {
  return {
    early({ record, score }, row) {
      if (register !== undefined) row[register] = score;
      records.early(record, row);
    },
    late: ({ record }, row) => records.late(record, row),
    bytesOf: ({ record }) => record.byteLength,
  };
}

/** Declares the variables of a search, and returns a function that creates the reader of its hits. */
export function declareHits(
  node: ScanNode,
  access: SearchAccess,
  layout: Layout,
): (fields: readonly Field[]) => Reader<SearchHit> {
  const score = access.score === undefined ? undefined : layout.declare(access.score);
  if (access.settled === undefined) return (fields) => hitReader(recordReader(fields), score);
  const settled = layout.declare(access.settled);
  const columns = columnsOf(node, access);
  return (fields) => {
    const whole = recordReader(fields);
    const projected = projectionReader(fields, columns);
    const readerOf = ({ record, isSettled }: SearchHit): Reader<StoredRecord> =>
      isSettled === true && record instanceof ProjectedRecord ? projected : whole;
    return {
      early(hit, row) {
        row[settled] = hit.isSettled === true ? 0 - hit.score : null;
        readerOf(hit).early(hit.record, row);
      },
      late: (hit, row) => readerOf(hit).late(hit.record, row),
      bytesOf: ({ record }) => record.byteLength,
    };
  };
}

/** Produces an empty item per match without reading records, for queries that use no attributes. */
export function matchCount(deps: SearchScanDeps): Source<null> {
  return {
    async *open(outer, run) {
      const query = await run.evaluate((context) => deps.query(outer, context));
      const [count = 0] = await measureIndex(deps, query, run);
      run.counters.scannedIndex += count;
      for (let left = count; left > 0; left -= run.batchRows)
        yield new Array<null>(Math.min(left, run.batchRows)).fill(null);
    },
  };
}

export async function measureIndex(
  { collection, index }: Pick<SearchScanDeps, 'collection' | 'index'>,
  query: Value,
  run: Execution,
): Promise<readonly number[]> {
  const steps = run.transaction.reader(collection).measure(index, query);
  let next = await steps.next();
  for (; next.done !== true; next = await steps.next()) if (run.checkpoint()) await run.pause();
  return next.value;
}

async function* searchHits(
  { collection, index }: Pick<SearchScanDeps, 'collection' | 'index'>,
  request: SearchRequest,
  run: Execution,
): AsyncGenerator<readonly SearchHit[], void> {
  const { transaction, counters } = run;
  for await (const hits of transaction.reader(collection).search(index, request)) {
    counters.scannedIndex += hits.length;
    for (const { record } of hits)
      if (!(record instanceof ProjectedRecord)) counters.documentLookups++;
    if (hits.length > 0) yield hits;
    if (run.checkpoint()) await run.pause();
  }
}

/** The entities that the index entries refer to, excluding those already returned. */
async function entitiesOf(
  entries: AsyncIterable<readonly IndexEntry[]>,
  given: ReadonlySet<Uuid>,
  run: Execution,
): Promise<ReadonlySet<Uuid>> {
  const found = new Set<Uuid>();
  for await (const batch of entries) {
    for (const { uuid } of batch) if (!given.has(uuid)) found.add(uuid);
    if (run.checkpoint()) await run.pause();
  }
  return found;
}
