/** A reading of a peer's wall clock, taken at an unknown point during a round trip. */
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
 * If the number of clocks is even and the middle two disagree, either half may be wrong. The current
 * cluster time is then kept, clamped to the interval between those two clocks. So if one of three servers
 * is down, a remaining peer whose clock is behind cannot set this node's time back. If there is no current
 * time yet, the earlier clock wins, because a time that is too early cannot cause data to be deleted.
 *
 * Invariant: while fewer than half of the clocks are wrong, the result lies between two correct clocks. If
 * exactly half are wrong, it is not ahead of all correct clocks unless `currentOriginMs` was.
 */
export function estimateTime(
  ownOriginMs: number,
  samples: readonly Sample[],
  currentOriginMs: number | undefined,
): Estimate {
  // The peer read its clock at some point during the round trip, so the sample gives a range of possible
  // origins. Choose the one nearest to the local clock, so that network delay does not make correct clocks
  // appear to differ.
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
