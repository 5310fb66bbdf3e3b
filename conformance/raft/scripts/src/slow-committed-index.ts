import type { AckedIndex, MajorityConfig } from '@themisdb/raft';

/**
 * Computes the committed index directly from its definition: the largest index acknowledged by a majority
 * of the voters. Returns 0 if there is none, and the maximum index if there are no voters.
 */
export function slowCommittedIndex(config: MajorityConfig, acked: AckedIndex): number {
  if (config.ids.length === 0) return Number.POSITIVE_INFINITY;
  const indexes = config.ids.map((id) => acked(id) ?? 0);
  const reached = indexes.filter(
    (index) => indexes.filter((other) => other >= index).length * 2 > indexes.length,
  );
  return Math.max(0, ...reached);
}
