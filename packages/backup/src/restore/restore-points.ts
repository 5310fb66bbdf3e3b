import { objectFrom } from '@themisdb/base';
import {
  oldestKept,
  runTransaction,
  type CollectionInfo,
  type SeriesWrite,
  type Store,
} from '@themisdb/storage';
import type { BackedUpCollection, BackedUpPoints } from '../format/format.ts';

/** Finds a collection, or creates it. */
type Declare = (declared: BackedUpCollection) => Promise<CollectionInfo>;

interface Section {
  readonly declared: BackedUpCollection;
  /** Whether to truncate the collection before writing the points. */
  readonly replacesAll: boolean;
  readonly series: SeriesWrite[];
}

/** Collects the time series points of a backup as they are read, and writes them to their collections. */
export class RestorePoints {
  readonly #store: Store;
  readonly #declare: Declare;
  #sections: Section[] = [];
  #isSkipping = false;

  constructor(store: Store, declare: Declare) {
    this.#declare = declare;
    this.#store = store;
  }

  /**
   * Begins a section with the time series points of one collection. A section is skipped if it is newer than the
   * restore target, or if a later one replaces it.
   */
  begin(
    declared: BackedUpCollection,
    { replacesAll, isSkipped }: { readonly replacesAll: boolean; readonly isSkipped: boolean },
  ): void {
    this.#isSkipping = isSkipped;
    if (!isSkipped) this.#sections.push({ declared, replacesAll, series: [] });
  }

  add({ tags, times, values }: BackedUpPoints): void {
    if (!this.#isSkipping)
      this.#sections
        .at(-1)!
        .series.push({ tags: objectFrom(tags), times, values, isVerbatim: true });
  }

  /** Writes the points collected so far, and returns their number. */
  async write(): Promise<number> {
    let count = 0;
    for (const { declared, replacesAll, series } of this.#sections) {
      if (!replacesAll && series.length === 0) continue;
      const collection = await this.#declare(declared);
      if (replacesAll) await this.#store.truncateCollection(collection);
      if (series.length === 0) continue;
      await runTransaction(this.#store, {}, (transaction) =>
        transaction.putPoints(collection, series),
      );
      count += series.reduce((sum, { times }) => sum + times.length, 0);
    }
    // The last section may continue in the next chunk of the file.
    const last = this.#sections.at(-1);
    this.#sections = last === undefined ? [] : [{ ...last, replacesAll: false, series: [] }];
    return count;
  }
}

/**
 * Counts the points that `retention` would have expired at `nowMs`. The collection itself has no
 * retention period yet at this stage of the restore.
 */
export async function countExpired(
  store: Store,
  collection: CollectionInfo,
  { retention, nowMs }: { readonly retention: string; readonly nowMs: number },
): Promise<number> {
  const to = oldestKept({ ...collection, retention }, nowMs) - 1;
  const { result } = await runTransaction(store, { readOnly: true }, async (transaction) => {
    let count = 0;
    for await (const batch of transaction.scan(collection))
      for (const { uuid } of batch)
        for await (const { times } of transaction.readPoints(collection, uuid, { to }))
          count += times.length;
    return count;
  });
  return result;
}
