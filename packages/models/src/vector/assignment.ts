// Chooses the lists of each vector of a new segment.
//
// Its home is the list of its nearest centroid c. A search misses it there if the query points along the residual
// r = x − c, because the centroid then scores much lower than the vector. So the vector is also a guest in a second list,
// whose residual r′ is both short and nearly at a right angle to r. This is SOAR (Sun and others, 2023). A search for
// the same recall then reads about a third as many sketches, although there are twice as many.
//
// A guest has only a sketch, so vectors without sketches have only a home.
import type { Steps } from '@themisdb/base';
import { CentroidFinder } from './k-means.ts';
import { ListDirectory, noPlace, rowBits } from './list-directory.ts';
import type { Quantized } from './quantization.ts';
import type { ScoreHeap } from './score-heap.ts';
import { hasSketches, sketchesMax } from './sketches.ts';
import { listLengthMax, listsOf, VectorList } from './vector-list.ts';

/** See `CentroidFinder`. */
const groupsVisited = 12;
/** The second list is that of one of this many nearest centroids. */
const hostsConsidered = 12;
/** The weight of the part of r′ that is parallel to r. */
const parallelWeight = 2;
const byVector = new Float64Array(hostsConsidered);
const byHome = new Float64Array(hostsConsidered);

export class Assignment {
  /** By slot, the place of each vector at home, or `noPlace`. */
  readonly homes: Int32Array;
  /** The same for its place as a guest. Until `finish`, the row counts only guests. */
  readonly guests: Int32Array;
  readonly #centroids: readonly Quantized[];
  readonly #rowBytes: number;
  readonly #rowsMax: number;
  #finder: CentroidFinder | undefined;
  /** By centroid, the list that is being filled. A list that is full is continued by another with the same centroid. */
  readonly #openLists: Int32Array;
  readonly #lists: { readonly centroid: Quantized; homes: number; guests: number }[] = [];
  /** Scratch space for the centroids that `#hostOf` considers. */
  readonly #hosts: VectorList;

  constructor(centroids: readonly Quantized[], rowBytes: number, slots: number) {
    this.homes = new Int32Array(slots).fill(noPlace);
    this.guests = new Int32Array(hasSketches(rowBytes) ? slots : 0).fill(noPlace);
    this.#centroids = centroids;
    this.#rowBytes = rowBytes;
    this.#rowsMax = hasSketches(rowBytes) ? sketchesMax(rowBytes) : listLengthMax(rowBytes);
    this.#openLists = new Int32Array(centroids.length).fill(-1);
    this.#hosts = VectorList.withLength(hostsConsidered, rowBytes);
  }

  *add(batch: VectorList): Steps<void> {
    this.#finder ??= yield* CentroidFinder.of(this.#centroids, groupsVisited);
    const vectors = Array.from(batch.slots, (_, row) => batch.at(row));
    const count = hasSketches(this.#rowBytes) ? hostsConsidered : 1;
    for (const [row, near] of (yield* this.#finder.nearest(vectors, count)).entries()) {
      const slot = batch.slots[row]!;
      const others = this.#takeAllButNearest(near);
      const home = near.pop();
      this.homes[slot] = this.#append(home, 'homes');
      if (others > 0)
        this.guests[slot] = this.#append(this.#hostOf(vectors[row]!, home, others), 'guests');
    }
  }

  finish(origin: readonly number[] | undefined): ListDirectory {
    const lists = this.#lists;
    const { guests } = this;
    for (let slot = 0; slot < guests.length; slot++)
      if (guests[slot] !== noPlace) guests[slot]! += lists[guests[slot]! >> rowBits]!.homes;
    const centroids = lists.map(({ centroid }) => centroid);
    return new ListDirectory(origin, listsOf(centroids, this.#rowBytes), {
      homes: lists.map((list) => list.homes),
      lengths: lists.map((list) => list.homes + list.guests),
    });
  }

  /** Moves centroids to `#hosts`, and returns their number. */
  #takeAllButNearest(near: ScoreHeap): number {
    let count = 0;
    while (near.size > 1) {
      const centroid = near.pop();
      this.#hosts.set(count++, this.#centroids[centroid]!, centroid);
    }
    return count;
  }

  /** Returns the one of the first `count` centroids in `#hosts` that minimizes |r′|² + weight × (r·r′)² / |r|². */
  #hostOf(vector: Quantized, home: number, count: number): number {
    const hosts = this.#hosts;
    const centroid = this.#centroids[home]!;
    hosts.set(count, centroid, home);
    hosts.load(count + 1);
    hosts.compare(vector, true, byVector, count + 1);
    hosts.compare(centroid, true, byHome, count);
    const homeSquare = -byVector[count]!;
    let best = 0;
    let least = Infinity;
    for (let i = 0; i < count; i++) {
      const hostSquare = -byVector[i]!;
      // By the law of cosines, since r − r′ is the difference of the two centroids.
      const product = (homeSquare + hostSquare + byHome[i]!) / 2;
      const parallelSquare = homeSquare > 0 ? (product / homeSquare) * product : 0;
      const loss = hostSquare + parallelWeight * parallelSquare;
      if (loss >= least) continue;
      least = loss;
      best = i;
    }
    return hosts.slots[best]!;
  }

  /** Returns the new place. */
  #append(centroid: number, as: 'homes' | 'guests'): number {
    const open = this.#lists[this.#openLists[centroid]!];
    if (open === undefined || open.homes + open.guests === this.#rowsMax) {
      this.#openLists[centroid] = this.#lists.length;
      this.#lists.push({ centroid: this.#centroids[centroid]!, homes: 0, guests: 0 });
    }
    const number = this.#openLists[centroid]!;
    return (number << rowBits) | this.#lists[number]![as]++;
  }
}
