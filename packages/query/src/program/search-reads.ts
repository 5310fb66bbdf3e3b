// The reads of search indexes in one execution of a program.
//
// A local index is read in synchronous steps, without a promise for each batch. If a step has to wait, the read goes on
// outside the attempt, as does every read of an index that is not local. The results are kept, because a search costs much
// more than the rest of an attempt.
import type { Value } from '@themisdb/base';
import type { CollectionInfo, IndexInfo } from '@themisdb/catalog';
import {
  type LocalIndex,
  type SearchHit,
  type SearchRequest,
  isUndecided,
} from '@themisdb/storage';
import type { Attempt } from './attempt.ts';

/** A step ends where an index lets its reader pause, which is after about a millisecond. A program cannot pause. */
const stepsMax = 24;

/** An index, and the plan node that reads it. */
interface IndexUse {
  readonly nodeId: number;
  readonly collection: CollectionInfo;
  readonly index: IndexInfo;
}

interface Read {
  readonly nodeId: number;
  readonly key: Value;
  isRunning: boolean;
  /** The first hits of a search. */
  hits: SearchHit[];
  isComplete: boolean;
  /** The result of a measurement. */
  totals: readonly number[] | undefined;
}

export class SearchReads {
  readonly #attempt: Attempt;
  readonly #reads: Read[] = [];
  #stepsLeft = stepsMax;

  static of(attempt: Attempt): SearchReads {
    return (attempt.searches ??= new SearchReads(attempt));
  }

  private constructor(attempt: Attempt) {
    this.#attempt = attempt;
  }

  /**
   * Visits the hits of a search, best first, until `visit` returns true.
   *
   * @param expected The number of hits that are fetched after a miss.
   * @returns Whether it has visited all hits.
   */
  visitHits(
    source: IndexUse,
    request: SearchRequest,
    expected: number,
    visit: (hit: SearchHit) => boolean,
  ): boolean {
    const attempt = this.#attempt;
    const read = this.#readOf(source, keyOf(request));
    if (read === undefined || read.hits.some(visit)) return false;
    if (read.isComplete) return true;

    const isFirst = read.hits.length === 0;
    const countOf = (): number =>
      Math.min(
        Math.max(expected, 4 * read.hits.length, 1),
        read.hits.length + attempt.rowsLeft + 1,
      );
    let steps = isFirst ? this.#localIndex(source)?.search(request) : undefined;
    if (steps === undefined) {
      const count = countOf();
      read.hits = [];
      const batches = attempt.reader(source.collection).search(source.index, request);
      this.#wait(read, this.#collectHits(read, batches, count));
      return false;
    }
    try {
      for (let next = steps.next(); next.done !== true; next = steps.next()) {
        const step = next.value;
        if (step instanceof Promise) {
          const rest = resumed(step, steps);
          steps = undefined;
          this.#wait(read, this.#collectHits(read, rest, countOf()));
          return false;
        }
        if (step === undefined || step.length === 0) this.#mustTakeStep();
        else {
          for (const hit of step) read.hits.push(hit);
          if (step.some(visit)) return false;
        }
      }
      return (read.isComplete = true);
    } finally {
      steps?.return();
    }
  }

  /** Returns the statistics of `TableReader.measure`, or undefined after a miss. */
  measure(source: IndexUse, query: Value): readonly number[] | undefined {
    const read = this.#readOf(source, [source.index.id, query]);
    if (read === undefined || read.totals !== undefined) return read?.totals;
    const fetch = (): undefined => {
      const remote = this.#attempt.reader(source.collection).measure(source.index, query);
      return this.#wait(read, this.#collectTotals(read, remote));
    };
    let steps = this.#localIndex(source)?.measure(query);
    if (steps === undefined) return fetch();
    try {
      for (let next = steps.next(); ; next = steps.next()) {
        if (next.done === true)
          return isUndecided(next.value) ? fetch() : (read.totals = next.value);
        if (next.value === undefined) this.#mustTakeStep();
        else {
          const rest = resumed(next.value, steps);
          steps = undefined;
          return this.#wait(read, this.#collectTotals(read, rest));
        }
      }
    } finally {
      steps?.return([]);
    }
  }

  /** Returns undefined, and counts a miss, if the read is still running. */
  #readOf({ nodeId }: IndexUse, key: Value): Read | undefined {
    let read = this.#reads.find((each) => each.nodeId === nodeId && areIdentical(each.key, key));
    if (read === undefined) {
      this.#mustTakeStep();
      read = { nodeId, key, isRunning: false, hits: [], isComplete: false, totals: undefined };
      this.#reads.push(read);
    }
    if (!read.isRunning) return read;
    this.#attempt.misses++;
    return undefined;
  }

  #localIndex({ collection, index }: IndexUse): LocalIndex | undefined {
    const attempt = this.#attempt;
    return attempt.mayVisit() ? attempt.reader(collection).tryLocalIndex(index) : undefined;
  }

  #wait(read: Read, reading: Promise<void>): undefined {
    read.isRunning = true;
    this.#attempt.waitFor(reading.then(() => void (read.isRunning = false)));
  }

  async #collectHits(
    read: Read,
    batches: AsyncIterable<readonly SearchHit[] | void>,
    count: number,
  ): Promise<void> {
    for await (const hits of batches) {
      if (hits === undefined || hits.length === 0) {
        if (this.#takeStep()) continue;
        return;
      }
      let bytes = 0;
      for (const hit of hits) {
        read.hits.push(hit);
        bytes += hit.record.byteLength;
      }
      if (!this.#attempt.noteFetched(bytes) || read.hits.length >= count) return;
    }
    read.isComplete = true;
  }

  async #collectTotals(
    read: Read,
    steps: AsyncGenerator<void, readonly number[] | undefined>,
  ): Promise<void> {
    let next = await steps.next();
    while (next.done !== true && this.#takeStep()) next = await steps.next();
    if (next.done !== true) await steps.return(undefined);
    else if (next.value !== undefined && !isUndecided(next.value)) read.totals = next.value;
  }

  #mustTakeStep(): void {
    if (--this.#stepsLeft < 0) this.#attempt.abandon();
  }

  /** Outside an attempt. If it returns false, there will be no further one. */
  #takeStep(): boolean {
    return --this.#stepsLeft >= 0 || this.#attempt.noteFetched(Infinity);
  }
}

/** The parts of a request that can differ between the searches of one plan node. */
function keyOf({ query, wanted, among, ringRanges, where, filters }: SearchRequest): Value {
  const starts = ringRanges?.map(({ start }) => String(start));
  return [query, wanted, among && [...among], starts, where, filters].map(
    (part) => part ?? null,
  ) as Value;
}

/** Stricter than `equalValues`, because a filter can tell a null from a missing part. */
function areIdentical(a: unknown, b: unknown): boolean {
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null || a === b)
    return Object.is(a, b);
  const own = Object.entries(a);
  const other = Object.entries(b);
  return (
    Array.isArray(a) === Array.isArray(b) &&
    own.length === other.length &&
    own.every(([name, part], i) => name === other[i]![0] && areIdentical(part, other[i]![1]))
  );
}

/** Continues steps that have had to wait, and yields those that are no promises. */
async function* resumed<Step, Result>(
  wait: Promise<unknown>,
  steps: Generator<Step | Promise<unknown>, Result>,
): AsyncGenerator<Step, Result> {
  try {
    await wait;
    for (let next = steps.next(); ; next = steps.next()) {
      if (next.done === true) return next.value;
      if (next.value instanceof Promise) await next.value;
      else yield next.value;
    }
  } finally {
    steps.return(undefined as Result);
  }
}
