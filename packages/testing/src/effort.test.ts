import { afterEach, expect, test, vi } from 'vitest';
import type * as Effort from './effort.ts';

afterEach(() => void vi.unstubAllEnvs());

/** Loads a copy of the module, which reads the environment once. */
function load(offset: string): Promise<typeof Effort> {
  vi.stubEnv('TEST_EFFORT', 'standard').stubEnv('TEST_OFFSET', offset);
  return import(/* @vite-ignore */ `./effort.ts?offset=${offset}`);
}

test.each([
  { offset: '0', seeds: [1, 2, 3], sample: ['a', 'c'] },
  { offset: '7', seeds: [8, 9, 10], sample: ['d', 'b'] },
])('the offset $offset chooses seeds and samples', async ({ offset, seeds, sample }) => {
  const { hasFixedSamples, sampleByEffort, seedsByEffort } = await load(offset);
  const cases = ['a', 'b', 'c', 'd'];
  expect(seedsByEffort(1, 3)).toEqual(seeds);
  expect(sampleByEffort(cases, 1, 2)).toEqual(sample);
  expect(sampleByEffort(cases, 1)).toEqual(cases);
  expect(hasFixedSamples).toBe(offset === '0');
});

test('an offset that is not a number is refused', async () => {
  await expect(load('x')).rejects.toThrow('TEST_OFFSET must be a whole number');
});
