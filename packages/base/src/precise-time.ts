import type { Clock } from './env.ts';

/** The time does not follow a wall clock that is set back by less than this, but waits for it. */
const setBackMsMax = 1_000;

interface Reading {
  /** The wall time at which the monotonic clock was 0. */
  originMs: number;
  wallMs: number;
  micros: number;
}

const lastReadings = new WeakMap<Clock, Reading>();

/**
 * Returns the time of `clock.nowMs()` with microseconds in its fraction. The monotonic clock supplies them.
 * Each result is later than the one before, unless the wall clock has been set back by a second or more.
 */
export function preciseNowMs(clock: Clock): number {
  const wallMs = clock.nowMs();
  const monotonicMs = clock.monotonicMs();
  let last = lastReadings.get(clock);
  if (last === undefined || wallMs <= last.wallMs - setBackMsMax) {
    last = { originMs: wallMs - monotonicMs, wallMs, micros: -Infinity };
    lastReadings.set(clock, last);
  }
  // Whenever the estimate leaves the millisecond of the wall clock, it is moved back into it.
  const estimateMs = last.originMs + monotonicMs;
  const nowMs = Math.min(Math.max(estimateMs, wallMs), wallMs + 0.999);
  if (nowMs !== estimateMs) last.originMs = nowMs - monotonicMs;
  last.wallMs = wallMs;
  last.micros = Math.max(Math.round(nowMs * 1_000), last.micros + 1);
  return last.micros / 1_000;
}
