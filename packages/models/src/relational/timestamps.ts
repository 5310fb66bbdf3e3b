import { tryFormatIso, tryParseDate } from '@themisdb/protocol';
import { formatChecks } from '../document/formats.ts';

/** The stored form, on a day that every year has. */
const stored =
  /^\d{4}-(?:(?:0[1-9]|1[0-2])-(?:0[1-9]|1\d|2[0-8])|(?:0[13-9]|1[0-2])-(?:29|30)|(?:0[13578]|1[02])-31)T(?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d\.\d{6}Z$/;
const fractionAndOffset = /^(?:\.(\d+))?(?:z|([+-])(\d\d):(\d\d))$/i;

/**
 * Converts an RFC 3339 timestamp to the form in which `timestamp` columns store it: UTC with six fractional
 * digits, so that the order of the texts is the order of the instants. Returns undefined for any other
 * text, and for instants outside the years 0 to 9999.
 */
export function tryStoredTimestamp(text: string): string | undefined {
  if (stored.test(text)) return text;
  if (!formatChecks['date-time']!(text)) return undefined;
  const [, fraction = '', sign, hours = 0, minutes = 0] = fractionAndOffset.exec(text.slice(19))!;
  const offsetMs = (sign === '-' ? -60_000 : 60_000) * (Number(hours) * 60 + Number(minutes));
  const minuteMs = tryParseDate(`${text.slice(0, 10)}T${text.slice(11, 16)}:00Z`)! - offsetMs;
  // As in PostgreSQL, a leap second is the first second of the next minute.
  const iso = tryFormatIso(minuteMs + Number(text.slice(17, 19)) * 1000);
  return iso && `${iso.slice(0, 20)}${fraction.slice(0, 6).padEnd(6, '0')}Z`;
}
