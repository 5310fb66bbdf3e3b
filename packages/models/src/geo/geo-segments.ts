// The segments of a geo index. Each has a tree of the caps around its locations (`cap-tree.ts`).
import {
  isObject,
  type Value,
  type ValueObject,
  StepMeter,
  type Meter,
  type Steps,
  immediately,
  type Reads,
} from '@themisdb/base';
import type { AttributePath, IndexInfo } from '@themisdb/catalog';
import type {
  IndexSearch,
  InMemoryIndex,
  SearchRequest,
  SegmentBlocks,
  SegmentIndex,
  SegmentKind,
  SegmentOutput,
  SegmentSource,
  SlotSet,
  StoredRecord,
} from '@themisdb/storage';
import {
  capAt,
  capWidth,
  countOf,
  fanOut,
  idAt,
  levelsOf,
  putCap,
  someCaps,
  type Caps,
} from './cap-tree.ts';
import { capOf } from './cap.ts';
import { GeoQuery } from './geo-query.ts';
import { GeoSearch, type LocationTree } from './geo-search.ts';

export const geoSegments: SegmentKind = {
  version: 1,
  create: (index) => new MemoryLocations(index),
  open: (index, blocks) => new StoredLocations(index, blocks),
  write: (_, sources, out) => writeLocations(sources, out),
};

/** Returns the location of an entity, or null if it has none. */
export function locationOf({ paths }: IndexInfo, read: (path: AttributePath) => Value): Value {
  const values = paths.map(read);
  if (values.includes(null)) return null;
  if (isObject(values[0]) && values[0]['type'] === 'Feature' && values[0]['geometry'] === null)
    return null;
  return values.length === 1 ? values[0]! : [values[1]!, values[0]!];
}

abstract class GeoSegment implements SegmentIndex {
  readonly #index: IndexInfo;

  constructor(index: IndexInfo) {
    this.#index = index;
  }

  /** Returns a function that gives all locations in some parts, and then undefined. */
  abstract locations(): () => Reads<Caps | undefined>;
  abstract unlocated(): Reads<Iterable<number>>;
  protected abstract tree(meter: Meter): Reads<LocationTree>;

  search({ query, wanted }: SearchRequest, visible: SlotSet): IndexSearch {
    const given = query as ValueObject;
    const isOrdered = given['nearest'] !== undefined;
    // The searches of all shards of a node take a slice each before the event loop has a turn.
    const meter = new StepMeter(1 / 4);
    return {
      // The cap of a line or a polygon gives only a bound.
      isApproximate: isOrdered,
      hasOrderedTies: true,
      isUnordered: !isOrdered,
      isScattered: !isOrdered,
      hits: () => this.#hits(given, wanted, visible, meter),
      score: (record) => this.#score(given, record, meter),
    };
  }

  *#hits(
    given: ValueObject,
    wanted: number | undefined,
    visible: SlotSet,
    meter: Meter,
  ): ReturnType<GeoSearch['hits']> {
    const query = yield* GeoQuery.of(given, meter);
    yield* new GeoSearch(query, yield* this.tree(meter), visible, meter).hits(wanted);
  }

  *#score(given: ValueObject, record: StoredRecord, meter: Meter): Steps<number | undefined> {
    const query = yield* GeoQuery.of(given, meter);
    const rank = yield* query.rankOf(this.locationIn(record), meter);
    if (meter.work(100)) yield;
    return rank === undefined ? undefined : 0 - rank;
  }

  protected locationIn(record: StoredRecord): Value {
    return locationOf(this.#index, (path) => record.read(path));
  }
}

/** A search builds a new tree in memory if more locations than this have arrived since the last one. */
const looseMax = 128;

class MemoryLocations extends GeoSegment implements InMemoryIndex {
  /** In the order of their arrival. Only the first `#count` are in use. */
  #caps: Caps = new Float64Array(fanOut * capWidth);
  #count = 0;
  readonly #unlocated: number[] = [];
  /** The tree of the first locations. It is replaced, and never changed. */
  #levels: readonly Caps[] = [new Float64Array()];

  get bytes(): number {
    return this.#caps.byteLength + this.#levels[0]!.byteLength + 8 * this.#unlocated.length;
  }

  put(slot: number, record: StoredRecord): void {
    const cap = capOf(this.locationIn(record));
    if (cap === undefined) return void this.#unlocated.push(slot);
    if (this.#count === countOf(this.#caps)) {
      const larger = new Float64Array(2 * this.#caps.length);
      larger.set(this.#caps);
      this.#caps = larger;
    }
    putCap(this.#caps, this.#count++, cap, slot);
  }

  locations(): () => Reads<Caps | undefined> {
    const parts = [someCaps(this.#caps, 0, this.#count)];
    return () => immediately(parts.pop());
  }

  unlocated(): Reads<Iterable<number>> {
    return immediately(this.#unlocated);
  }

  protected *tree(meter: Meter): Reads<LocationTree> {
    if (this.#count - countOf(this.#levels[0]!) > looseMax)
      this.#levels = yield* levelsOf(this.#caps.slice(0, this.#count * capWidth), meter);
    const levels = this.#levels;
    const packed = countOf(levels[0]!);
    return {
      topLevel: levels.length - 1,
      capsAt: (level, first) => immediately(someCaps(levels[level]!, first, fanOut)),
      loose: someCaps(this.#caps, packed, this.#count - packed),
      unlocated: () => this.unlocated(),
    };
  }
}

/**
 * On disk, `head` has one block with the number of caps on each level, and `unlocated` one with the slots that have no
 * location. Each level then has a section of its own, in pages.
 */
const section = { head: 0, unlocated: 1, firstLevel: 2 } as const;
const pageCaps = 256;

const asIntegers = ({ buffer }: Uint8Array): Int32Array => new Int32Array(buffer);
const asCaps = ({ buffer }: Uint8Array): Caps => new Float64Array(buffer);

class StoredLocations extends GeoSegment {
  readonly #blocks: SegmentBlocks;

  constructor(index: IndexInfo, blocks: SegmentBlocks) {
    super(index);
    this.#blocks = blocks;
  }

  locations(): () => Reads<Caps | undefined> {
    const nextPage = this.#blocks.sequence(section.firstLevel);
    const counts = (): Reads<Int32Array> => this.#integers(section.head);
    let pages = 0;
    return function* () {
      const [located] = yield* counts();
      return pages++ * pageCaps < located! ? asCaps(yield* nextPage()) : undefined;
    };
  }

  unlocated(): Reads<Iterable<number>> {
    return this.#integers(section.unlocated);
  }

  protected *tree(): Reads<LocationTree> {
    const counts = yield* this.#integers(section.head);
    return {
      topLevel: counts.length - 1,
      capsAt: (level, first) =>
        counts[0] === 0 ? immediately(new Float64Array()) : this.#capsAt(level, first),
      unlocated: () => this.unlocated(),
    };
  }

  *#capsAt(level: number, first: number): Reads<Caps> {
    const number = Math.floor(first / pageCaps);
    const [page] = yield* this.#blocks.cached(section.firstLevel + level, [number], asCaps);
    return someCaps(page!, first % pageCaps, fanOut);
  }

  *#integers(of: number): Reads<Int32Array> {
    return (yield* this.#blocks.cached(of, [0], asIntegers))[0]!;
  }
}

/** Builds the tree in memory, which takes 40 bytes for each location. */
function* writeLocations(sources: readonly SegmentSource[], out: SegmentOutput): Reads<void> {
  const meter = new StepMeter();
  const caps = new Float64Array(out.count * capWidth);
  const unlocated: number[] = [];
  let count = 0;
  for (const { index, newSlots } of sources) {
    const segment = index as GeoSegment;
    const nextPart = segment.locations();
    for (let part = yield* nextPart(); part !== undefined; part = yield* nextPart())
      for (let n = 0; n < countOf(part); n++) {
        const slot = newSlots[idAt(part, n)]!;
        if (slot >= 0) putCap(caps, count++, capAt(part, n), slot);
        if (meter.work(2)) yield;
      }
    for (const slot of yield* segment.unlocated())
      if (newSlots[slot]! >= 0) unlocated.push(newSlots[slot]!);
  }
  const levels = yield* levelsOf(someCaps(caps, 0, count), meter);
  const put = (of: number, number: number, numbers: Int32Array | Caps): Reads<void> =>
    out.put(of, number, new Uint8Array(numbers.buffer, numbers.byteOffset, numbers.byteLength));
  yield* put(section.head, 0, Int32Array.from(levels, countOf));
  yield* put(section.unlocated, 0, Int32Array.from(unlocated));
  for (const [i, level] of levels.entries())
    for (let first = 0; first < countOf(level); first += pageCaps)
      yield* put(section.firstLevel + i, first / pageCaps, someCaps(level, first, pageCaps));
}
