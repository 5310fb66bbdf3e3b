import { expect, test } from 'vitest';
import { runSeed } from './run/run-seed.ts';
import { drawSettings } from './config/settings.ts';
import { reportOf, Tally } from './run/tally.ts';

const models = { texts: 1, vectors: 1, edges: 1, places: 1, series: 2, clients: 5, seconds: 15 };
const others = { registers: 0, lists: 0, bank: 0, keyed: 0, packs: 0 };

test.each([1, 3])(
  'indexes of every kind and time series hold under faults, on %i shards',
  async (shards) => {
    const tally = new Tally();
    for (let seed = 1; seed <= 5; seed++)
      tally.add(
        reportOf(
          await runSeed(
            drawSettings(seed, { ...models, ...others, shards, moveRange: 30, servers: 0 }),
          ),
        ),
      );
    expect(tally.failed.map(({ seed, text }) => `seed ${seed}: ${text}`)).toEqual([]);
    const marks = [
      'texts searched',
      'vectors searched',
      'edges searched',
      'places searched',
      'series read',
    ];
    expect(marks.filter((mark) => !tally.marks.has(mark))).toEqual([]);
  },
);
