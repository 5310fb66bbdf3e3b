// A date is `year << 9 | month << 5 | day`. A timestamp is the distance of that number from the year 2000, in
// microseconds, plus the time of day. Both are ordered like their texts, and need no calendar.

export const dayMicros = 86_400_000_000;
const epoch = 2000 << 9;

/** Returns NaN outside the years 1800 to 2199, where a double would lose digits. */
export function timestampOf(date: number, microsecond: number): number {
  return Math.abs(date - epoch) < 200 << 9 ? (date - epoch) * dayMicros + microsecond : Number.NaN;
}

export function dateOfTimestamp(timestamp: number): number {
  return Math.floor(Math.floor(timestamp / 1e6) / 86_400) + epoch;
}

const [dash, colon, point, letterT, letterZ] = [0x2d, 0x3a, 0x2e, 0x54, 0x5a];
const digit = (number: number, place: number): number => 0x30 + (((number / place) | 0) % 10);

// The texts are made of character codes, because a concatenation would have to be flattened before its first use.

export function dateText(date: number): string {
  const [year, month, day] = [date >> 9, (date >> 5) & 15, date & 31];
  // prettier-ignore
  return String.fromCharCode(
    digit(year, 1000), digit(year, 100), digit(year, 10), digit(year, 1), dash,
    digit(month, 10), digit(month, 1), dash, digit(day, 10), digit(day, 1),
  );
}

export function timestampText(timestamp: number): string {
  const date = dateOfTimestamp(timestamp);
  const [year, month, day] = [date >> 9, (date >> 5) & 15, date & 31];
  const time = timestamp - timestampOf(date, 0);
  const seconds = Math.floor(time / 1e6) | 0;
  const micros = (time - seconds * 1e6) | 0;
  // prettier-ignore
  return String.fromCharCode(
    digit(year, 1000), digit(year, 100), digit(year, 10), digit(year, 1), dash,
    digit(month, 10), digit(month, 1), dash, digit(day, 10), digit(day, 1), letterT,
    digit(seconds, 36_000), digit(seconds, 3600), colon,
    digit(seconds % 3600, 600), digit(seconds, 60), colon,
    digit(seconds % 60, 10), digit(seconds, 1), point,
    digit(micros, 100_000), digit(micros, 10_000), digit(micros, 1000),
    digit(micros, 100), digit(micros, 10), digit(micros, 1), letterZ,
  );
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
