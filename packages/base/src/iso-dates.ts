// The texts of dates and timestamps in the years 0 to 9999. One call builds a flat string, whereas a concatenation would be
// copied again when it is first read.
const digit = (value: number, unit: number): number => 0x30 + (((value / unit) | 0) % 10);
const [hyphen, colon, point, letterT, letterZ] = [0x2d, 0x3a, 0x2e, 0x54, 0x5a];

/** `YYYY-MM-DD` */
export function isoDate(year: number, month: number, day: number): string {
  // prettier-ignore
  return String.fromCharCode(
    digit(year, 1000), digit(year, 100), digit(year, 10), digit(year, 1), hyphen,
    digit(month, 10), digit(month, 1), hyphen, digit(day, 10), digit(day, 1),
  );
}

/** `YYYY-MM-DDThh:mm:ss.ffffffZ`, for a `microsecond` of the day. */
export function isoTimestamp(
  year: number,
  month: number,
  day: number,
  microsecond: number,
): string {
  const seconds = (microsecond / 1e6) | 0;
  const rest = (microsecond - seconds * 1e6) | 0;
  // prettier-ignore
  return String.fromCharCode(
    digit(year, 1000), digit(year, 100), digit(year, 10), digit(year, 1), hyphen,
    digit(month, 10), digit(month, 1), hyphen, digit(day, 10), digit(day, 1),
    letterT, digit(seconds, 36_000), digit(seconds, 3600), colon,
    digit(seconds % 3600, 600), digit(seconds, 60), colon, digit(seconds % 60, 10), digit(seconds, 1), point,
    digit(rest, 1e5), digit(rest, 1e4), digit(rest, 1000), digit(rest, 100), digit(rest, 10), digit(rest, 1), letterZ,
  );
}
