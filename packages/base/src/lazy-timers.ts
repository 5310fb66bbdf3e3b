import type { Clock, TimerHandle, Timers } from './env.ts';

const sweepMs = 10;

class LazyTimer implements TimerHandle {
  readonly atMs: number;
  /** Undefined after the timer was cancelled. */
  run: (() => void) | undefined;
  real: TimerHandle | undefined;

  constructor(atMs: number, run: () => void) {
    this.atMs = atMs;
    this.run = run;
  }

  cancel(): void {
    this.run = undefined;
    this.real?.cancel();
  }
}

/**
 * Timers optimized for timeouts, nearly all of which are cancelled shortly after they are set. New
 * timers wait in a list that is swept after 10 ms, and only the survivors get a system timer.
 */
export function lazyTimers(
  clock: Pick<Clock, 'monotonicMs'>,
  after: Timers['after'],
): Pick<Timers, 'after'> {
  const fresh: LazyTimer[] = [];
  let sweepAtMs = 0;
  const sweep = (): void => {
    const nowMs = clock.monotonicMs();
    for (const timer of fresh.splice(0))
      if (timer.run !== undefined) timer.real = after(Math.max(0, timer.atMs - nowMs), timer.run);
  };
  return {
    after(delayMs, run) {
      if (delayMs < 2 * sweepMs) return after(delayMs, run);
      const nowMs = clock.monotonicMs();
      const timer = new LazyTimer(nowMs + delayMs, run);
      // Schedule a new sweep if the pending one is due far from the current time. That happens when an
      // application's tests use fake timers, and the pending sweep may then never run.
      if (fresh.push(timer) === 1 || Math.abs(nowMs - sweepAtMs) > 2 * sweepMs) {
        sweepAtMs = nowMs + sweepMs;
        after(sweepMs, sweep);
      }
      return timer;
    },
  };
}
