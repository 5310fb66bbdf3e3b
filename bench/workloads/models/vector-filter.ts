import type { SharedWorkload } from '../../harness/workload.ts';
import { prepareVectors, searchBoth } from './vectors.ts';
import { vectorSets } from './vector-search.ts';

export const vectorFilter: SharedWorkload = {
  name: 'vector-filter',
  title: 'the ten nearest vectors among those that a filter keeps',
  async *runShared(context) {
    for (const set of vectorSets(context.rows)) {
      await prepareVectors(context, set);
      for (const groups of [10, 1]) yield* await searchBoth(context, set, { groups });
    }
  },
};
