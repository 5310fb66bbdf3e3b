import type { Steps } from '@themisdb/base';
import { noVertex, type EdgeStore, type Side } from './edge-store.ts';
import { grown } from './slot-table.ts';

const sliceEdges = 32_768;

/** Edges that are added once, and then packed into contiguous lists. An edge takes 16 bytes, and 8 for each weight. */
export class PackedEdges implements EdgeStore {
  readonly weights: Float64Array[];
  #count = 0;
  /** The two vertices of each slot. */
  #ends: Int32Array;
  /** The slots of all lists. Vertex n has the lists 2n (outgoing) and 2n + 1 (incoming). */
  #slots = new Int32Array(0);
  /** Where each list begins in `slots`, followed by the end of the last one. */
  #starts = new Int32Array(0);

  constructor(capacity: number, weightCount: number) {
    this.#ends = new Int32Array(2 * capacity);
    this.weights = Array.from({ length: weightCount }, () => new Float64Array(capacity));
  }

  /** Includes the slots before they are packed. */
  get bytes(): number {
    const weightBytes = this.weights.length * (this.weights[0]?.byteLength ?? 0);
    return 2 * this.#ends.byteLength + this.#starts.byteLength + weightBytes;
  }

  add(slot: number, from: number, to: number, weights: readonly number[]): void {
    if (2 * slot >= this.#ends.length) {
      const capacity = 2 * slot + 1;
      this.#ends = grown(this.#ends, new Int32Array(2 * capacity));
      for (const [i, old] of this.weights.entries())
        this.weights[i] = grown(old, new Float64Array(capacity));
    }
    this.#ends[2 * slot] = from;
    this.#ends[2 * slot + 1] = to;
    for (let i = 0; i < weights.length; i++) this.weights[i]![slot] = weights[i]!;
    this.#count = slot + 1;
  }

  /** Builds the lists with a counting sort, after the last `add`. Yields where the caller may pause. */
  *pack(vertexCount: number): Steps<void> {
    const ends = this.#ends.subarray(0, 2 * this.#count);
    const starts = new Int32Array(2 * vertexCount + 2);
    for (let at = 0; at < ends.length; at++) {
      if (ends[at] !== noVertex) starts[2 * ends[at]! + (at & 1) + 2]!++;
      if (at % sliceEdges === sliceEdges - 1) yield;
    }
    for (let list = 2; list < starts.length; list++) starts[list]! += starts[list - 1]!;
    const slots = new Int32Array(ends.length);
    for (let at = 0; at < ends.length; at++) {
      if (ends[at] !== noVertex) slots[starts[2 * ends[at]! + (at & 1) + 1]!++] = at >> 1;
      if (at % sliceEdges === sliceEdges - 1) yield;
    }
    this.#slots = slots;
    this.#starts = starts.subarray(0, -1);
  }

  degreeOf(vertex: number, side: Side): number {
    const list = 2 * vertex + side;
    return list + 1 < this.#starts.length ? this.#starts[list + 1]! - this.#starts[list]! : 0;
  }

  slotsOf(vertex: number, side: Side, isWanted: (slot: number) => boolean): number[] {
    const slots: number[] = [];
    const degree = this.degreeOf(vertex, side);
    for (let i = 0; i < degree; i++) {
      const slot = this.#slots[this.#starts[2 * vertex + side]! + i]!;
      if (isWanted(slot)) slots.push(slot);
    }
    return slots;
  }

  otherEndOf(slot: number, side: Side): number {
    return this.#ends[2 * slot + 1 - side]!;
  }
}
