import { expect, test } from 'vitest';
import { Cancellation } from '@themisdb/base';
import { makeSimEnv } from '@themisdb/testing';
import { LargeRequests } from './large-requests.ts';

const MiB = 2 ** 20;
const holder = (user: string) => ({ user, credential: user });

test('a burst is served in turns, and delays no other user', () => {
  const env = makeSimEnv(1);
  const { timers, clock } = env;
  return env.run(async () => {
    const queue = new LargeRequests(timers, 160 * MiB);
    let [running, peak] = [0, 0];
    const burst = Array.from({ length: 100 }, async () => {
      const leave = await queue.enter(holder('busy'), 2 * MiB, new Cancellation());
      peak = Math.max(peak, ++running);
      await timers.sleep(300);
      running--;
      leave();
    });
    const startMs = clock.monotonicMs();
    (await queue.enter(holder('other'), 2 * MiB, new Cancellation()))();
    expect(clock.monotonicMs()).toBe(startMs);
    await Promise.all(burst);
    expect(peak).toBe(2);
  });
});

test('a wait ends with its signal, and does not depend on requests that are stuck', () => {
  const env = makeSimEnv(1);
  const { timers } = env;
  return env.run(async () => {
    const queue = new LargeRequests(timers, 16 * MiB);
    for (let i = 0; i < 10; i++) await queue.enter(undefined, MiB, new Cancellation());
    await expect(
      queue.enter(
        undefined,
        MiB,
        new Cancellation().after(timers, 10, () => new Error('timeout')),
      ),
    ).rejects.toThrow('timeout');
  });
});
