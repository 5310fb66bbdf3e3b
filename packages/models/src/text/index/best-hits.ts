import type { SlotHit } from '@themisdb/storage';

/** Orders hits by descending score. Hits with equal scores are in the order of a collection scan. */
export type HitOrder = (a: SlotHit, b: SlotHit) => number;

/** Collects the top k hits in a heap whose root is the worst of them. */
export class BestHits {
  readonly #order: HitOrder;
  readonly #max: number;
  readonly #floor: number;
  readonly #heap: SlotHit[] = [];

  /** @param floor Hits with a lower score are not wanted. */
  constructor(max: number, order: HitOrder, floor: number) {
    this.#floor = floor;
    this.#max = max;
    this.#order = order;
  }

  /** The minimum score that a hit needs to enter the top k. */
  get scoreMin(): number {
    return this.#heap.length < this.#max ? this.#floor : this.#heap[0]!.score;
  }

  add(hit: SlotHit): void {
    const heap = this.#heap;
    if (heap.length < this.#max) {
      heap.push(hit);
      this.#rise(heap.length - 1);
    } else if (this.#order(hit, heap[0]!) < 0) {
      heap[0] = hit;
      this.#sink();
    }
  }

  sorted(): SlotHit[] {
    return this.#heap.sort(this.#order);
  }

  #rise(from: number): void {
    const heap = this.#heap;
    for (let at = from; at > 0;) {
      const parent = (at - 1) >> 1;
      if (this.#order(heap[at]!, heap[parent]!) <= 0) return;
      [heap[at], heap[parent]] = [heap[parent]!, heap[at]!];
      at = parent;
    }
  }

  #sink(): void {
    const heap = this.#heap;
    for (let at = 0; ;) {
      let worst = at;
      for (const child of [2 * at + 1, 2 * at + 2]) {
        if (child < heap.length && this.#order(heap[child]!, heap[worst]!) > 0) worst = child;
      }
      if (worst === at) return;
      [heap[at], heap[worst]] = [heap[worst]!, heap[at]!];
      at = worst;
    }
  }
}
