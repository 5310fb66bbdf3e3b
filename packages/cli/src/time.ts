import { InvalidArgumentError } from 'commander';

/**
 * Parses the value of a flag into milliseconds since 1970. It must be in ISO 8601, because `Date.parse` reads 01.02.2026 as
 * the second of January, and 30 February as a day in March.
 */
export function parseTime(text: string): number {
  const [day] = /^\d{4}-\d\d-\d\d(?=[T ]|$)/.exec(text) ?? [];
  const exists = day !== undefined && new Date(day).getUTCDate() === Number(day.slice(-2));
  const ms = exists ? Date.parse(text) : NaN;
  if (ms >= 0) return ms;
  throw new InvalidArgumentError('Give a date and time, for example 2026-12-17T18:00:00Z.');
}

/** Like `parseTime`, but a date alone includes its whole day. */
export function parseEndTime(text: string): number {
  return parseTime(/^[\d-]+$/.test(text) ? `${text}T23:59:59.999Z` : text);
}
