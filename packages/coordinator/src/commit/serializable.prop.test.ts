import { expect, test } from 'vitest';
import { verify, type Store } from '@themisdb/storage';
import {
  attempt,
  checkHistory,
  makeWorkplace,
  withStore,
  type Attempt,
} from '@themisdb/storage/testing';
import type { SimEnv } from '@themisdb/testing';
import { hasFixedSamples, longTest, seedsByEffort } from '@themisdb/testing/effort';
import { withShards } from '../testing/with-shards.ts';

// Strategy: clients run transactions at the same time, in simulated time, over few keys; see `serial-history.ts`.

test.each(seedsByEffort(1, 3, 6))('histories are serializable, seed %i', async (seed) => {
  await withStore(seed, async ({ store, env }) => {
    await run(store, env);
    expect((await verify(store)).faults).toEqual([]);
  });
});

test.each(seedsByEffort(1, 3, 6))(
  'so are those over five shards, seed %i',
  longTest,
  async (seed) => {
    await withShards(seed, 5, ({ store, env }) => run(store, env));
  },
);

async function run(store: Store, { prng, timers }: SimEnv): Promise<void> {
  const workplace = await makeWorkplace(store);
  const attempts: Attempt[] = [];
  const client = async (number: number): Promise<void> => {
    const own = prng.fork();
    for (let i = 0; i < 40; i++) {
      const name = `${number}-${i}`;
      await attempt(store, workplace, { name, prng: own, timers, attempts });
    }
  };
  await Promise.all(Array.from({ length: 8 }, (_, number) => client(number)));
  const committed = await checkHistory(store, workplace, attempts);
  if (!hasFixedSamples) return;
  expect(attempts.some(({ told }) => told === 'refused')).toBe(true);
  expect(committed).toBeGreaterThan(50);
}
