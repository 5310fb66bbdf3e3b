import { InvalidArgumentError } from 'commander';

/** Parses the value of a flag into milliseconds since 1970. */
export function parseTime(text: string): number {
  const ms = Date.parse(text);
  if (ms >= 0) return ms;
  throw new InvalidArgumentError('Give a date and time, for example 2026-12-17T18:00:00Z.');
}
