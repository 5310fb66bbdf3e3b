import type { Uuid } from '@themisdb/protocol';
import type {
  CollectionInfo,
  IndexEntry,
  IndexInfo,
  SearchRequest,
  StoredRecord,
} from '@themisdb/storage';
import type { Evaluate } from '../expression/contract.ts';
import type { Row, Run } from './operator.ts';
import type { Source } from './scan.ts';

export interface SearchParts {
  readonly collection: CollectionInfo;
  readonly index: IndexInfo;
  readonly query: Evaluate;
  readonly wanted: Evaluate | undefined;
  /** Whether what is no hit comes after the hits. */
  readonly rest: boolean;
  /** See `SearchLimits`. */
  readonly within: { readonly entries: Source<IndexEntry>; readonly isNarrow: boolean } | undefined;
}

/** So many hits for each one wanted may fail the conditions before others are left out of the search. */
const patience = 10;
const hitsMin = 50;

/** Records from a resident index, best first, for as long as the conditions and the LIMIT after them ask for more. */
export function searchScan(parts: SearchParts): Source<StoredRecord> {
  const { collection, query, wanted, rest, within } = parts;
  return {
    isEager: true,
    async *open(outer, run) {
      const count = await run.evaluate((context) => wanted?.(outer, context));
      const request: SearchRequest = {
        query: await run.evaluate((context) => query(outer, context)),
        wanted: typeof count === 'number' ? count : undefined,
      };
      const seen = new Set<Uuid>();
      const isKept = rest || within !== undefined;
      if (within?.isNarrow !== true) {
        const enough = Math.max(hitsMin, patience * (request.wanted ?? Infinity));
        for await (const records of searchRecords(parts, request, run)) {
          if (isKept) for (const { uuid } of records) seen.add(uuid);
          yield records;
          if (within !== undefined && seen.size >= enough) break;
        }
      }
      if (within !== undefined) {
        const among = await entitiesOf(within.entries, seen, outer, run);
        yield* searchRecords(parts, { ...request, among }, run);
      }
      if (!rest) return;
      for await (const records of run.transaction.scan(collection)) {
        run.counters.scannedFull += records.length;
        yield records.filter(({ uuid }) => !seen.has(uuid));
      }
    },
  };
}

export async function* searchRecords(
  { collection, index }: Pick<SearchParts, 'collection' | 'index'>,
  request: SearchRequest,
  run: Run,
): AsyncGenerator<readonly StoredRecord[], void> {
  const { transaction, counters } = run;
  for await (const hits of transaction.search(collection, index, request)) {
    counters.scannedIndex += hits.length;
    counters.documentLookups += hits.length;
    if (hits.length > 0) yield hits.map(({ record }) => record);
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
