export const unitsMs = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1000 } as const;

/** Formats a duration in its two largest units, as in `30s`, `1h 30m` or `7d`. */
export function durationText(ms: number): string {
  let left = Math.max(0, ms);
  const parts = Object.entries(unitsMs).flatMap(([unit, unitMs]) => {
    const count = Math.floor(left / unitMs);
    left -= count * unitMs;
    return count === 0 ? [] : [`${count}${unit}`];
  });
  return parts.slice(0, 2).join(' ') || '0s';
}
