/** `to_char` for dates, times and intervals (manual, section 9.8). */
import { civilFromDays, padded } from '@themisdb/protocol';
import type { SqlContext } from '../contract.ts';
import { sqlError, unsupported } from '../errors.ts';
import { stable, verySlow, volatile, type Library } from '../routines/definition.ts';
import {
  dayNames,
  dayTimeOf,
  fromMillis,
  isInfinite,
  microsPerHour,
  microsPerMinute,
  microsPerSecond,
  monthNames,
  timestampValue,
  toLocal,
  toMillis,
  yearOfEra,
} from '../types/calendar.ts';
import type { Interval } from '../types/interval.ts';
import { offsetText, timeZoneOf, type TimeZone } from '../types/time-zones.ts';
import { dateField } from './extract.ts';
import { ordinalSuffix, romanNumeral } from './format-number.ts';

const keywords =
  'A.D. A.M. AD AM B.C. BC CC DAY DDD DD DY D FF1 FF2 FF3 FF4 FF5 FF6 FX HH24 HH12 HH IDDD ID IW IYYY IYY IY I J MI MM MONTH MON MS OF P.M. PM Q RM SSSSS SSSS SS TZH TZM TZ US WW W Y,YYY YYYY YYY YY Y'.split(
    ' ',
  );
const spellings = [
  'Day',
  'Dy',
  'Month',
  'Mon',
  ...keywords,
  ...keywords.map((keyword) => keyword.toLowerCase()),
];
const templateParts = new RegExp(
  String.raw`(FM|fm)?(TM|tm)?(${spellings.join('|').replaceAll('.', '\\.')})(TH|th)?|"((?:\\[^]|[^"\\])*)"?|\\(")|[^]`,
  'g',
);

export interface Pattern {
  /** In capitals. */
  readonly keyword: string;
  readonly spelling: string;
  readonly isUnpadded: boolean;
  readonly suffix: string | undefined;
}

/** Most calls have the template of the call before. */
let lastParsed = { template: '', parts: [] as readonly (Pattern | string)[] };

/** Splits a template into patterns and literal texts. */
export function parseTemplate(template: string): readonly (Pattern | string)[] {
  if (template === lastParsed.template) return lastParsed.parts;
  const parts = Array.from(
    template.matchAll(templateParts),
    ([whole, fill, translated, spelling, suffix, literal, quote]) =>
      spelling === undefined
        ? (literal?.replace(/\\([^])/g, '$1') ?? quote ?? whole)
        : {
            keyword: spelling.toUpperCase(),
            spelling,
            isUnpadded: fill !== undefined || translated !== undefined,
            suffix,
          },
  );
  if (template.length < 1000) lastParsed = { template, parts };
  return parts;
}

interface Fields {
  readonly year: number;
  readonly isBc?: boolean;
  readonly month: number;
  readonly day: number;
  readonly micros: number;
  /** Since 1970. An interval has none. */
  readonly days?: number;
  readonly zone?: { readonly name: string; readonly offsetMs: number } | undefined;
}

function calendarField(unit: string, { days }: Fields): number {
  if (days !== undefined) return dateField(unit, days)!;
  throw sqlError('22007', 'invalid format specification for an interval value', {
    hint: 'Intervals are not tied to specific calendar dates.',
  });
}

/** The value of a numeric pattern, and its number of digits. */
function tryNumber(keyword: string, fields: Fields): readonly [number, number] | undefined {
  const { year, month, day, micros } = fields;
  const hours = Math.trunc(micros / microsPerHour);
  const field = (unit: string): number => calendarField(unit, fields);
  const fraction = (digits: number) =>
    [Math.trunc((micros % microsPerSecond) / 10 ** (6 - digits)), digits] as const;
  if (keyword.startsWith('FF')) return fraction(Number(keyword[2]));
  switch (keyword) {
    case 'HH':
    case 'HH12':
      return [hours % 12 || 12, 2];
    case 'HH24':
      return [hours, 2];
    case 'MI':
      return [Math.trunc(micros / microsPerMinute) % 60, 2];
    case 'SS':
      return [Math.trunc(micros / microsPerSecond) % 60, 2];
    case 'MS':
      return fraction(3);
    case 'US':
      return fraction(6);
    case 'SSSS':
    case 'SSSSS':
      return [Math.trunc(micros / microsPerSecond), 1];
    case 'YYYY':
      return [year, 4];
    case 'YYY':
    case 'YY':
    case 'Y':
      return [year % 10 ** keyword.length, keyword.length];
    case 'IYYY':
    case 'IYY':
    case 'IY':
    case 'I':
      return [
        Math.abs(field('isoyear')) % (keyword === 'IYYY' ? Infinity : 10 ** keyword.length),
        keyword.length,
      ];
    case 'MM':
      return [month, 2];
    case 'DD':
      return [day, 2];
    case 'DDD':
      return [fields.days === undefined ? (year * 12 + month) * 30 + day : field('doy'), 3];
    case 'IDDD':
      return [(field('week') - 1) * 7 + field('isodow'), 3];
    case 'D':
      return [field('dow') + 1, 1];
    case 'ID':
      return [field('isodow'), 1];
    case 'W':
      return [Math.ceil(day / 7), 1];
    case 'WW':
      return [Math.ceil(field('doy') / 7), 2];
    case 'IW':
      return [field('week'), 2];
    case 'CC':
      return [fields.days === undefined ? Math.trunc(year / 100) : field('century'), 2];
    case 'J':
      return [field('julian'), 1];
    case 'Q':
      return [Math.ceil(month / 3), 1];
    default:
      return undefined;
  }
}

/** The text of any other pattern, and its width. */
function wordOf(keyword: string, fields: Fields): readonly [string, number?] {
  const { name = '', offsetMs = 0 } = fields.zone ?? {};
  const dotted = (word: string): [string] => [
    keyword.includes('.') ? word.replace(/./g, '$&.') : word,
  ];
  switch (keyword.replaceAll('.', '')) {
    case 'AM':
    case 'PM':
      return dotted(Math.trunc(fields.micros / microsPerHour) % 24 >= 12 ? 'PM' : 'AM');
    case 'AD':
    case 'BC':
      return dotted(fields.isBc === true ? 'BC' : 'AD');
    case 'MONTH':
      return [monthNames[calendarField('month', fields) - 1]!, 9];
    case 'MON':
      return [monthNames[calendarField('month', fields) - 1]!.slice(0, 3)];
    case 'DAY':
      return [dayNames[calendarField('dow', fields)]!, 9];
    case 'DY':
      return [dayNames[calendarField('dow', fields)]!.slice(0, 3)];
    case 'RM':
      if (fields.month === 0 && fields.year === 0) return [''];
      return [
        romanNumeral(fields.month === 0 ? (fields.year > 0 ? 12 : 1) : (fields.month + 13) % 13),
        4,
      ];
    case 'Y,YYY':
      return [`${Math.trunc(fields.year / 1_000)},${padded(fields.year % 1_000, 3)}`];
    case 'TZ':
      if (!name.includes('/')) return [name.replace(/^<(.*)>.*|[+-].*/, '$1')];
      throw unsupported(
        'the abbreviation of a regional time zone',
        'Use the pattern OF for its offset.',
      );
    case 'TZH':
      return [offsetText(offsetMs).slice(0, 3)];
    case 'TZM':
      return [offsetText(offsetMs).slice(4, 6) || '00'];
    case 'OF':
      return [offsetText(offsetMs).slice(0, 6)];
    default:
      return [''];
  }
}

function format(fields: Fields, template: string): string | null {
  if (template === '') return null;
  const texts = parseTemplate(template).map((part) => {
    if (typeof part === 'string') return part;
    const { keyword, spelling, isUnpadded, suffix } = part;
    const number = tryNumber(keyword, fields);
    if (number !== undefined) {
      const [value, digits] = number;
      const width = isUnpadded && !/^(MS|US|FF)/.test(keyword) ? 0 : digits;
      return `${value < 0 ? '-' : ''}${padded(Math.abs(value), width)}${suffix === undefined ? '' : ordinalSuffix(String(value), suffix)}`;
    }
    const [word, width = 0] = wordOf(keyword, fields);
    const cased =
      spelling === keyword
        ? word.toUpperCase()
        : spelling === keyword.toLowerCase()
          ? word.toLowerCase()
          : word;
    return isUnpadded ? cased : cased.padEnd(width);
  });
  return texts.join('');
}

function formatTimestamp(value: string, template: string, zone?: TimeZone): string | null {
  if (isInfinite(value)) return null;
  const instant = dayTimeOf(value);
  const local = zone === undefined ? instant : toLocal(instant, zone);
  const civil = civilFromDays(local.days);
  return format(
    {
      year: yearOfEra(civil.year),
      isBc: civil.year <= 0,
      month: civil.month,
      day: civil.day,
      days: local.days,
      micros: local.micros,
      zone: zone && { name: zone.name, offsetMs: zone.offset(toMillis(instant)) },
    },
    template,
  );
}

export function defineDateTimeFormats(library: Library): void {
  type Pair = readonly [string, string];
  const zoneOf = (context: SqlContext): TimeZone => timeZoneOf(context.timeZone);
  library.define<Pair>(
    'to_char(timestamp, text) → text',
    ([value, template]) => formatTimestamp(value, template),
    { ...stable, ...verySlow },
  );
  library.define<Pair>(
    'to_char(timestamptz, text) → text',
    ([value, template], context) => formatTimestamp(value, template, zoneOf(context)),
    { ...stable, ...verySlow },
  );
  library.define(
    'timeofday() → text',
    (_, context) =>
      formatTimestamp(
        timestampValue(fromMillis(context.clockMs())),
        'Dy Mon DD HH24:MI:SS.US YYYY TZ',
        zoneOf(context),
      ),
    volatile,
  );
  library.define<[Interval, string]>(
    'to_char(interval, text) → text',
    ([[months, day, micros], template]) =>
      format({ year: Math.trunc(months / 12), month: months % 12, day, micros }, template),
    { ...stable, ...verySlow },
  );
}
