/** `to_char` for dates and times, `to_date` and `to_timestamp` (manual, section 9.8). */
import { civilFromDays, daysFromCivil, isLeapYear, padded } from '@themisdb/protocol';
import type { SqlContext } from '../contract.ts';
import { sqlError, unsupported } from '../errors.ts';
import { stable, type Library } from '../routines/definition.ts';
import {
  dateValue,
  dayNames,
  dayTime,
  dayTimeOf,
  isInfinite,
  julianEpoch,
  microsPerHour,
  microsPerMinute,
  microsPerSecond,
  monthNames,
  outOfCalendar,
  timestampValue,
  toInstant,
  toLocal,
  toMillis,
  type DayTime,
} from '../types/calendar.ts';
import { fullYear } from '../types/datetime-input.ts';
import { quoted } from '../types/define.ts';
import type { Interval } from '../types/interval.ts';
import { fixedZone, offsetText, timeZoneOf, type TimeZone } from '../types/time-zones.ts';
import { makeDays } from './datetime.ts';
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

interface Pattern {
  /** In capitals. */
  readonly keyword: string;
  readonly spelling: string;
  readonly isUnpadded: boolean;
  readonly suffix: string | undefined;
}

function parseTemplate(template: string): (Pattern | string)[] {
  return Array.from(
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
}

interface Fields {
  readonly year: number;
  readonly month: number;
  readonly day: number;
  readonly micros: number;
  /** Since 1970. An interval has none. */
  readonly days?: number;
  readonly zone?: { readonly name: string; readonly offsetMs: number };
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
      return [field('isoyear') % 10 ** keyword.length, keyword.length];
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
      return [Math.ceil(year / 100), 2];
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
      return dotted('AD');
    case 'MONTH':
      return [monthNames[calendarField('month', fields) - 1]!, 9];
    case 'MON':
      return [monthNames[calendarField('month', fields) - 1]!.slice(0, 3)];
    case 'DAY':
      return [dayNames[calendarField('dow', fields)]!, 9];
    case 'DY':
      return [dayNames[calendarField('dow', fields)]!.slice(0, 3)];
    case 'RM':
      return [
        romanNumeral(
          fields.month === 0
            ? fields.year === 0
              ? 0
              : fields.year > 0
                ? 12
                : 1
            : (fields.month + 13) % 13,
        ),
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
  return format(
    {
      ...civilFromDays(local.days),
      ...local,
      ...(zone && { zone: { name: zone.name, offsetMs: zone.offset(toMillis(instant)) } }),
    },
    template,
  );
}

const digitCounts: Readonly<Record<string, number>> = {
  YYYY: 4,
  YYY: 3,
  YY: 2,
  Y: 1,
  MM: 2,
  DD: 2,
  DDD: 3,
  D: 1,
  ID: 1,
  Q: 1,
  J: 7,
  HH: 2,
  HH12: 2,
  HH24: 2,
  MI: 2,
  SS: 2,
  SSSS: 5,
  SSSSS: 5,
  MS: 3,
  US: 6,
  FF1: 1,
  FF2: 2,
  FF3: 3,
  FF4: 4,
  FF5: 5,
  FF6: 6,
  TZH: 2,
  TZM: 2,
  IYYY: 4,
  IW: 2,
};

function namesOf(keyword: string): readonly string[] | undefined {
  if (/^[AP]\.?M/.test(keyword)) return keyword.includes('.') ? ['a.m.', 'p.m.'] : ['am', 'pm'];
  if (/^(A\.?D|B\.?C)/.test(keyword))
    return keyword.includes('.') ? ['a.d.', 'b.c.'] : ['ad', 'bc'];
  const names = { MONTH: monthNames, MON: monthNames, DAY: dayNames, DY: dayNames }[keyword];
  return names?.map((name) =>
    (keyword === 'MON' || keyword === 'DY' ? name.slice(0, 3) : name).toLowerCase(),
  );
}

/** Reads the digits, or the index of the name, for each pattern. Separators need not match. */
function readFields(text: string, template: string): Map<string, string> {
  const found = new Map<string, string>();
  const parts = parseTemplate(template);
  let rest = text.toLowerCase();
  for (const [i, part] of parts.entries()) {
    if (rest.trim() === '') break;
    if (typeof part === 'string') {
      const next = parts[i + 1];
      const precedesSign = typeof next === 'object' && next.keyword === 'TZH' && /^[+-]/.test(rest);
      if (/\w/.test(part)) rest = rest.slice(part.length);
      else if (!precedesSign) rest = (part === ' ' ? rest : rest.trimStart()).replace(/^\W/, '');
      continue;
    }
    const { keyword, spelling, suffix } = part;
    if (keyword === 'FX') continue;
    rest = rest.trimStart();
    const invalid = (): Error =>
      sqlError(
        '22007',
        `invalid value ${quoted(rest.slice(0, spelling.length))} for "${spelling}"`,
      );
    const names = namesOf(keyword);
    if (names !== undefined) {
      const index = names.findIndex((name) => rest.startsWith(name));
      if (index < 0) throw invalid();
      found.set(names[0]!.replaceAll('.', '').slice(0, 3), String(index));
      rest = rest.slice(names[index]!.length);
      continue;
    }
    if (digitCounts[keyword] === undefined)
      throw unsupported(
        `the pattern "${spelling}" in to_date and to_timestamp`,
        'Use other patterns, or a cast.',
      );
    const next = parts[i + 1];
    const isAdjacent =
      typeof next === 'object' &&
      next.keyword in digitCounts &&
      !part.isUnpadded &&
      suffix === undefined;
    const [digits] =
      new RegExp(
        `^${keyword === 'TZH' ? '[+-]?' : ''}\\d{1,${isAdjacent ? digitCounts[keyword] : 9}}`,
      ).exec(rest) ?? [];
    if (digits === undefined) throw invalid();
    found.set(keyword, digits);
    rest = rest.slice(digits.length + (suffix?.length ?? 0));
  }
  return found;
}

function parse(text: string, template: string): { local: DayTime; zone: TimeZone | undefined } {
  const found = readFields(text, template);
  const digitsOf = (...names: readonly string[]): string | undefined =>
    names.map((name) => found.get(name)).find((digits) => digits !== undefined);
  const get = (...names: readonly string[]): number => Number(digitsOf(...names) ?? 0);
  const outOfRange = (): Error =>
    sqlError('22008', `date/time field value out of range: ${quoted(text)}`);
  const short = digitsOf('YYY', 'YY', 'Y');
  const year =
    short === undefined
      ? get('YYYY', 'IYYY')
      : short.length === 3
        ? Number(short) + (Number(short) < 520 ? 2_000 : 1_000)
        : fullYear(short);
  if (get('ad') === 1 || (year === 0 && !found.has('J'))) throw outOfCalendar('date');
  if (get('DDD') > (isLeapYear(year) ? 366 : 365)) throw outOfRange();
  const fourth = daysFromCivil({ year, month: 1, day: 4 });
  const days = found.has('J')
    ? get('J') - julianEpoch
    : found.has('IW')
      ? fourth - dateField('isodow', fourth)! + 7 * (get('IW') - 1) + (get('ID') || 1)
      : found.has('DDD')
        ? fourth - 4 + get('DDD')
        : makeDays(year, found.has('jan') ? get('jan') + 1 : get('MM') || 1, get('DD') || 1);
  let hour = get('HH24', 'HH12', 'HH');
  if (digitsOf('HH12', 'HH', 'am') !== undefined) {
    if (hour < 1 || hour > 12)
      throw sqlError('22007', `hour "${hour}" is invalid for the 12-hour clock`);
    hour = (hour % 12) + 12 * get('am');
  }
  if (hour > 23 || get('MI') > 59 || get('SS') > 59 || get('SSSS', 'SSSSS') >= 86_400)
    throw outOfRange();
  const fraction = Number(
    `0.${digitsOf('US', 'MS', 'FF1', 'FF2', 'FF3', 'FF4', 'FF5', 'FF6') ?? 0}`,
  );
  const seconds = hour * 3_600 + get('MI') * 60 + get('SS', 'SSSS', 'SSSSS');
  const sign = found.get('TZH')?.startsWith('-') === true ? -1 : 1;
  return {
    local: dayTime(days, seconds * microsPerSecond + Math.round(fraction * microsPerSecond)),
    zone: found.has('TZH')
      ? fixedZone('', (get('TZH') * 60 + sign * get('TZM')) * 60_000)
      : undefined,
  };
}

export function defineDateTimeFormats(library: Library): void {
  type Pair = readonly [string, string];
  const zoneOf = (context: SqlContext): TimeZone => timeZoneOf(context.timeZone);
  library.define<Pair>(
    'to_char(timestamp, text) → text',
    ([value, template]) => formatTimestamp(value, template),
    stable,
  );
  library.define<Pair>(
    'to_char(timestamptz, text) → text',
    ([value, template], context) => formatTimestamp(value, template, zoneOf(context)),
    stable,
  );
  library.define<[Interval, string]>(
    'to_char(interval, text) → text',
    ([[months, day, micros], template]) =>
      format({ year: Math.trunc(months / 12), month: months % 12, day, micros }, template),
    stable,
  );
  library.define<Pair>(
    'to_date(text, text) → date',
    ([text, template]) => dateValue(parse(text, template).local.days),
    stable,
  );
  library.define<Pair>(
    'to_timestamp(text, text) → timestamptz',
    ([text, template], context) => {
      const { local, zone } = parse(text, template);
      return timestampValue(toInstant(local, zone ?? zoneOf(context)));
    },
    stable,
  );
}
