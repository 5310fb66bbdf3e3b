import type { Steps } from '@themisdb/base';
import { quantize, type Quantized } from './quantization.ts';
import { ScoreHeap } from './score-heap.ts';
import { listLengthMax, listsOf, type VectorList } from './vector-list.ts';

const iterations = 4;
/** A mean is computed without a pause, and equal vectors all join one cluster. */
const averagedMax = 256;
/** The number of vector components that can be compared in about 2 ms. */
const sliceNumbers = 12_000_000;
/** The mean size of a group of centroids. One of over four times that size is divided. */
const groupSize = 64;
/** Clustering tolerates more misses than the final choice of lists. */
const groupsVisitedInClustering = 4;

interface GroupChoice {
  readonly centres: CentroidFinder;
  /** The number of groups that are visited for each vector. */
  readonly visited: number;
}

/**
 * Finds centroids near vectors, by Euclidean distance. If there are many centroids, they are clustered into groups, and a
 * vector is compared only with the nearest groups. That sometimes misses the nearest centroid, which costs little recall.
 */
export class CentroidFinder {
  /** The slot of a centroid is its number. */
  readonly #groups: readonly VectorList[];
  /** Without it, all groups are visited. */
  readonly #choice: GroupChoice | undefined;

  private constructor(groups: readonly VectorList[], choice?: GroupChoice) {
    this.#groups = groups;
    this.#choice = choice;
  }

  static *of(centroids: readonly Quantized[], visited: number): Steps<CentroidFinder> {
    const rowBytes = centroids[0]?.numbers.length ?? 0;
    if (centroids.length <= visited * groupSize)
      return new CentroidFinder(listsOf(centroids, rowBytes));
    const centres = yield* kMeans(centroids, Math.ceil(centroids.length / groupSize));
    const lengthMax = Math.min(4 * groupSize, listLengthMax(rowBytes));
    const groups: VectorList[] = [];
    const centreOfEach: Quantized[] = [];
    for (const [centre, members] of (yield* clustersOf(centroids, centres)).entries())
      while (members.length > 0) {
        const numbers = members.splice(0, lengthMax);
        const vectors = numbers.map((number) => centroids[number]!);
        groups.push(...listsOf(vectors, rowBytes, numbers));
        centreOfEach.push(centres[centre]!);
      }
    const choice = { centres: new CentroidFinder(listsOf(centreOfEach, rowBytes)), visited };
    return new CentroidFinder(groups, choice);
  }

  /** Returns, for each vector, the numbers of up to `count` centroids. Their scores are negated squared distances. */
  *nearest(vectors: readonly Quantized[], count: number): Steps<ScoreHeap[]> {
    const nearest = vectors.map(() => new ScoreHeap(undefined, count + 1));
    const visitors = yield* this.#visitorsOfGroups(vectors);
    let numbers = 0;
    for (const [number, group] of this.#groups.entries()) {
      group.load();
      for (const i of visitors[number]!) {
        group.keepNearest(vectors[i]!, true, nearest[i]!, count);
        if ((numbers += group.length * (group.rowBytes + 64)) < sliceNumbers) continue;
        numbers = 0;
        yield;
        group.load();
      }
    }
    return nearest;
  }

  *#visitorsOfGroups(vectors: readonly Quantized[]): Steps<number[][]> {
    if (this.#choice === undefined) return this.#groups.map(() => [...vectors.keys()]);
    const { centres, visited } = this.#choice;
    const visitors = this.#groups.map((): number[] => []);
    for (const [i, groups] of (yield* centres.nearest(vectors, visited)).entries())
      while (groups.size > 0) visitors[groups.pop()]!.push(i);
    return visitors;
  }
}

/**
 * Clusters a sample by Lloyd's algorithm, and returns up to `count` centroids. A few iterations are enough, because
 * the recall is measured afterwards.
 */
export function* kMeans(sample: readonly Quantized[], count: number): Steps<Quantized[]> {
  const rowBytes = sample[0]!.numbers.length;
  let centroids = Array.from(
    { length: count },
    (_, i) => sample[Math.floor((i * sample.length) / count)]!,
  );
  for (let round = 0; round < iterations; round++) {
    const clusters = yield* clustersOf(sample, centroids);
    centroids = [];
    let numbers = 0;
    for (const cluster of clusters) {
      const members = cluster.slice(0, averagedMax).map((i) => sample[i]!);
      if (members.length > 0) centroids.push(meanOf(members));
      if ((numbers += 16 * (members.length + 4) * rowBytes) < sliceNumbers) continue;
      numbers = 0;
      yield;
    }
  }
  return centroids;
}

/** Returns, for each centroid, the positions of the vectors that are nearest to it. */
function* clustersOf(
  vectors: readonly Quantized[],
  centroids: readonly Quantized[],
): Steps<number[][]> {
  const finder = yield* CentroidFinder.of(centroids, groupsVisitedInClustering);
  const clusters = centroids.map((): number[] => []);
  const batch = listLengthMax(vectors[0]!.numbers.length);
  for (let first = 0; first < vectors.length; first += batch) {
    const nearest = yield* finder.nearest(vectors.slice(first, first + batch), 1);
    nearest.forEach((heap, i) => clusters[heap.pop()]!.push(first + i));
    yield;
  }
  return clusters;
}

function meanOf(vectors: readonly Quantized[]): Quantized {
  const mean = new Float64Array(vectors[0]!.numbers.length);
  for (const { numbers, scale } of vectors) {
    const weight = scale / vectors.length;
    for (let i = 0; i < mean.length; i++) mean[i]! += numbers[i]! * weight;
  }
  return quantize(mean, undefined, false);
}
