import { expect, test } from 'vitest';
import type { Timers } from '../env.ts';
import { TimeSlice } from './time-slice.ts';

test.each([
  { requestsPerMs: 0, tookMs: 1000 },
  { requestsPerMs: 0.002, tookMs: 1016 },
  { requestsPerMs: 1, tookMs: 5000 },
  { requestsPerMs: 100, tookMs: 5000 },
])(
  'a second of background work takes $tookMs ms at $requestsPerMs requests per ms',
  async ({ requestsPerMs, tookMs }) => {
    const foreground = { events: 0, shortRequests: 0 };
    let [nowMs, pauses] = [0, 0];
    const pass = (ms: number): void =>
      void (foreground.events = Math.floor((nowMs += ms) * requestsPerMs));
    const sleep = (ms = 0): Promise<void> => {
      pauses++;
      return Promise.resolve(pass(ms));
    };
    const slice = TimeSlice.background({
      foreground,
      clock: { nowMs: () => nowMs, monotonicMs: () => nowMs },
      timers: { sleep, yield: sleep } as Timers,
    });
    for (let step = 0; step < 1000; step++) {
      pass(1);
      await slice.next();
    }
    expect([nowMs, pauses]).toEqual([tookMs, 500]);
  },
);

test.each([
  { kind: 'urgent', sleptMs: 0 },
  { kind: 'caller', sleptMs: 90 },
] as const)(
  '100 ms of $kind work beside short requests rest for $sleptMs ms',
  async ({ kind, sleptMs }) => {
    const foreground = { events: 0, shortRequests: 0 };
    let [nowMs, restedMs] = [0, 0];
    const sleep = (ms = 0): Promise<void> => {
      foreground.shortRequests++;
      restedMs += ms;
      nowMs += ms;
      return Promise.resolve();
    };
    const clock = { nowMs: () => nowMs, monotonicMs: () => nowMs };
    const env = { foreground, clock, timers: { sleep, yield: sleep } as Timers };
    const slice = kind === 'urgent' ? TimeSlice.urgent(env) : TimeSlice.forCaller(env, {});
    for (let step = 0; step < 100; step++) {
      nowMs++;
      await slice.next();
    }
    expect(restedMs).toBe(sleptMs);
  },
);
