import { isArray, isNumber, isObject, objectFrom, type Value } from '@themisdb/base';
import type { AttributePath, IndexInfo } from '@themisdb/catalog';
import type { SearchRequest, StoredRecord } from '@themisdb/storage';
import { metricOf } from './metric.ts';
import { searchOptionsOf } from './search-options.ts';
import { areComponents, isMeasurable, targetOf } from './vector-value.ts';

/** The size of the first batch of hits if the query has no limit. */
const wantedDefault = 100;

/** A validated request to a vector index. */
export interface VectorSearch {
  readonly index: IndexInfo;
  readonly target: readonly number[];
  readonly recall: number;
  readonly wanted: number;
  /**
   * The size of the first batch of hits. Scores are approximate, so the caller must read a few more hits than it wants
   * to be sure of the order of the best ones.
   */
  readonly firstHits: number;
  /** See `IndexSearch.score`. */
  readonly score: (record: StoredRecord) => number | undefined;
}

/** The query of a request is a vector, or an object with a vector and options. */
export function vectorQueryOf(query: Value): { readonly vector: Value; readonly options: Value } {
  const { vector = null, options } = isObject(query) ? query : objectFrom({ vector: query });
  return { vector, options: options ?? objectFrom({}) };
}

/** A request is validated once for all segments. */
let last: { readonly query: Value; readonly search: VectorSearch } | undefined;

/** @throws INVALID_VECTOR, AQL_INVALID_OPTION */
export function vectorSearchOf(index: IndexInfo, request: SearchRequest): VectorSearch {
  const { query, wanted = wantedDefault } = request;
  if (last?.query === query && last.search.index === index && last.search.wanted === wanted)
    return last.search;
  const { vector, options } = vectorQueryOf(query);
  const { recall } = searchOptionsOf(options);
  const target = targetOf(vector, index);
  const { measure, name } = metricOf(index);
  const score = (record: StoredRecord): number | undefined => {
    const stored = indexedVectorOf(record, index);
    if (stored === undefined) return undefined;
    const value = measure(stored, target);
    return name === 'l2' ? -(value ** 2) : value;
  };
  const search = { index, target, recall, wanted, firstHits: wanted + 10 + (wanted >> 1), score };
  last = { query, search };
  return search;
}

/** Storage caches the reader of a path by its identity. */
const realPaths = new WeakMap<IndexInfo, AttributePath>();

/**
 * Extracts a record's vector. New records were validated by `check`, but older ones may hold anything
 * until the index build rejects them.
 */
export function indexedVectorOf(
  record: StoredRecord,
  index: IndexInfo,
): readonly number[] | undefined {
  let path = realPaths.get(index);
  if (path === undefined) realPaths.set(index, (path = { ...index.paths[0]!, acceptsReals: true }));
  const value = record.read(path);
  if (!isArray(value) || value.length !== index.params['dimension']) return undefined;
  if (areComponents(value)) return isMeasurable(value, index) ? value : undefined;
  return value.every(isNumber) && isMeasurable(value, index) ? value.map(Number) : undefined;
}
