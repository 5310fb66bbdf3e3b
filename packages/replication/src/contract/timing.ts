/** Raft timing, in milliseconds of the monotonic clock. */
export interface Timing {
  readonly tickMs: number;
  /** A leader sends heartbeats this often. */
  readonly heartbeatMs: number;
  /** A replica campaigns when it has not heard from a leader for this long, or up to twice as long. */
  readonly electionMs: number;
  /**
   * How long after a confirmed ReadIndex round a leader may serve strong reads locally. 0 disables lease
   * reads.
   */
  readonly leaseMs: number;
}

/** Derives the tick, and unless it is given the heartbeat interval, from the election timeout. */
export function timingOf({ electionMs, heartbeatMs, leaseMs }: Omit<Timing, 'tickMs'>): Timing {
  heartbeatMs ||= electionMs / 5;
  return { tickMs: Math.min(heartbeatMs / 2, tickMsMax), heartbeatMs, electionMs, leaseMs };
}

const tickMsMax = 100;

export const defaultTiming: Timing = timingOf({ electionMs: 1000, heartbeatMs: 0, leaseMs: 0 });

/** Returns the heartbeat interval and the election timeout in ticks. */
export function ticksOf({ tickMs, heartbeatMs, electionMs }: Timing): {
  readonly heartbeat: number;
  readonly election: number;
} {
  return { heartbeat: Math.round(heartbeatMs / tickMs), election: Math.round(electionMs / tickMs) };
}
