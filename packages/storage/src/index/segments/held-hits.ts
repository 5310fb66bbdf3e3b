import { MinHeap, type Reads } from '@themisdb/base';
import type { SearchHit, SearchSteps } from '../../contract/search-index.ts';
import type { StoredRecord } from '../../contract/transaction.ts';
import type { HitOrder, Ranked } from './hit-order.ts';

export type RankedHit = SearchHit & Pick<Ranked, 'owner'>;

interface Held extends Ranked, Pick<SearchHit, 'isSettled'> {
  readonly weight: number;
  /** Undefined if it has to be read again. */
  readonly record: StoredRecord | undefined;
}

interface RecordSource {
  read(owners: readonly Uint8Array[]): Reads<StoredRecord[]>;
  /** How many records may be read together. */
  countMax(): number;
}

/** Beyond this size, the records of further hits are dropped. */
const recordBytesMax = 16 * 2 ** 20;
const batchHitsMax = 256;

/** Hits with exact scores, held back until no better hit can follow. If many entities are equal, that can be all of them. */
export class HeldHits {
  readonly #bestFirst: HitOrder;
  readonly #records: RecordSource;
  readonly #heap: MinHeap<Held>;
  #recordBytes = 0;

  constructor(bestFirst: HitOrder, records: RecordSource) {
    this.#bestFirst = bestFirst;
    this.#records = records;
    this.#heap = new MinHeap((a, b) => bestFirst(a, b) < 0);
  }

  get isEmpty(): boolean {
    return this.#heap.size === 0;
  }

  /** A hit without an owner is a write of the transaction, whose record cannot be read again. */
  add({ score, owner, record, isSettled }: RankedHit): void {
    const { uuid } = record;
    const isKept = owner === undefined || this.#recordBytes < recordBytesMax;
    if (isKept) this.#recordBytes += record.byteLength;
    const kept = isKept ? record : undefined;
    this.#heap.push({ uuid, score, owner, isSettled, weight: -score, record: kept });
  }

  /** Whether a hit is at least as good as a bound. Without one, any is. */
  hasReady(bound?: Ranked): boolean {
    const best = this.#heap.top;
    return best !== undefined && (bound === undefined || this.#bestFirst(best, bound) <= 0);
  }

  /** Removes and yields the hits that are ready, best first. */
  *release(bound?: Ranked): SearchSteps {
    while (this.hasReady(bound)) {
      const ready = this.#take(bound);
      const dropped = ready.filter(({ record }) => record === undefined);
      const again =
        dropped.length === 0 ? [] : yield* this.#records.read(dropped.map(({ owner }) => owner!));
      let next = 0;
      yield ready.map(({ score, owner, record, isSettled }) => ({
        score,
        owner,
        isSettled,
        record: record ?? again[next++]!,
      }));
    }
  }

  #take(bound: Ranked | undefined): Held[] {
    const ready: Held[] = [];
    const countMax = Math.min(batchHitsMax, this.#records.countMax());
    while (ready.length < countMax && this.hasReady(bound)) {
      const best = this.#heap.pop()!;
      this.#recordBytes -= best.record?.byteLength ?? 0;
      ready.push(best);
    }
    return ready;
  }
}
