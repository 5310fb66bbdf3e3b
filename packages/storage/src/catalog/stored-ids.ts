import { assert } from '@themisdb/base';
import { type CollectionInfo, oidsOf, oidRanges } from '@themisdb/catalog';
import type { IdSource, IdCounter } from '../contract/id-source.ts';
import { openValue, sealValue } from '../format/sealed-value.ts';

export type NextIds = Readonly<Record<IdCounter, number>>;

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
    this.#noteTaken(of, first + count);
    return Promise.resolve(first);
  }

  /** Marks the ids and oids of a definition as used. Another leader, or another cluster, may have handed them out. */
  noteDefinition(info: CollectionInfo): void {
    this.#noteTaken('collection', info.id + 1);
    for (const { id } of info.indexes) this.#noteTaken('index', id + 1);
    const last = Math.max(...oidsOf(info));
    const range = last < oidRanges.temporary.first ? 'permanent' : 'temporary';
    this.#noteTaken(range, last - oidRanges[range].first + 2);
  }

  /** Marks all ids below `end` as used. */
  #noteTaken(of: keyof NextIds, end: number): void {
    assert(end <= idEnd || of === 'temporary', `ids of ${of} are 32-bit numbers and have run out`);
    if (end > this.#next[of]) this.#next = { ...this.#next, [of]: end };
  }

  encode(): Uint8Array {
    return encodeNextIds(this.#next);
  }
}

function encodeNextIds({ collection, index, permanent, temporary }: NextIds): Uint8Array {
  return sealValue([collection, index, permanent, temporary]);
}

export function decodeNextIds(bytes: Uint8Array): NextIds {
  const [collection, index, permanent, temporary] = openValue(bytes, 'the next ids') as number[];
  assert(collection! >= 1 && index! >= 1, 'ids start at 1');
  return { collection: collection!, index: index!, permanent: permanent!, temporary: temporary! };
}
