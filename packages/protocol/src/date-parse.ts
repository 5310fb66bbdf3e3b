import {
  daysFromCivil,
  instantMax,
  instantMin,
  millisPerDay,
  millisPerHour,
  millisPerMinute,
  millisPerSecond,
} from './date-math.ts';

// The accepted syntax is YYYY, YYYY-MM or YYYY-MM-DD, with optional leading zeroes. A time may follow after
// T or a space, and then Z or a UTC offset.
const dateText =
  /^[ \t\r\n]*\+?(\d+)(?:-(\d{1,2})(?:-(\d{1,2}))?)?(?:[T ](\d{1,2}):(\d{1,2})(?::(\d{1,2})(?:\.(\d+))?)?)?(?:[zZ]|([+-])(\d{1,2}):(\d{1,2}))?[ \t\r\n]*$/;

/**
 * Parses an ISO 8601 date to milliseconds since 1970, or returns undefined. As in ArangoDB, February
 * 31st is accepted and means March 2nd or 3rd.
 */
export function tryParseDate(text: string): number | undefined {
  const match = dateText.exec(text);
  if (match === null) return undefined;
  const part = (index: number, absent: number): number =>
    match[index] === undefined ? absent : Number(match[index]);
  const [year, month, day] = [part(1, 0), part(2, 1), part(3, 1)];
  const [hour, minute, second] = [part(4, 0), part(5, 0), part(6, 0)];
  const [offsetHour, offsetMinute] = [part(9, 0), part(10, 0)];
  if (year > 9999 || month < 1 || month > 12 || day < 1 || day > 31) return undefined;
  if (hour > 23 || minute > 59 || second > 59) return undefined;
  if (offsetHour > 23 || offsetMinute > 59) return undefined;
  const millisecond = Number((match[7] ?? '').slice(0, 3).padEnd(3, '0'));
  const offset = offsetHour * millisPerHour + offsetMinute * millisPerMinute;
  const instant =
    daysFromCivil({ year, month, day }) * millisPerDay +
    hour * millisPerHour +
    minute * millisPerMinute +
    second * millisPerSecond +
    millisecond -
    (match[8] === '-' ? -offset : offset);
  return instant >= instantMin && instant <= instantMax ? instant : undefined;
}

/** Whether a text is a date with neither `Z` nor an offset. */
export function isLocalDate(text: string): boolean {
  const match = dateText.exec(text);
  return match !== null && match[8] === undefined && !/z/i.test(text);
}

/** Whether a date has a fraction of a millisecond, which `tryParseDate` drops. */
export function hasSubMilliseconds(text: string): boolean {
  return /\.\d{3}0*[1-9]/.test(text);
}

export interface IsoDuration {
  readonly months: number;
  readonly days: number;
  /** Hours, minutes and seconds: elapsed time, unaffected by daylight saving changes. */
  readonly millis: number;
}

const durationText =
  /^P(?:(\d+)Y)?(?:(\d+)M)?(?:(\d+)W)?(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+)(?:[.,](\d{1,3}))?S)?)?$/;

/** An ISO 8601 duration such as P1Y2M3DT4H, or undefined. */
export function tryParseDuration(text: string): IsoDuration | undefined {
  const match = text.length > 1 ? durationText.exec(text) : null;
  if (match === null) return undefined;
  const part = (index: number): number => Number(match[index] ?? 0);
  return {
    months: part(1) * 12 + part(2),
    days: part(3) * 7 + part(4),
    millis:
      part(5) * millisPerHour +
      part(6) * millisPerMinute +
      part(7) * millisPerSecond +
      Number((match[8] ?? '').padEnd(3, '0')),
  };
}
