import { assert } from '@themisdb/base';
import type { IdSource } from '../contract/id-source.ts';
import { openValue, sealValue } from '../format/sealed-value.ts';

/** The next ids of collections and indexes. */
export interface NextIds {
  readonly collection: number;
  readonly index: number;
}

const idEnd: number = 2 ** 32;

/** The store's own id counters, which are saved in the meta space with every schema change. */
export class StoredIds implements IdSource {
  #next: NextIds;

  constructor(next: NextIds) {
    this.#next = next;
  }

  /** Adopts the counters that another replica wrote. */
  set(next: NextIds): void {
    this.#next = next;
  }

  take(of: keyof NextIds, count: number): Promise<number> {
    const first = this.#next[of];
    this.noteTaken(of, first + count);
    return Promise.resolve(first);
  }

  /** Marks all ids below `end` as used. */
  noteTaken(of: keyof NextIds, end: number): void {
    assert(end <= idEnd, `ids of ${of} are 32-bit numbers and have run out`);
    if (end > this.#next[of]) this.#next = { ...this.#next, [of]: end };
  }

  encode(): Uint8Array {
    return encodeNextIds(this.#next);
  }
}

function encodeNextIds({ collection, index }: NextIds): Uint8Array {
  return sealValue([collection, index]);
}

export function decodeNextIds(bytes: Uint8Array): NextIds {
  const [collection, index] = openValue(bytes, 'the next ids') as number[];
  assert(collection! >= 1 && index! >= 1, 'ids start at 1');
  return { collection: collection!, index: index! };
}
