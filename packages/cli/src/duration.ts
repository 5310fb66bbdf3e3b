import { InvalidArgumentError } from 'commander';
import { unitsMs } from '@themisdb/protocol';

/** Parses the value of a flag such as `30s`, `5m`, `12h` or `7d` into milliseconds. */
export function parseDuration(text: string): number {
  const [, count, unit] = /^([1-9]\d{0,4})([smhd])$/.exec(text) ?? [];
  if (unit !== undefined) return Number(count) * unitsMs[unit as keyof typeof unitsMs];
  throw new InvalidArgumentError('Give a number with a unit, for example 30s, 5m, 12h or 7d.');
}
