import { objectFrom, type Value } from '@themisdb/base';
import type { AqlFunction } from './contract.ts';
import { define } from './define.ts';

/** `[id, value]`, the highest value first. */
type Ranking = readonly (readonly [string, number])[];

interface Settings {
  readonly method: 'rrf' | 'weighted';
  readonly k: number;
  readonly weights: readonly number[];
}

/**
 * Merges rankings. Reciprocal rank fusion (Cormack, Clarke and Büttcher, 2009) sums weight / (k + rank) over the
 * rankings that contain an entity. `weighted` sums the values after scaling each ranking to 0…1. Ties keep the order of
 * first occurrence.
 */
function fuse({ method, k, weights }: Settings, rankings: readonly Ranking[]): Value {
  const scores = new Map<string, number>();
  for (const [i, ranking] of rankings.entries()) {
    const best = ranking[0]?.[1] ?? 0;
    const range = best - (ranking.at(-1)?.[1] ?? 0);
    for (const [at, [id, value]] of ranking.entries()) {
      const share =
        method === 'rrf' ? 1 / (k + at + 1) : range === 0 ? 1 : 1 - (best - value) / range;
      scores.set(id, (scores.get(id) ?? 0) + weights[i]! * share);
    }
  }
  return [...scores].sort(([, a], [, b]) => b - a).map(([id, score]) => objectFrom({ id, score }));
}

/** The internal function that `FUSE` is rewritten to (see `aql/fusion/expand-fusion.ts`). */
export const fusionFunction: AqlFunction = define(
  'fuse(settings, ranking, more*) → array',
  '',
  ([settings, ...rankings], context) => {
    const lists = rankings as unknown as readonly Ranking[];
    context.charge(lists.reduce((total, ranking) => total + ranking.length, 0) * 200);
    return fuse(settings as unknown as Settings, lists);
  },
);
