import { expect, test } from 'vitest';
import { preciseNowMs } from './precise-time.ts';

const epochMs = Date.UTC(2030, 0, 1);

/** Returns a function that sets both clocks, and reads the microseconds since `epochMs`. */
function reader(): (wallMs: number, monotonicMs: number) => number {
  const time = { wallMs: 0, monotonicMs: 0 };
  const clock = { nowMs: () => epochMs + time.wallMs, monotonicMs: () => time.monotonicMs };
  return (wallMs, monotonicMs) => {
    Object.assign(time, { wallMs, monotonicMs });
    return Math.round((preciseNowMs(clock) - epochMs) * 1_000);
  };
}

test('the monotonic clock divides the milliseconds of the wall clock', () => {
  const read = reader();
  expect([read(0, 7), read(0, 7.25), read(1, 7.5), read(1, 7.75), read(1, 9)]).toEqual([
    0, 250, 1_000, 1_250, 1_999,
  ]);
});

test('the time advances although the clocks stand still, or the wall clock slips back', () => {
  const read = reader();
  expect([read(5, 0), read(5, 0), read(3, 1), read(6, 4)]).toEqual([5_000, 5_001, 5_002, 6_999]);
});

test('the time follows a wall clock that is set to another one', () => {
  const read = reader();
  expect([read(0, 0), read(60_000, 1), read(2, 2)]).toEqual([0, 60_000_000, 2_000]);
});
