import { compareBytes, emptyBytes } from '@themisdb/base';
import type { KvRange } from '../engine.ts';
import { filterHash, KeyFilter } from '../key-filter.ts';
import { compareAt } from '../runs/block.ts';
import { earlier, later, reserved, type Span } from './inner-keys.ts';
import type { PlacedFile } from './run-files.ts';

const filterBytesMax = 2 * 2 ** 20;

/** A layer in the inner engine. Its id is its generation. */
export class Delta {
  readonly id: number;
  /** The estimated number of keys that were ever written. It is 0 only if there were none. */
  keys: number;
  /** Whether `note` has seen every key. */
  isKnown: boolean;
  #filter: KeyFilter | undefined = new KeyFilter();

  constructor(id: number, isEmpty: boolean) {
    this.id = id;
    this.keys = isEmpty ? 0 : 1;
    this.isKnown = isEmpty;
  }

  /** Must be called with the `filterHash` of a key before the inner engine has it. */
  note(hash: number): void {
    if (this.#filter?.mayHaveHash(hash) === true) return;
    this.keys++;
    this.#filter?.addHash(hash);
    if (this.#filter !== undefined && this.#filter.bytes > filterBytesMax) this.#filter = undefined;
  }

  mayHave(hash: number): boolean {
    return !this.isKnown || this.#filter?.mayHaveHash(hash) !== false;
  }
}

/** The entries of a file within a range of keys. */
export interface Extent extends Span {
  readonly id: number;
  readonly placed: PlacedFile;
  /** The estimated share of the file. */
  readonly share: number;
}

/** An immutable layer in files. Its sizes are estimates. */
export class SortedRun {
  readonly id: number;
  /** Sorted and disjoint. */
  readonly extents: readonly Extent[];
  readonly bytes: number = 0;
  readonly entries: number = 0;
  readonly tombstones: number = 0;

  constructor(id: number, extents: readonly Extent[]) {
    this.id = id;
    this.extents = extents;
    for (const { placed, share } of extents) {
      const { summaryAt, entries, tombstones, markers } = placed.file.summary;
      this.bytes += share * summaryAt;
      this.entries += share * entries;
      this.tombstones += share * (tombstones + (placed.header === undefined ? 0 : markers));
    }
  }

  extentAt(key: Uint8Array): Extent | undefined {
    const extent = this.extents[firstEndingAbove(this.extents, key)];
    return extent !== undefined && compareBytes(extent.gte, key) <= 0 ? extent : undefined;
  }
}

export type Layer = Delta | SortedRun;

/** A region that has layers. `gte` is its prefix. */
export interface Region extends Span {
  /** The newest layer comes first. It is a delta of a generation other than 0, and takes the writes. */
  readonly layers: readonly [Delta, ...Layer[]];
}

export function runsOf({ layers }: Region): SortedRun[] {
  return layers.filter((layer) => layer instanceof SortedRun);
}

function firstEndingAbove(spans: readonly Span[], key: Uint8Array): number {
  let low = 0;
  for (let high = spans.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (compareBytes(spans[middle]!.lt, key) <= 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Returns those of some sorted, disjoint spans that overlap a range. */
export function overlapping<Item extends Span>(
  spans: readonly Item[],
  { gte = emptyBytes, lt }: KvRange,
): Item[] {
  if (lt !== undefined && compareBytes(gte, lt) >= 0) return [];
  let end = lt === undefined ? spans.length : firstEndingAbove(spans, lt);
  if (end < spans.length && compareBytes(spans[end]!.gte, lt!) < 0) end++;
  return spans.slice(firstEndingAbove(spans, gte), end);
}

export function clipped(span: Span, { gte = span.gte, lt = span.lt }: KvRange): Span {
  return { gte: later(span.gte, gte), lt: earlier(span.lt, lt) };
}

/** Estimates the share of a file that lies in a part of an extent, as if its keys were evenly spread. */
export function shareOf({ gte, lt, share }: Extent, part: Span): number {
  let shared = 0;
  while (shared < gte.length && gte[shared] === lt[shared]) shared++;
  const position = (key: Uint8Array): number =>
    key.subarray(shared, shared + 6).reduceRight((rest, byte) => (byte + rest) / 256, 0);
  const width = position(lt) - position(gte);
  return width === 0 ? share : (share * (position(part.lt) - position(part.gte))) / width;
}

/** A part of a range: either within one region with layers, or stored plainly in the inner engine. */
export type Part =
  | { readonly range: Span; readonly region: Region }
  | { readonly range: KvRange; readonly region?: undefined };

/** An immutable state of all layers. */
export class Manifest {
  readonly number: number;
  /** Sorted. */
  readonly regions: readonly Region[];
  readonly #fences: readonly (Region | Span)[];
  readonly #byHash = new Map<number, Region>();

  constructor(number: number, regions: readonly Region[]) {
    this.number = number;
    this.#fences = [...regions, reserved].sort((a, b) => compareBytes(a.gte, b.gte));
    this.regions = this.#fences.filter((fence) => 'layers' in fence);
    for (const region of regions)
      this.#byHash.set(prefixHash(region.gte, region.gte.length), region);
  }

  regionOf(key: Uint8Array, prefixBytes: number): Region | undefined {
    if (this.regions.length === 0 || key.length < prefixBytes) return undefined;
    const hashed = this.#byHash.get(prefixHash(key, prefixBytes));
    if (
      hashed === undefined ||
      compareAt(hashed.gte, 0, hashed.gte.length, key, 0, prefixBytes) === 0
    )
      return hashed;
    return this.regionAt(key);
  }

  /** Like `regionOf`, but slower, for a key whose prefix has an unknown length. */
  regionAt(key: Uint8Array): Region | undefined {
    const region = this.regions[firstEndingAbove(this.regions, key)];
    return region !== undefined && compareBytes(region.gte, key) <= 0 ? region : undefined;
  }

  /** Divides a range, in key order. The keys of the layers themselves are left out. */
  partsOf(range: KvRange): Part[] {
    const fences = overlapping(this.#fences, range);
    if (fences.length === 0) return [{ range }];
    const parts: Part[] = [];
    let { gte = emptyBytes } = range;
    for (const fence of fences) {
      if (compareBytes(gte, fence.gte) < 0) parts.push({ range: { gte, lt: fence.gte } });
      if ('layers' in fence) parts.push({ range: clipped(fence, range), region: fence });
      gte = fence.lt;
    }
    if (range.lt === undefined || compareBytes(gte, range.lt) < 0)
      parts.push({ range: { gte, lt: range.lt } });
    return parts;
  }
}

export function prefixHash(key: Uint8Array, prefixBytes: number): number {
  return filterHash(key, 0, prefixBytes) >>> 2;
}
