import { millisPerDay } from '@themisdb/protocol';
import type { Zone } from '@themisdb/models';

/** The version of the time zone database, such as "2025b", or null if the JavaScript engine does not expose it. */
export const timeZoneDatabase: string | null =
  (globalThis as { process?: { versions?: { tz?: string } } }).process?.versions?.tz ?? null;

/** Whether daylight saving time applies, that is, the offset is greater than in the other half of the year. */
export function isSummerTime(zone: Zone, instant: number): boolean {
  const offset = zone.offset(instant);
  const others = [-182, 182].map((days) => zone.offset(instant + days * millisPerDay));
  return others.every((other) => other < offset);
}

// Each locale only has abbreviations for the time zones of its own region.
const locales = ['en-US', 'en-GB', 'en-CA', 'en-AU', 'en-NZ', 'en-IN', 'en-ZA', 'ja-JP'];

/** The zone's abbreviation, such as "CEST", or its offset, such as "+03", if it has none. */
export function abbreviationOf(zone: Zone, instant: number): string {
  for (const locale of locales) {
    const parts = new Intl.DateTimeFormat(locale, {
      timeZone: zone.name,
      timeZoneName: 'short',
    }).formatToParts(instant);
    const name = parts.find(({ type }) => type === 'timeZoneName')?.value;
    if (name !== undefined && !/^(GMT|UTC)[+-]/.test(name)) return name;
  }
  return shownOffset(zone.offset(instant));
}

function shownOffset(offset: number): string {
  const minutes = Math.abs(Math.round(offset / 60_000));
  const digits = (number: number): string => String(number).padStart(2, '0');
  const rest = minutes % 60 === 0 ? '' : digits(minutes % 60);
  return `${offset < 0 ? '-' : '+'}${digits(Math.floor(minutes / 60))}${rest}`;
}
