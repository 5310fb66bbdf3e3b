/**
 * Conversions between the texts that are the values of the date and time types, and numbers.
 *
 * The texts sort correctly, between `-infinity` and `infinity`. For that purpose, a year after 9999 is written as `>` and
 * seven digits, and the year n BC as `/` and 10000 − n.
 */
import { isoDate, isoTimestamp, type ThemisError } from '@themisdb/base';
import { civilFromDays, daysFromCivil, millisPerDay, padded } from '@themisdb/protocol';
import { sqlError } from '../errors.ts';
import { offsetOfLocal, type TimeZone } from './time-zones.ts';

export const microsPerSecond = 1_000_000;
export const microsPerMinute = 60_000_000;
export const microsPerHour = 3_600_000_000;
export const microsPerDay = 86_400_000_000;

export const monthNames: readonly string[] =
  'January February March April May June July August September October November December'.split(
    ' ',
  );
export const dayNames: readonly string[] =
  'Sunday Monday Tuesday Wednesday Thursday Friday Saturday'.split(' ');

/** A timestamp in two parts, because a double cannot count the microseconds of 10,000 years. */
export interface DayTime {
  /** Since 1970-01-01. */
  readonly days: number;
  /** Since midnight. */
  readonly micros: number;
}

/** The Julian day of 1970-01-01. */
export const julianEpoch = 2_440_588;

const daysMin = -julianEpoch;
const dateDaysMax = daysFromCivil({ year: 5_874_897, month: 12, day: 31 });
const timestampDaysMax = daysFromCivil({ year: 294_276, month: 12, day: 31 });

export function isInfinite(value: string): boolean {
  return value === 'infinity' || value === '-infinity';
}

export function outOfCalendar(type: string): ThemisError {
  return sqlError('22008', `${type} out of range`);
}

/** Carries whole days from `micros`, which may be negative. */
export function dayTime(days: number, micros: number): DayTime {
  const carry = Math.floor(micros / microsPerDay);
  return { days: days + carry, micros: micros - carry * microsPerDay };
}

export function fromMillis(ms: number): DayTime {
  const days = Math.floor(ms / millisPerDay);
  return dayTime(days, Math.round((ms - days * millisPerDay) * 1_000));
}

export function toMillis({ days, micros }: DayTime): number {
  return days * millisPerDay + Math.floor(micros / 1_000);
}

function digitsAt(text: string, start: number, length: number): number {
  let value = 0;
  for (let i = start; i < start + length; i++) value = value * 10 + text.charCodeAt(i) - 48;
  return value;
}

/** The day of a finite date or timestamp. */
export function daysOf(value: string): number {
  const first = value[0];
  const end = first === '/' ? 5 : first === '>' ? 8 : 4;
  return daysFromCivil({
    year: end === 4 ? digitsAt(value, 0, 4) : digitsAt(value, 1, end - 1) - (end === 5 ? 9_999 : 0),
    month: digitsAt(value, end + 1, 2),
    day: digitsAt(value, end + 4, 2),
  });
}

/** The date of a finite timestamp. */
export function datePart(timestamp: string): string {
  return timestamp.slice(0, -17);
}

/** The time of a finite timestamp. */
export function timePart(timestamp: string): string {
  return timestamp.slice(-16, -1);
}

/** The number of an astronomical year, in which 1 BC is 0, within its era. */
export function yearOfEra(year: number): number {
  return year > 0 ? year : 1 - year;
}

export function microsOf(time: string, start = 0): number {
  const minutes = digitsAt(time, start, 2) * 60 + digitsAt(time, start + 3, 2);
  return (
    (minutes * 60 + digitsAt(time, start + 6, 2)) * microsPerSecond + digitsAt(time, start + 9, 6)
  );
}

export function dayTimeOf(timestamp: string): DayTime {
  return { days: daysOf(timestamp), micros: microsOf(timestamp, timestamp.length - 16) };
}

/** Formats a day for a client. `time` stands between the date and the era. */
export function dayText(days: number, time: string = ''): string {
  const { year, month, day } = civilFromDays(days);
  return `${padded(yearOfEra(year), 4)}-${padded(month, 2)}-${padded(day, 2)}${time}${year > 0 ? '' : ' BC'}`;
}

const hasFourDigits = (year: number): boolean => year >= 1 && year <= 9_999;

export function dateValue(days: number, type: 'date' | 'timestamp' = 'date'): string {
  if (!(days >= daysMin && days <= (type === 'date' ? dateDaysMax : timestampDaysMax)))
    throw outOfCalendar(type);
  const { year, month, day } = civilFromDays(days);
  if (hasFourDigits(year)) return isoDate(year, month, day);
  const sortable = year < 1 ? `/${9_999 + year}` : `>${padded(year, 7)}`;
  return `${sortable}-${padded(month, 2)}-${padded(day, 2)}`;
}

/** Formats microseconds as `12:00:00.000000`. The hours may exceed 24. */
export function timeValue(micros: number): string {
  const fraction = micros % microsPerSecond;
  const seconds = (micros - fraction) / microsPerSecond;
  return `${padded(Math.floor(seconds / 3_600), 2)}:${padded(Math.floor(seconds / 60) % 60, 2)}:${padded(seconds % 60, 2)}.${padded(fraction, 6)}`;
}

export function timestampValue({ days, micros }: DayTime): string {
  const { year, month, day } = civilFromDays(days);
  if (hasFourDigits(year)) return isoTimestamp(year, month, day, micros);
  return `${dateValue(days, 'timestamp')}T${timeValue(micros)}Z`;
}

/** Removes the zeros at the end of a fraction, and the point if no digit is left. */
export function trimFraction(text: string): string {
  let end = text.length;
  while (text.charCodeAt(end - 1) === 48) end--;
  return text.slice(0, text.charCodeAt(end - 1) === 46 ? end - 1 : end);
}

export function toLocal(instant: DayTime, zone: TimeZone): DayTime {
  return dayTime(instant.days, instant.micros + zone.offset(toMillis(instant)) * 1_000);
}

export function toInstant(local: DayTime, zone: TimeZone): DayTime {
  return dayTime(local.days, local.micros - offsetOfLocal(zone, toMillis(local)) * 1_000);
}

/** Converts a timestamptz to the timestamp that clocks in a zone show. */
export function localTimestamp(value: string, zone: TimeZone): string {
  return isInfinite(value) ? value : timestampValue(toLocal(dayTimeOf(value), zone));
}

/** Converts a timestamp in a zone to a timestamptz. */
export function zonedTimestamp(value: string, zone: TimeZone): string {
  return isInfinite(value) ? value : timestampValue(toInstant(dayTimeOf(value), zone));
}

export function midnightOf(date: string): string {
  if (isInfinite(date)) return date;
  return date.length === 10 ? `${date}T00:00:00.000000Z` : timestampValue(dayTime(daysOf(date), 0));
}

/** Rounds microseconds to a number of fractional digits of a second, with ties away from zero. */
export function roundMicros(micros: number, precision: number): number {
  const unit = 10 ** Math.max(0, 6 - precision);
  return Math.sign(micros) * Math.round(Math.abs(micros) / unit) * unit + 0;
}
