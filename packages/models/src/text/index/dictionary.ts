import { detached } from '../memoize.ts';

/** This many terms are sorted as one group (a run). */
const runLength = 4096;

/**
 * Assigns ids to the terms of an attribute. Ids count up from 1, so frequent terms tend to get small
 * ones.
 */
export class Dictionary {
  readonly terms: string[] = [''];
  readonly #ids = new Map<string, number>();
  /**
   * The term ids in groups of `runLength`. Each group is sorted by term, for prefix searches. The newest
   * terms are not in a group yet, and are searched linearly.
   */
  readonly #runs: Uint32Array[] = [];
  /** The total length of all terms, in UTF-16 units. */
  units = 0;

  /** Returns the id of a term, or undefined if no text contains it. */
  find(term: string): number | undefined {
    return this.#ids.get(term);
  }

  /** Returns the id of a term, assigning one if the term is new. */
  add(term: string): number {
    const known = this.#ids.get(term);
    if (known !== undefined) return known;
    const id = this.terms.length;
    const own = detached(term);
    this.terms.push(own);
    this.#ids.set(own, id);
    this.units += term.length;
    return id;
  }

  /** Sorts the next run, which speeds up `startingWith`. Returns false if no complete run is left to sort. */
  sortRun(): boolean {
    const from = this.#runs.length * runLength + 1;
    if (from + runLength > this.terms.length) return false;
    this.#runs.push(this.#sorted(from));
    return true;
  }

  /** Yields the ids of all terms that start with `prefix`. */
  *startingWith(prefix: string): Generator<number, void> {
    const { terms } = this;
    for (const run of this.#runs) {
      for (let i = this.#firstFrom(run, prefix); i < run.length; i++) {
        if (!terms[run[i]!]!.startsWith(prefix)) break;
        yield run[i]!;
      }
    }
    for (let id = this.#runs.length * runLength + 1; id < terms.length; id++) {
      if (terms[id]!.startsWith(prefix)) yield id;
    }
  }

  get bytes(): number {
    // A string has a header of 16 bytes, and its entry in the map takes about 40.
    return this.terms.length * 64 + this.units;
  }

  #sorted(from: number): Uint32Array {
    const { terms } = this;
    const ids = Array.from({ length: runLength }, (_, i) => from + i);
    return Uint32Array.from(ids.sort((a, b) => (terms[a]! < terms[b]! ? -1 : 1)));
  }

  #firstFrom(run: Uint32Array, prefix: string): number {
    let [low, high] = [0, run.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.terms[run[middle]!]! < prefix) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
