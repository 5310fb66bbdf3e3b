import { noVertex, type EdgeStore, type Side } from './edge-store.ts';
import { grown } from './slot-table.ts';

const mapEntryBytes = 40;

/** Edges that can be added at any time, in linked lists. Only the vertices that have edges here take memory. */
export class EdgeChains implements EdgeStore {
  readonly weights: Float64Array[];
  /** Two cells for each slot and side: the vertex at the other end, and the previous slot of the list. */
  #edges = new Int32Array(0);
  /** Two cells for each vertex and side: the length of the list, and its last slot. */
  #lists = new Int32Array(0);
  /** The position of each vertex in `lists`. */
  readonly #positions = new Map<number, number>();

  constructor(weightCount: number) {
    this.weights = Array.from({ length: weightCount }, () => new Float64Array(0));
  }

  get bytes(): number {
    const weightBytes = this.weights.length * (this.weights[0]?.byteLength ?? 0);
    const listBytes = this.#lists.byteLength + mapEntryBytes * this.#positions.size;
    return this.#edges.byteLength + listBytes + weightBytes;
  }

  add(slot: number, from: number, to: number, weights: readonly number[]): void {
    if (4 * slot >= this.#edges.length) {
      const capacity = 2 * slot + 1;
      this.#edges = grown(this.#edges, new Int32Array(4 * capacity));
      for (const [i, old] of this.weights.entries())
        this.weights[i] = grown(old, new Float64Array(capacity));
    }
    if (from !== noVertex) this.#append(from, 0, slot, to);
    if (to !== noVertex) this.#append(to, 1, slot, from);
    for (let i = 0; i < weights.length; i++) this.weights[i]![slot] = weights[i]!;
  }

  degreeOf(vertex: number, side: Side): number {
    const list = this.#listOf(vertex, side);
    return list < this.#lists.length ? this.#lists[list]! : 0;
  }

  slotsOf(vertex: number, side: Side, isWanted: (slot: number) => boolean): number[] {
    const slots: number[] = [];
    let left = this.degreeOf(vertex, side);
    if (left === 0) return slots;
    for (let slot = this.#lists[this.#listOf(vertex, side) + 1]!; left > 0; left--) {
      if (isWanted(slot)) slots.push(slot);
      slot = this.#edges[4 * slot + 2 * side + 1]!;
    }
    return slots.reverse();
  }

  otherEndOf(slot: number, side: Side): number {
    return this.#edges[4 * slot + 2 * side]!;
  }

  /** For a vertex without a position, this is the next free list, which is empty. */
  #listOf(vertex: number, side: Side): number {
    return 4 * (this.#positions.get(vertex) ?? this.#positions.size) + 2 * side;
  }

  #append(vertex: number, side: Side, slot: number, other: number): void {
    const list = this.#listOf(vertex, side);
    this.#positions.set(vertex, list >> 2);
    if (list >= this.#lists.length)
      this.#lists = grown(this.#lists, new Int32Array(8 * this.#positions.size));
    this.#edges[4 * slot + 2 * side] = other;
    this.#edges[4 * slot + 2 * side + 1] = this.#lists[list + 1]!;
    this.#lists[list]!++;
    this.#lists[list + 1] = slot;
  }
}
