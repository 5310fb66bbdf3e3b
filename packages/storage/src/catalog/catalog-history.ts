import type { CatalogView } from './catalog.ts';

const keptMax = 200;

/**
 * The most recent catalogs by log index, kept on every replica. A distributed transaction needs the
 * catalog as of its read timestamp, regardless of which node leads.
 */
export class CatalogHistory {
  /** Each catalog is in effect from its index until the index of the next. */
  #known: { readonly index: number; readonly catalog: CatalogView }[] = [];

  /** Discards the history, at startup or after a Raft snapshot was installed. */
  restart(index: number, catalog: CatalogView): void {
    this.#known = [{ index, catalog }];
  }

  note(index: number, catalog: CatalogView): void {
    this.#known.push({ index, catalog });
    if (this.#known.length > keptMax) this.#known.shift();
  }

  /** Returns the catalog at a log index, or undefined if it is no longer retained. */
  at(index: number): CatalogView | undefined {
    return this.#known.findLast((each) => each.index <= index)?.catalog;
  }
}
