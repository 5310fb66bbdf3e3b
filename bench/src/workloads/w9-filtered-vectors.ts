import type { Result, Workload } from '../workload.ts';
import { prepareVectors, searchBoth } from './vectors.ts';
import { vectorSets } from './w8-vectors.ts';

export const w9: Workload = {
  name: 'W9',
  title: 'the ten nearest vectors among those that a filter keeps',
  async run(context) {
    const results: Result[] = [];
    for (const set of vectorSets(context.rows)) {
      await prepareVectors(context, set);
      for (const groups of [10, 1])
        results.push(...(await searchBoth(context, set, { workload: 'W9', groups })));
    }
    return results;
  },
};
