import type { Clock, TimerHandle, Timers } from './env.ts';

/** This many timers in each `sweepMs` are system timers from the start. */
const eagerMax = 4;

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
 * Timers optimized for timeouts, nearly all of which are cancelled shortly after they are set. A new
 * timer is only added to a list. A sweep `sweepMs` later creates system timers for those that have not been
 * cancelled by then. Timers that are set at a low rate skip the list, because the sweep would wake an idle
 * process twice as often.
 */
export function lazyTimers(
  clock: Pick<Clock, 'monotonicMs'>,
  after: Timers['after'],
  sweepMs = 10,
): Pick<Timers, 'after'> {
  const fresh: LazyTimer[] = [];
  let sweepAtMs = 0;
  let eager = { sinceMs: -Infinity, count: 0 };
  const sweep = (): void => {
    const nowMs = clock.monotonicMs();
    for (const timer of fresh.splice(0))
      if (timer.run !== undefined) timer.real = after(Math.max(0, timer.atMs - nowMs), timer.run);
  };
  return {
    after(delayMs, run) {
      if (delayMs < 2 * sweepMs) return after(delayMs, run);
      const nowMs = clock.monotonicMs();
      if (Math.abs(nowMs - eager.sinceMs) >= sweepMs) eager = { sinceMs: nowMs, count: 0 };
      if (eager.count++ < eagerMax) return after(delayMs, run);
      const timer = new LazyTimer(nowMs + delayMs, run);
      // Schedule a sweep for the first timer in the list. Also schedule one if the pending sweep is far
      // overdue or far in the future. That happens when an application's tests switch to fake timers,
      // under which the pending sweep may never run.
      if (fresh.push(timer) === 1 || Math.abs(nowMs - sweepAtMs) > 2 * sweepMs) {
        sweepAtMs = nowMs + sweepMs;
        after(sweepMs, sweep);
      }
      return timer;
    },
  };
}
