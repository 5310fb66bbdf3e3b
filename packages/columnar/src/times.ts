// A date is `year << 9 | month << 5 | day`. A timestamp is the distance of that number from the year 2000, in
// microseconds, plus the time of day. Both are ordered like their texts, and need no calendar.
import { isoDate, isoTimestamp } from '@themisdb/base';

export const dayMicros = 86_400_000_000;
const epoch = 2000 << 9;

/** Returns NaN outside the years 1800 to 2199, where a double would lose digits. */
export function timestampOf(date: number, microsecond: number): number {
  return Math.abs(date - epoch) < 200 << 9 ? (date - epoch) * dayMicros + microsecond : Number.NaN;
}

export function dateOfTimestamp(timestamp: number): number {
  return Math.floor(Math.floor(timestamp / 1e6) / 86_400) + epoch;
}

export function dateText(date: number): string {
  return isoDate(date >> 9, (date >> 5) & 15, date & 31);
}

export function timestampText(timestamp: number): string {
  const date = dateOfTimestamp(timestamp);
  return isoTimestamp(date >> 9, (date >> 5) & 15, date & 31, timestamp - timestampOf(date, 0));
}

const pattern =
  /^(\d{4})-(0\d|1[0-2])-([0-2]\d|3[01])(?:T([01]\d|2[0-3]):([0-5]\d):([0-5]\d)\.(\d{6})Z)?$/;

/** Returns NaN unless the text is exactly that of such a number. */
export function parseTime(text: string, kind: 'date' | 'timestamp'): number {
  const parts =
    text.length === (kind === 'date' ? 10 : 27) ? pattern.exec(text)?.map(Number) : undefined;
  if (parts === undefined) return Number.NaN;
  const date = (parts[1]! << 9) | (parts[2]! << 5) | parts[3]!;
  return kind === 'date'
    ? date
    : timestampOf(date, ((parts[4]! * 60 + parts[5]!) * 60 + parts[6]!) * 1e6 + parts[7]!);
}
