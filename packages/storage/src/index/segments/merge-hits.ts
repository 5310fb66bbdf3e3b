import { compareBytes, type Pause, type Reads } from '@themisdb/base';
import { spareHits, type IndexSearch, type SlotHit } from '../../contract/search-index.ts';
import type { Segment } from './segment.ts';

export interface SegmentHit extends SlotHit {
  readonly segment: Segment;
  /** Set by `readOwners`. */
  owner: Uint8Array | undefined;
}

export interface SegmentSearch {
  readonly segment: Segment;
  readonly search: IndexSearch;
}

interface Stream {
  readonly segment: Segment;
  readonly steps: Iterator<readonly SlotHit[] | Pause>;
  /** No later hit of the stream is better than this one. Undefined at its end. */
  last: SegmentHit | undefined;
}

export function isBatch<T>(step: readonly T[] | Pause): step is readonly T[] {
  return Array.isArray(step);
}

/**
 * Merges the hits of several segments, best first. The segments are searched in the given order, and each search is
 * told the score that it has to reach, so the largest segment should come first.
 */
export function* mergeHits(
  searches: readonly SegmentSearch[],
  wanted: number | undefined,
): Generator<readonly SegmentHit[] | Pause, void> {
  if (searches.length <= 1 || searches[0]!.search.isUnordered === true) {
    for (const { segment, search } of searches)
      for (const step of search.hits()) yield isBatch(step) ? hitsOf(segment, step) : step;
    return;
  }
  const { isApproximate = false, hasOrderedTies = false } = searches[0]!.search;
  const isExact = !isApproximate || hasOrderedTies;
  const order = isExact ? exactOrder : byScore;
  let queued: SegmentHit[] = [];
  const pull = function* (stream: Stream): Reads<void> {
    const hits = yield* nextHits(stream);
    stream.last = hits.at(-1);
    if (stream.last?.slot === -1) hits.pop();
    // Equal scores are ordered by owner, as on every other replica.
    if (isExact) yield* readOwners(hits);
    if (hits.length > 0) queued = queued.concat(hits).sort(order);
  };
  const streams: Stream[] = [];
  const enough = wanted === undefined || isExact ? wanted : wanted + spareHits;
  for (const { segment, search } of searches) {
    const scoreMin = enough === undefined ? undefined : queued[enough - 1]?.score;
    streams.push({ segment, steps: search.hits(scoreMin)[Symbol.iterator](), last: undefined });
    yield* pull(streams.at(-1)!);
  }
  // The first batch has `wanted` hits if possible, because the records of a batch are read together.
  for (let size = wanted ?? 0; ;) {
    let lead: Stream | undefined;
    for (const each of streams)
      if (each.last !== undefined && (lead === undefined || order(each.last, lead.last!) < 0))
        lead = each;
    const bound = lead?.last;
    const cut = bound === undefined ? -1 : queued.findIndex((hit) => order(hit, bound) > 0);
    const ready = cut < 0 ? queued.length : cut;
    if (ready >= size || lead === undefined) {
      const first = isExact && size > 0 ? Math.min(size, ready) : ready;
      yield queued.splice(0, first);
      if (ready > first) yield queued.splice(0, ready - first);
      size = 0;
    }
    if (lead === undefined) return;
    yield* pull(lead);
  }
}

/** Sets the owner of each hit. */
export function* readOwners(hits: readonly SegmentHit[]): Reads<void> {
  for (let left = hits.filter(({ owner }) => owner === undefined); left.length > 0;) {
    const { segment } = left[0]!;
    const own = left.filter((hit) => hit.segment === segment);
    const owners = yield* segment.ownersOf(own.map(({ slot }) => slot));
    own.forEach((hit, i) => (hit.owner = owners[i]));
    left = left.filter((hit) => hit.segment !== segment);
  }
}

/** Returns the next hits of a stream, or an empty list at its end. */
function* nextHits({ segment, steps }: Stream): Reads<SegmentHit[]> {
  for (let next = steps.next(); next.done !== true; next = steps.next()) {
    if (!isBatch(next.value)) yield next.value;
    else if (next.value.length > 0) return hitsOf(segment, next.value);
    else yield;
  }
  return [];
}

function hitsOf(segment: Segment, hits: readonly SlotHit[]): SegmentHit[] {
  return hits.map(({ slot, score, likely, isSettled }) => ({
    slot,
    score,
    likely,
    isSettled,
    segment,
    owner: undefined,
  }));
}

function byScore(a: SegmentHit, b: SegmentHit): number {
  return b.score - a.score;
}

/** A marker has no owner, and follows all hits with its score. */
function exactOrder(a: SegmentHit, b: SegmentHit): number {
  if (a.score !== b.score) return b.score - a.score;
  if (a.owner === undefined || b.owner === undefined)
    return Number(a.owner === undefined) - Number(b.owner === undefined);
  return compareBytes(a.owner, b.owner);
}
