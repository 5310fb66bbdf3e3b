import { objectFrom } from '@themisdb/base';
import {
  runTransaction,
  type CollectionInfo,
  type SeriesWrite,
  type Store,
} from '@themisdb/storage';
import type { BackedUpCollection, BackedUpPoints } from './format.ts';

/** Finds a collection, or creates it. */
type Declare = (declared: BackedUpCollection) => Promise<CollectionInfo>;

interface Section {
  readonly declared: BackedUpCollection;
  /** The collection is emptied first. */
  readonly isAgain: boolean;
  readonly series: SeriesWrite[];
}

/** Collects the points of a backup as they are read, and writes them to their collections. */
export class RestorePoints {
  readonly #store: Store;
  readonly #declare: Declare;
  #sections: Section[] = [];
  #isSkipping = false;

  constructor(store: Store, declare: Declare) {
    this.#declare = declare;
    this.#store = store;
  }

  /** `isLater`: the points are of a later moment than the one wanted, and are skipped. */
  begin(
    declared: BackedUpCollection,
    { isAgain, isLater }: { readonly isAgain: boolean; readonly isLater: boolean },
  ): void {
    this.#isSkipping = isLater;
    if (!isLater) this.#sections.push({ declared, isAgain, series: [] });
  }

  add({ tags, times, values }: BackedUpPoints): void {
    if (!this.#isSkipping)
      this.#sections.at(-1)!.series.push({ tags: objectFrom(tags), times, values });
  }

  /** Returns the number of points written. */
  async write(): Promise<number> {
    let count = 0;
    for (const { declared, isAgain, series } of this.#sections) {
      if (!isAgain && series.length === 0) continue;
      const collection = await this.#declare(declared);
      if (isAgain) await this.#store.truncateCollection(collection);
      if (series.length === 0) continue;
      await runTransaction(this.#store, {}, (transaction) =>
        transaction.putPoints(collection, series),
      );
      count += series.reduce((sum, { times }) => sum + times.length, 0);
    }
    // The last one may go on in the next piece of the file.
    const last = this.#sections.at(-1);
    this.#sections = last === undefined ? [] : [{ ...last, isAgain: false, series: [] }];
    return count;
  }
}
