import type { Value } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import type {
  CollectionInfo,
  IndexEntry,
  IndexInfo,
  SearchHit,
  SearchRequest,
  StoredRecord,
} from '@themisdb/storage';
import type { Evaluate } from '../expression/contract.ts';
import type { Row, Run } from './operator.ts';
import type { Reader, Source } from './scan.ts';

export interface SearchParts {
  readonly collection: CollectionInfo;
  readonly index: IndexInfo;
  readonly query: Evaluate;
  readonly wanted: Evaluate | undefined;
  readonly where: Evaluate | undefined;
  /** Whether what is no hit comes after the hits. */
  readonly rest: boolean;
  /** See `SearchLimits`. */
  readonly within: { readonly entries: Source<IndexEntry>; readonly isNarrow: boolean } | undefined;
}

/** So many hits for each one wanted may fail the conditions before others are left out of the search. */
const patience = 10;
const hitsMin = 50;

/** Records from a resident index, best first, for as long as the conditions and the LIMIT after them ask for more. */
export function searchScan(parts: SearchParts): Source<SearchHit> {
  const { collection, query, wanted, where, rest, within } = parts;
  return {
    isEager: true,
    async *open(outer, run) {
      const count = await run.evaluate((context) => wanted?.(outer, context));
      const request: SearchRequest = {
        query: await run.evaluate((context) => query(outer, context)),
        wanted: typeof count === 'number' ? count : undefined,
        where: (await run.evaluate((context) => where?.(outer, context))) as SearchRequest['where'],
      };
      const seen = new Set<Uuid>();
      const isKept = rest || within !== undefined;
      let isNarrow = within?.isNarrow === true;
      if (!isNarrow) {
        const enough = Math.max(hitsMin, patience * (request.wanted ?? Infinity));
        for await (const hits of searchHits(parts, request, run)) {
          if (isKept) for (const { record } of hits) seen.add(record.uuid);
          yield hits;
          isNarrow = within !== undefined && seen.size >= enough;
          if (isNarrow) break;
        }
      }
      if (within !== undefined && isNarrow) {
        const among = await entitiesOf(within.entries, seen, outer, run);
        yield* searchHits(parts, { ...request, among }, run);
      }
      if (!rest) return;
      for await (const records of run.transaction.scan(collection)) {
        run.counters.scannedFull += records.length;
        yield records.filter(({ uuid }) => !seen.has(uuid)).map((record) => ({ record, score: 0 }));
      }
    },
  };
}

/** `register` is that of the score, if the query uses it. */
export function hitReader(
  records: Reader<StoredRecord>,
  register: number | undefined,
): Reader<SearchHit> {
  return {
    early({ record, score }, row) {
      if (register !== undefined) row[register] = score;
      records.early(record, row);
    },
    late: ({ record }, row) => records.late(record, row),
  };
}

/** An empty item for each match, for queries that use nothing of them: no record is read. */
export function matchCount(parts: SearchParts): Source<null> {
  return {
    async *open(outer, run) {
      const query = await run.evaluate((context) => parts.query(outer, context));
      const [count = 0] = await measureIndex(parts, query, run);
      run.counters.scannedIndex += count;
      for (let left = count; left > 0; left -= run.batchRows)
        yield new Array<null>(Math.min(left, run.batchRows)).fill(null);
    },
  };
}

export async function measureIndex(
  { collection, index }: Pick<SearchParts, 'collection' | 'index'>,
  query: Value,
  run: Run,
): Promise<readonly number[]> {
  const steps = run.transaction.measure(collection, index, query);
  let next = await steps.next();
  for (; next.done !== true; next = await steps.next()) if (run.checkpoint()) await run.pause();
  return next.value;
}

export async function* searchHits(
  { collection, index }: Pick<SearchParts, 'collection' | 'index'>,
  request: SearchRequest,
  run: Run,
): AsyncGenerator<readonly SearchHit[], void> {
  const { transaction, counters } = run;
  for await (const hits of transaction.search(collection, index, request)) {
    counters.scannedIndex += hits.length;
    counters.documentLookups += hits.length;
    if (hits.length > 0) yield hits;
    if (run.checkpoint()) await run.pause();
  }
}

/** What the entries of an index lead to, without what was given already. */
async function entitiesOf(
  entries: Source<IndexEntry>,
  given: ReadonlySet<Uuid>,
  outer: Row,
  run: Run,
): Promise<ReadonlySet<Uuid>> {
  const found = new Set<Uuid>();
  for await (const batch of entries.open(outer, run, undefined)) {
    for (const { uuid } of batch) if (!given.has(uuid)) found.add(uuid);
    if (run.checkpoint()) await run.pause();
  }
  return found;
}
