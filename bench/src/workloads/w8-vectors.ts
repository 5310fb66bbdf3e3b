import type { Result, Workload } from '../workload.ts';
import { makeVectors, prepareVectors, searchBoth, type VectorSet } from './vectors.ts';

/** Generated once and shared by W8 and W9. */
let sets: readonly VectorSet[] | undefined;

export function vectorSets(rows: number): readonly VectorSet[] {
  return (sets ??= [
    makeVectors(Math.ceil(rows / 10), 128),
    makeVectors(Math.ceil(rows / 50), 768),
  ]);
}

export const w8: Workload = {
  name: 'W8',
  title: 'the ten nearest vectors, one search at a time, client time',
  async run(context) {
    const results: Result[] = [];
    for (const set of vectorSets(context.rows)) {
      await prepareVectors(context, set);
      results.push(...(await searchBoth(context, set, { workload: 'W8', groups: 100 })));
    }
    return results;
  },
};
