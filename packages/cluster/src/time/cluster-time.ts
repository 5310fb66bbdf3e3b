/** A reading of a peer's wall clock, taken at some moment of a round trip. */
export interface Sample {
  readonly wallMs: number;
  /** The local monotonic clock at the start and the end of the round trip. */
  readonly sentMs: number;
  readonly receivedMs: number;
}

/** A clock is described by its origin: the time that it shows when the local monotonic clock is 0. */
export interface Estimate {
  readonly originMs: number;
  /** Whether no majority agrees on the time, as with two clocks that are far apart. */
  readonly isTied: boolean;
}

/** Clocks that differ by more than this disagree; NTP does not explain such a difference. */
export const disagreementMs = 60_000;

/**
 * Computes cluster time: the lower median of the peers' wall clocks and this node's own.
 *
 * With an even number of clocks whose middle two disagree, either half may be wrong. A time that was set
 * before is then kept, as far as it lies between them, so that a peer that is behind does not pull this node
 * along while the third is down. Otherwise the lower wins, because a time that is behind deletes nothing.
 *
 * Invariant: while fewer than half of the clocks are wrong, the result lies between two correct clocks. If
 * exactly half are wrong, it is not ahead of all correct clocks unless `currentOriginMs` was.
 */
export function estimateTime(
  ownOriginMs: number,
  samples: readonly Sample[],
  currentOriginMs: number | undefined,
): Estimate {
  // A peer's origin is known only to within the round trip. Of its possible values the one nearest to the
  // local clock is taken, so that correct clocks are not disturbed by network delay.
  const origins = samples.map(({ wallMs, sentMs, receivedMs }) =>
    clamp(ownOriginMs, wallMs - receivedMs - 1, wallMs - sentMs + 1),
  );
  const sorted = [ownOriginMs, ...origins].sort((a, b) => a - b);
  const lower = sorted[(sorted.length - 1) >> 1]!;
  const upper = sorted[sorted.length >> 1]!;
  const isTied = upper - lower > disagreementMs;
  return { originMs: isTied ? clamp(currentOriginMs ?? lower, lower, upper) : lower, isTied };
}

function clamp(value: number, min: number, max: number): number {
  return Math.min(Math.max(value, min), max);
}
