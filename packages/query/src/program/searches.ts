// The searches of a program: the hits of a text, vector or geo index, and their statistics.
import { type Value, objectFrom } from '@themisdb/base';
import type { Row } from '@themisdb/expression';
import { isMeasurable, vectorQueryOf } from '@themisdb/models';
import { columnsOf, type CountNode, type ScanNode, type SearchAccess } from '@themisdb/planner';
import type { Uuid } from '@themisdb/protocol';
import {
  type IndexEntry,
  ProjectedRecord,
  type SearchHit,
  type SearchRequest,
} from '@themisdb/storage';
import { asLimit } from '../exec/limit.ts';
import { lowerSearchFilter } from '../exec/scans/search-filter.ts';
import { hitsBeforeNarrowing } from '../exec/scans/search-scan.ts';
import type { Attempt } from './attempt.ts';
import { type Compiler, type Link, type Source, unsupported } from './compiler.ts';
import { ringRangesOf } from './routes.ts';
import { SearchReads } from './search-reads.ts';

/**
 * Visits the hits of a search. Where the operators would turn to another scan, the program gives way to them.
 * Its bounds read the fields of the scan, so these must be declared.
 *
 * @param within The entries of `SearchAccess.within`, if the search is restricted to them from the start.
 */
export function hitSource(
  node: ScanNode,
  access: SearchAccess,
  within: Source<IndexEntry> | undefined,
  compiler: Compiler,
): Source<SearchHit> {
  if (access.along !== undefined) unsupported('a search in the order of another index');
  const source = { nodeId: node.id, collection: node.collection, index: access.index };
  const requestOf = compileRequest(node, access, compiler);
  const isInBounds = compiler.test(access.bounds ?? []);
  return (row, attempt, visit) => {
    const { context, counters, misses } = attempt;
    const among = within && uuidsOf(within, row, attempt);
    if (attempt.misses > misses) return false;
    const request = requestOf(row, attempt, among);
    if (request.ringRanges?.length === 0) return false;
    const { wanted = Infinity } = request;
    // A sort needs one more hit to see that the last one has no tie.
    const expected =
      node.filters.length > 0 ? 2 * wanted : wanted + Number(node.limit === undefined);
    let left = access.within?.isNarrow === false ? hitsBeforeNarrowing(request) : Infinity;
    let isStopped = false;
    const isExhausted = SearchReads.of(attempt).visitHits(source, request, expected, (hit) => {
      if (left-- === 0) attempt.abandon();
      attempt.spend(hit.record.byteLength);
      counters.scannedIndex++;
      if (!(hit.record instanceof ProjectedRecord)) counters.documentLookups++;
      isStopped = visit(hit, row, attempt);
      return isStopped || isInBounds?.(row, context) === false;
    });
    if (isExhausted && access.rest === true) attempt.abandon();
    return isStopped;
  };
}

function uuidsOf(entries: Source<IndexEntry>, row: Row, attempt: Attempt): Set<Uuid> {
  const uuids = new Set<Uuid>();
  entries(row, attempt, ({ uuid }) => {
    uuids.add(uuid);
    return false;
  });
  return uuids;
}

function compileRequest(
  node: ScanNode,
  access: SearchAccess,
  compiler: Compiler,
): (row: Row, attempt: Attempt, among: SearchRequest['among']) => SearchRequest {
  const [wanted, limit, where] = [access.wanted, node.limit, access.where].map(
    (each) => each && compiler.pure(each),
  );
  const routed = ringRangesOf(node, compiler);
  const query = compiler.pure(access.query);
  const filters = (access.filters ?? []).map((filter) =>
    lowerSearchFilter(filter, node.variable, (part) => compiler.pure(part)),
  );
  const projection = access.covering === true ? columnsOf(node, access) : undefined;
  return (row, attempt, among) => {
    const { context } = attempt;
    const value = attempt.comparable(query(row, context));
    if (
      access.acceptsAnyTarget === true &&
      !isMeasurable(vectorQueryOf(value).vector, access.index)
    )
      attempt.abandon();
    const count = wanted?.(row, context);
    return {
      query: value,
      wanted:
        typeof count === 'number' ? count : limit ? asLimit(limit(row, context)) : node.firstRows,
      among,
      ringRanges: routed(row, attempt),
      where: where?.(row, context) as SearchRequest['where'],
      filters: filters.map((filter) => filter(row, context)),
      projection,
    };
  };
}

/** Visits nothing for each match, for a query that uses no attributes. */
export function matchSource(
  { id: nodeId, collection }: ScanNode,
  { index, query }: SearchAccess,
  compiler: Compiler,
): Source<null> {
  const evaluate = compiler.pure(query);
  return (row, attempt, visit) => {
    const value = attempt.comparable(evaluate(row, attempt.context));
    const [count = 0] = SearchReads.of(attempt).measure({ nodeId, collection, index }, value) ?? [];
    attempt.counters.scannedIndex += count;
    for (let i = 0; i < count; i++) {
      attempt.spend(0);
      if (visit(null, row, attempt)) return true;
    }
    return false;
  };
}

/** The statistics that relevance scores need. See `makeWordCount`. */
export function compileWordCount(
  { id: nodeId, collection, variable, words }: CountNode,
  compiler: Compiler,
): Link {
  const texts = words.map(({ steps, pattern, index }) => ({
    source: {
      nodeId,
      collection,
      index: index ?? unsupported('a count of words without an index'),
    },
    path: steps,
    pattern: compiler.pure(pattern),
  }));
  const register = compiler.layout.declare(variable);
  return (next) => (row, attempt) => {
    const totals = texts.map(({ source, path, pattern }) => {
      const query = objectFrom({
        path,
        pattern: attempt.comparable(pattern(row, attempt.context)),
      });
      return SearchReads.of(attempt).measure(source, query);
    });
    if (totals.includes(undefined)) return false;
    row[register] = totals as Value;
    return next(row, attempt);
  };
}
