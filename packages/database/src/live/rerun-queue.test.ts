import { expect, test } from 'vitest';
import { BugBoundary } from '@themisdb/base';
import { withDatabase } from '../testing/index.ts';
import { cheapMsMax, RerunQueue } from './rerun-queue.ts';

test.each([
  ['new', 0],
  ['expensive', cheapMsMax + 1],
])('the %s queries of one caller do not keep those of another waiting', (_, costMs) =>
  withDatabase({}, async ({ env }) => {
    const queue = new RerunQueue(env, new AbortController().signal);
    const boundary = new BugBoundary(env, () => undefined);
    const runMs = 1000;
    const add = (caller: string): Promise<number> =>
      new Promise((resolve) => {
        const run = (): Promise<void> => {
          resolve(env.clock.monotonicMs());
          return env.timers.sleep(runMs);
        };
        queue.add({ caller, costMs, boundary, run });
      });
    const startMs = env.clock.monotonicMs();
    const flood = Array.from({ length: 150 }, () => add('eve'));
    expect((await add('ann')) - startMs).toBeLessThan(runMs);
    await Promise.all(flood);
  }),
);

test('a browser runs only a few of its queries at once', () =>
  withDatabase({}, async ({ env }) => {
    const queue = new RerunQueue(env, new AbortController().signal);
    const boundary = new BugBoundary(env, () => undefined);
    let started = 0;
    const run = (): Promise<void> => {
      started++;
      return env.timers.sleep(1000);
    };
    for (let i = 0; i < 5; i++)
      queue.add({ caller: 'eve', costMs: 0, runningMax: 3, boundary, run });
    await env.timers.sleep(500);
    expect(started).toBe(3);
    await env.timers.sleep(2000);
    expect(started).toBe(5);
  }));
