import { InvalidArgumentError } from 'commander';

const unitsMs = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1000 } as const;

/** Parses the value of a flag such as `30s`, `5m`, `12h` or `7d` into milliseconds. */
export function parseDuration(text: string): number {
  const [, count, unit] = /^([1-9]\d{0,4})([smhd])$/.exec(text) ?? [];
  if (unit !== undefined) return Number(count) * unitsMs[unit as keyof typeof unitsMs];
  throw new InvalidArgumentError('Give a number with a unit, for example 30s, 5m, 12h or 7d.');
}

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
