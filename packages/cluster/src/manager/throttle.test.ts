import { expect, test } from 'vitest';
import { Throttle } from './throttle.ts';

test('the time of a step counts towards the rate limit', () => {
  const pace = new Throttle(1_000_000, 50);
  expect(pace.pauseMs(100_000, 30)).toBe(70);
  expect(pace.pauseMs(100_000, 300)).toBe(0);
});

test('the throttle slows down under client latency, never stops, and recovers', () => {
  const pace = new Throttle(100_000_000, 50);
  const full = pace.stepBytes;
  for (let n = 0; n < 20; n++) pace.observe(80);
  expect([pace.isHeldBack, pace.stepBytes, pace.pauseMs(1000, 10)]).toEqual([true, full / 2, 10]);
  for (let n = 0; n < 6; n++) pace.observe(20);
  expect([pace.isHeldBack, pace.stepBytes, pace.pauseMs(1000, 10)]).toEqual([false, full, 0]);
});
