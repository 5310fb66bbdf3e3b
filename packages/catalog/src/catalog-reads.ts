import type { Catalog, CollectionInfo } from './catalog.ts';

/** The methods of a catalog whose answers are recorded. */
export type CatalogQuestion =
  | 'find'
  | 'byId'
  | 'collections'
  | 'lookup'
  | 'lookupEverywhere'
  | 'has'
  | 'keys'
  | 'graphs'
  | 'analyzers'
  | 'isColocated'
  | 'namespaces';

interface Read {
  readonly question: CatalogQuestion;
  readonly args: readonly unknown[];
  readonly answer: unknown;
}

/** Beyond this number of reads, a result depends on the whole catalog. */
const readsMax = 1000;

function isSame(a: unknown, b: unknown): boolean {
  return (
    a === b ||
    (Array.isArray(a) &&
      Array.isArray(b) &&
      a.length === b.length &&
      a.every((each, i) => each === b[i]))
  );
}

/**
 * The questions that a computation has asked of the catalog, with their answers, also those that found nothing. Its result
 * is valid for every version that gives the same answers. Plans, compiled code and live queries outlive unrelated schema
 * changes this way.
 *
 * A cache that is keyed by a whole catalog hides reads, so on a hit it must repeat one that covers them.
 */
export class CatalogReads {
  /** Receives the reads of all catalogs while `during` runs. */
  static active: CatalogReads | undefined;
  /** By the last argument that is a key, to find repeated reads. */
  readonly #reads = new Map<unknown, Read[]>();
  readonly #version: number;
  #count = 0;
  /** The last catalog for which the answers held. */
  #confirmed: object;

  constructor(catalog: Catalog) {
    this.#confirmed = catalog.reader?.whole ?? catalog;
    this.#version = catalog.version;
  }

  /** Records the reads of synchronous work. */
  during<Result>(work: () => Result): Result {
    const outer = CatalogReads.active;
    CatalogReads.active = this;
    try {
      return work();
    } finally {
      CatalogReads.active = outer;
      outer?.include(this);
    }
  }

  add(question: CatalogQuestion, args: readonly unknown[], answer: unknown): void {
    if (this.#count > readsMax) return;
    const key = args.findLast((each) => typeof each === 'string' || typeof each === 'number');
    const known = this.#reads.get(key) ?? [];
    if (
      known.some(
        (each) =>
          each.question === question && isSame(each.args, args) && isSame(each.answer, answer),
      )
    )
      return;
    this.#reads.set(key, [...known, { question, args, answer }]);
    this.#count++;
  }

  /** Adds the reads of a result that the computation has reused. */
  include(other: CatalogReads): void {
    for (const reads of other.#reads.values())
      for (const { question, args, answer } of reads) this.add(question, args, answer);
  }

  /** Whether a catalog gives the same answers. If so, they count as reads of that catalog. */
  holdFor(catalog: Catalog): boolean {
    const whole = catalog.reader?.whole ?? catalog;
    if (whole !== this.#confirmed) {
      if (!this.#areRepeatedBy(whole)) return false;
      this.#confirmed = whole;
      whole.reads?.include(this);
    }
    CatalogReads.active?.include(this);
    return true;
  }

  /** Whether the computation has found an object that a catalog does not have. */
  hasLostObject(catalog: Catalog): boolean {
    const whole = catalog.reader?.whole ?? catalog;
    const isLost = ({ question, answer }: Read): boolean =>
      (question === 'find' || question === 'byId') &&
      answer !== undefined &&
      whole.byId((answer as CollectionInfo).id) === undefined;
    for (const reads of this.#reads.values()) if (reads.some(isLost)) return true;
    return false;
  }

  #areRepeatedBy(catalog: Catalog): boolean {
    if (this.#count > readsMax) return catalog.version === this.#version;
    for (const reads of this.#reads.values())
      for (const { question, args, answer } of reads)
        if (!isSame(Reflect.apply(catalog[question], catalog, args), answer)) return false;
    return true;
  }
}

/** A cache is swept once it has gained results for this many versions of the catalog. */
const versionsPerSweep = 32;

/**
 * Removes the results for dropped objects from a cache. Their keys may never be looked up again, as with temporary tables
 * that have unique names, and they would displace the results that are still in use.
 */
export class CacheSweeper<Entry> {
  readonly #cache: SweptCache<Entry>;
  readonly #resultsOf: (entry: Entry) => readonly { readonly reads: CatalogReads }[];
  #lastVersion: number | undefined;
  #versions = 0;

  constructor(
    cache: SweptCache<Entry>,
    resultsOf: (entry: Entry) => readonly { readonly reads: CatalogReads }[],
  ) {
    this.#cache = cache;
    this.#resultsOf = resultsOf;
  }

  /** Call this after each insertion, with the catalog for which the new result is valid. */
  sweepIfDue(catalog: Catalog): void {
    // The lookups of a sweep must not count as the reads of an enclosing computation.
    const isRecorded =
      (CatalogReads.active ?? (catalog.reader?.whole ?? catalog).reads) !== undefined;
    if (isRecorded || catalog.version === this.#lastVersion) return;
    this.#lastVersion = catalog.version;
    if (++this.#versions % versionsPerSweep !== 0) return;
    for (const [key, entry] of Array.from(this.#cache)) {
      const results = this.#resultsOf(entry);
      if (results.length > 0 && results.every(({ reads }) => reads.hasLostObject(catalog)))
        this.#cache.delete(key);
    }
  }
}

interface SweptCache<Entry> extends Iterable<[string, Entry]> {
  delete(key: string): unknown;
}
