import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { lazyTimers } from './lazy-timers.ts';

let timers: ReturnType<typeof lazyTimers>;
/** Uses up the timers that are not deferred. */
function beginBurst(): void {
  for (let i = 0; i < 4; i++) timers.after(1000, () => undefined).cancel();
}

beforeEach(() => {
  vi.useFakeTimers({ now: 0 });
  timers = lazyTimers({ monotonicMs: () => Date.now() }, (delayMs, run) => {
    const timer = setTimeout(run, delayMs);
    return { cancel: () => clearTimeout(timer) };
  });
});
afterEach(() => void vi.useRealTimers());

test('timers run once, at their time', () => {
  const times: number[] = [];
  beginBurst();
  for (const delayMs of [500, 3, 20]) timers.after(delayMs, () => times.push(Date.now()));
  vi.advanceTimersByTime(7);
  timers.after(30, () => times.push(Date.now()));
  vi.runAllTimers();
  expect(times).toEqual([3, 20, 37, 500]);
});

test('many timers share one system timer, and cancelled ones never run', () => {
  const run = vi.fn();
  for (let i = 0; i < 100; i++) timers.after(1000, run).cancel();
  const late = timers.after(1000, run);
  expect(vi.getTimerCount()).toBe(1);
  vi.advanceTimersByTime(50);
  late.cancel();
  vi.runAllTimers();
  expect(run).not.toHaveBeenCalled();
});

test.each([500, -500])(
  'timers run after those of the system were cleared and its clock moved by %i',
  (ms) => {
    const run = vi.fn();
    beginBurst();
    timers.after(1000, run).cancel();
    vi.clearAllTimers();
    vi.setSystemTime(ms);
    beginBurst();
    timers.after(1000, run);
    vi.runAllTimers();
    expect(run).toHaveBeenCalledOnce();
  },
);

test('a periodic timer wakes the process only when it is due', () => {
  const repeat = (): void => void timers.after(100, repeat);
  repeat();
  for (const dueMs of [100, 200, 300]) {
    vi.advanceTimersToNextTimer();
    expect(Date.now()).toBe(dueMs);
  }
});
