// Searches the uncommitted records of a transaction, which the indexes of the shards do not have yet.
import type { Reads, Value } from '@themisdb/base';
import type { IndexInfo } from '@themisdb/catalog';
import type { Uuid } from '@themisdb/protocol';
import {
  scoreOf,
  type IndexSearch,
  type InMemoryIndex,
  type SearchHit,
  type SearchRequest,
  type SlotHit,
  type SlotSet,
  type StoredRecord,
} from '@themisdb/storage';

/** The writes to one collection that a search sees. */
export interface OwnWrites {
  /** The committed records that the writes replace or remove. */
  readonly replaced: VisibleRecords;
  readonly written: VisibleRecords;
  includes(uuid: Uuid): boolean;
}

export interface VisibleRecords {
  readonly records: OwnRecords;
  readonly slots: SlotSet;
}

export interface RankedHit extends SearchHit {
  readonly uuid: Uuid;
}

/** An index, and the means to examine its records without a shard. */
export interface SearchedIndex {
  readonly index: IndexInfo;
  readonly empty: InMemoryIndex;
  create(): InMemoryIndex;
}

const recordsPerStep = 128;

/**
 * A list of records that only grows. The first searches examine each of them. Once they have cost as much as indexing would,
 * the records are put into a segment, so that a transaction that searches between its writes takes linear time.
 */
export class OwnRecords {
  readonly all: StoredRecord[] = [];
  readonly #segments = new Map<IndexInfo, { readonly segment: InMemoryIndex; count: number }>();
  #examined = 0;

  /** Returns a segment in which each record has its position as its slot, unless the caller is to examine them. */
  *trySegment({ index, create }: SearchedIndex, end: number): Reads<InMemoryIndex | undefined> {
    this.#examined += end;
    if (this.#examined <= 2 * this.all.length + recordsPerStep) return undefined;
    let known = this.#segments.get(index);
    if (known === undefined) this.#segments.set(index, (known = { segment: create(), count: 0 }));
    while (known.count < end) {
      known.segment.put(known.count, this.all[known.count]!);
      if (++known.count % recordsPerStep === 0) yield;
    }
    return known.segment;
  }
}

/**
 * Yields the matches among the records in order, and an empty batch where the caller may pause.
 *
 * @param scorer The same search on an empty segment.
 */
export async function* ownHits(
  searched: SearchedIndex,
  { records, slots }: VisibleRecords,
  request: SearchRequest,
  scorer: IndexSearch,
  bestFirst: (a: RankedHit, b: RankedHit) => number,
): AsyncGenerator<readonly RankedHit[], void> {
  const segment = yield* pausing(records.trySegment(searched, slots.end));
  const search = segment?.search(request, slots);
  let held: RankedHit[] = [];
  let bound = Infinity;
  for (const step of search?.hits() ?? candidatesIn(slots)) {
    if (step instanceof Promise) await step;
    const found = step instanceof Promise ? [] : (step ?? []);
    for (const { slot, score: given, isSettled } of found) {
      const record = records.all[slot]!;
      const isExact = search !== undefined && (search.isApproximate !== true || isSettled === true);
      const score = isExact ? given : yield* pausing(scoreOf(scorer, record));
      if (score !== undefined) held.push({ uuid: record.uuid, score, record });
    }
    // No later hit is better than the last of this batch.
    const last = search?.isUnordered === true ? bound : (found.at(-1)?.score ?? bound);
    if (last >= bound) {
      yield [];
      continue;
    }
    bound = last;
    const ready = held.filter(({ score }) => score > last);
    held = held.filter(({ score }) => score <= last);
    yield ready.sort(bestFirst);
  }
  yield held.sort(bestFirst);
}

/** Returns the statistics of the records, as parts that are to be summed. */
export async function* ownMeasures(
  searched: SearchedIndex,
  { records, slots }: VisibleRecords,
  query: Value,
): AsyncGenerator<unknown, (readonly number[])[], void> {
  const segment = yield* pausing(records.trySegment(searched, slots.end));
  if (segment !== undefined) return [yield* pausing(segment.measure!(query, slots))];
  const parts: (readonly number[])[] = [];
  for (const found of candidatesIn(slots)) {
    for (const { slot } of found) parts.push(searched.empty.measureOf!(query, records.all[slot]!));
    yield;
  }
  return parts;
}

/** Lists all visible slots as hits whose scores are unknown. */
function* candidatesIn(slots: SlotSet): Generator<readonly SlotHit[], void> {
  for (let start = 0; start < slots.end; start += recordsPerStep) {
    const found: SlotHit[] = [];
    for (let slot = start; slot < Math.min(slots.end, start + recordsPerStep); slot++)
      if (slots.has(slot)) found.push({ slot, score: Infinity });
    yield found;
  }
}

async function* pausing<T>(steps: Reads<T>): AsyncGenerator<readonly never[], T, void> {
  for (let next = steps.next(); ; next = steps.next()) {
    if (next.done === true) return next.value;
    if (next.value instanceof Promise) await next.value;
    else yield [];
  }
}
