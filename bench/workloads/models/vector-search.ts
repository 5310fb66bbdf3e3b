import type { SharedWorkload } from '../../harness/workload.ts';
import { makeVectors, prepareVectors, searchBoth, type VectorSet } from './vectors.ts';

/** Generated once and shared by both vector workloads. */
let sets: readonly VectorSet[] | undefined;

export function vectorSets(rows: number): readonly VectorSet[] {
  return (sets ??= [
    makeVectors(Math.ceil(rows / 10), 128),
    makeVectors(Math.ceil(rows / 50), 768),
  ]);
}

export const vectorSearch: SharedWorkload = {
  name: 'vector-search',
  title: 'the ten nearest vectors, one search at a time, client time',
  async *runShared(context) {
    for (const set of vectorSets(context.rows)) {
      await prepareVectors(context, set);
      yield* await searchBoth(context, set, { groups: 100 });
    }
  },
};
