import type { Steps } from '../contract/meter.ts';
import { rowsMax } from './arena.ts';
import { quantize, type Quantized } from './quantization.ts';
import { listsOf, type VectorList } from './vector-list.ts';

const iterations = 4;
/** The number of vector components that can be compared in about 2 ms. */
const sliceNumbers = 12_000_000;
const scores = new Float64Array(rowsMax);

/** Returns the number of the centroid that is nearest to each vector, by Euclidean distance. */
export function* nearestCentroids(
  centroids: readonly VectorList[],
  vectors: readonly Quantized[],
): Steps<Int32Array> {
  const nearest = new Int32Array(vectors.length);
  const best = new Float64Array(vectors.length).fill(-Infinity);
  let numbers = 0;
  for (const list of centroids) {
    list.load();
    for (let i = 0; i < vectors.length; i++) {
      list.compare(vectors[i]!, true, scores);
      for (let row = 0; row < list.length; row++) {
        if (scores[row]! <= best[i]!) continue;
        best[i] = scores[row]!;
        nearest[i] = list.slots[row]!;
      }
      if ((numbers += list.length * (list.rowBytes + 64)) < sliceNumbers) continue;
      numbers = 0;
      yield;
      list.load();
    }
  }
  return nearest;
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
    const members = centroids.map((): Quantized[] => []);
    const nearest = yield* nearestCentroids(listsOf(centroids, rowBytes), sample);
    nearest.forEach((centroid, i) => members[centroid]!.push(sample[i]!));
    centroids = [];
    let numbers = 0;
    for (const cluster of members) {
      if (cluster.length > 0) centroids.push(meanOf(cluster));
      if ((numbers += 16 * (cluster.length + 4) * rowBytes) < sliceNumbers) continue;
      numbers = 0;
      yield;
    }
  }
  return centroids;
}

function meanOf(vectors: readonly Quantized[]): Quantized {
  const mean = new Float64Array(vectors[0]!.numbers.length);
  for (const { numbers, scale } of vectors) {
    const weight = scale / vectors.length;
    for (let i = 0; i < mean.length; i++) mean[i]! += numbers[i]! * weight;
  }
  return quantize(mean, undefined, false);
}
