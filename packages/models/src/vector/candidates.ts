import { rowsMax } from './arena.ts';
import { BestFirst } from './best-first.ts';
import type { ListDirectory } from './list-directory.ts';

const keptBounds = new Float32Array(rowsMax);

/** The vectors of which a search has read only the sketches. It takes them in the order of their bounds. */
export class Candidates {
  readonly #directory: ListDirectory;
  /** The bounds of all rows, list after list. */
  readonly #bounds: BestFirst;
  /** The position of each list in `#bounds`. */
  readonly #starts: number[] = [];
  /** `SketchList.homes` of each list. */
  readonly #homes: Int32Array[] = [];
  /** A bit for each vector that has been taken, by `codeNumberOf`. Its other sketch is then skipped. */
  readonly #taken: Uint8Array;

  /** @param rows The expected number of sketches. */
  constructor(directory: ListDirectory, rows: number) {
    this.#bounds = new BestFirst(rows);
    this.#directory = directory;
    this.#taken = new Uint8Array(Math.ceil(directory.codeNumberEnd / 8));
  }

  close(): void {
    this.#bounds.close();
  }

  /** @param places Those that a filter keeps. Default: all of the list. */
  add(homes: Int32Array, bounds: Float32Array, length: number, places?: Int32Array): void {
    if (places !== undefined) {
      keptBounds.fill(-Infinity, 0, length);
      for (let i = 0; i < places.length; i++)
        keptBounds[places[i]! % rowsMax] = bounds[places[i]! % rowsMax]!;
    }
    this.#starts.push(this.#bounds.add(places === undefined ? bounds : keptBounds, length));
    this.#homes.push(homes);
  }

  /** The highest bound, or -Infinity if no candidate is left. */
  get best(): number {
    return this.#bounds.best;
  }

  /** Removes the `count` best sketches above a bound, and returns the places at home of those vectors that are new. */
  take(count: number, above: number): number[] {
    const places: number[] = [];
    for (let i = 0; i < count && this.best > above; i++) {
      const place = this.#homeAt(this.#bounds.take()!);
      const number = this.#directory.codeNumberOf(place);
      const bit = 1 << (number & 7);
      if ((this.#taken[number >> 3]! & bit) === 0) places.push(place);
      this.#taken[number >> 3]! |= bit;
    }
    return places;
  }

  #homeAt(position: number): number {
    const starts = this.#starts;
    let at = 0;
    for (let left = starts.length; left > 1; left -= left >> 1)
      if (starts[at + (left >> 1)]! <= position) at += left >> 1;
    return this.#homes[at]![position - starts[at]!]!;
  }
}
