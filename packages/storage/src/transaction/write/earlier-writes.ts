import type { CodeCaller } from '../../contract/stored-code.ts';
import type { KeyText } from '../../format/keys.ts';
import type {
  PendingEntry,
  PendingMap,
  PendingRecord,
  WriteBuffer,
} from '../../commit/write-buffer.ts';

/** The buffered items that a read sees. */
export type VisibleItems<Item extends { readonly text: KeyText }> = Pick<
  PendingMap<Item>,
  'get' | 'slice'
>;

class EarlierItems<Item extends { readonly text: KeyText }> implements VisibleItems<Item> {
  readonly #all: PendingMap<Item>;
  readonly #replaced = new Map<KeyText, Item | undefined>();

  constructor(all: PendingMap<Item>) {
    this.#all = all;
  }

  hideSince(position: number): void {
    for (const { text, previous } of this.#all.undoSince(position))
      if (!this.#replaced.has(text)) this.#replaced.set(text, previous);
  }

  get(text: KeyText): Item | undefined {
    return (this.#replaced.has(text) ? this.#replaced : this.#all).get(text);
  }

  slice(gte: KeyText, lt: KeyText): Item[] {
    return this.#all.slice(gte, lt).flatMap(({ text }) => this.get(text) ?? []);
  }
}

/** The writes of a transaction as a query sees them, which is without those of the functions that it has called. */
export class EarlierWrites {
  readonly records: EarlierItems<PendingRecord>;
  readonly entries: EarlierItems<PendingEntry>;
  readonly counts: ReadonlyMap<number, number>;
  readonly query: NonNullable<CodeCaller['query']>;

  constructor(
    buffer: WriteBuffer,
    counts: ReadonlyMap<number, number>,
    query: EarlierWrites['query'],
  ) {
    this.records = new EarlierItems(buffer.records);
    this.entries = new EarlierItems(buffer.entries);
    this.counts = new Map(counts);
    this.query = query;
  }
}
