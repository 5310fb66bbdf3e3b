import type { Env } from '@themisdb/base';
import { lockPollMs } from './acquire-locks.ts';
import type { WaitReport } from './shard.ts';

/** A waiter reports after every poll, so a report is dropped once several have failed to follow it. */
const reportMsMax = 6 * lockPollMs;

interface Waiter extends WaitReport {
  readonly reportedMs: number;
  /** The time at which this waiter was first found in a cycle. */
  suspectedMs: number | undefined;
}

/**
 * The wait-for graph of the whole cluster, in the memory of the leader of shard 1. A new leader learns it from the
 * next reports.
 *
 * The victim of a cycle is its member with the highest rank. Reports arrive at different times, so a cycle may
 * never have existed. It therefore counts only if all its waits are reported again after it was first seen.
 */
export class DeadlockDetector {
  readonly #clock: Env['clock'];
  /** By session, in the order of the reports. */
  readonly #waiters = new Map<string, Waiter>();

  constructor(clock: Env['clock']) {
    this.#clock = clock;
  }

  /** Implements `Shard.reportWait`. */
  report(report: WaitReport): boolean {
    const reportedMs = this.#clock.monotonicMs();
    const { suspectedMs } = this.#waiters.get(report.session) ?? {};
    this.#waiters.delete(report.session);
    for (const [session, other] of this.#waiters) {
      if (other.reportedMs > reportedMs - reportMsMax) break;
      this.#waiters.delete(session);
    }
    if (report.blockers.length === 0) return false;
    if (suspectedMs !== undefined && this.#closesCycle(report, suspectedMs)) return true;
    const isSuspect = this.#closesCycle(report, -Infinity);
    this.#waiters.set(report.session, {
      ...report,
      reportedMs,
      suspectedMs: isSuspect ? (suspectedMs ?? reportedMs) : undefined,
    });
    return false;
  }

  /** Whether the waiter is reachable from itself through waiters of lower rank that reported after `sinceMs`. */
  #closesCycle({ session, rank, blockers }: WaitReport, sinceMs: number): boolean {
    const reached = new Set(blockers);
    for (const other of reached) {
      if (other === session) return true;
      const waiter = this.#waiters.get(other);
      if (waiter === undefined || waiter.rank > rank || waiter.reportedMs <= sinceMs) continue;
      for (const blocker of waiter.blockers) reached.add(blocker);
    }
    return false;
  }
}
