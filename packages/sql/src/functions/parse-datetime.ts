/** `to_date` and `to_timestamp` with a template (manual, section 9.8). */
import type { Value } from '@themisdb/base';
import { civilFromDays, daysFromCivil, daysInMonth, isLeapYear } from '@themisdb/protocol';
import { utcContext } from '../budget.ts';
import type { SqlType } from '../contract.ts';
import { sqlError, unsupported } from '../errors.ts';
import { stable, verySlow, type Library } from '../routines/definition.ts';
import {
  dateValue,
  dayNames,
  dayTime,
  julianEpoch,
  microsPerSecond,
  monthNames,
  roundMicros,
  timestampValue,
  timeValue,
  toInstant,
} from '../types/calendar.ts';
import { parseDateTime } from '../types/datetime-input.ts';
import { quoted } from '../types/define.ts';
import { types } from '../types/registry.ts';
import { fixedZone, offsetText, timeZoneOf, utc, type TimeZone } from '../types/time-zones.ts';
import { timetzValue } from '../types/timetz.ts';
import { dateField } from './extract.ts';
import { parseTemplate, type Pattern } from './format-datetime.ts';
import { romanNumeral } from './format-number.ts';

/** The field that each numeric pattern sets, and its width. */
const numbers = {
  'Y,YYY': ['year', 4],
  YYYY: ['year', 4],
  YYY: ['year', 3],
  YY: ['year', 2],
  Y: ['year', 1],
  IYYY: ['year', 4],
  IYY: ['year', 3],
  IY: ['year', 2],
  I: ['year', 1],
  CC: ['century', 2],
  Q: ['quarter', 1],
  MM: ['month', 2],
  WW: ['week', 2],
  IW: ['week', 2],
  W: ['weekOfMonth', 1],
  DD: ['day', 2],
  DDD: ['dayOfYear', 3],
  IDDD: ['dayOfYear', 3],
  D: ['weekday', 1],
  ID: ['weekday', 1],
  J: ['julian', 1],
  HH: ['hour', 2],
  HH12: ['hour', 2],
  HH24: ['hour', 2],
  MI: ['minute', 2],
  SS: ['second', 2],
  SSSS: ['secondOfDay', 4],
  SSSSS: ['secondOfDay', 5],
  MS: ['millis', 3],
  US: ['micros', 6],
  FF1: ['micros', 1],
  FF2: ['micros', 2],
  FF3: ['micros', 3],
  FF4: ['micros', 4],
  FF5: ['micros', 5],
  FF6: ['micros', 6],
  TZH: ['zoneHours', 2],
  TZM: ['zoneMinutes', 2],
} as const;

type Field = (typeof numbers)[keyof typeof numbers][0] | 'pm' | 'bc';

const isNumeric = (keyword: string): keyword is keyof typeof numbers =>
  Object.hasOwn(numbers, keyword);
const isSeparator = (character: string): boolean => /^[\s!-/:-@[-`{-~]$/.test(character);
const malformed = (message: string): Error => sqlError('22007', message);

/** The field that a pattern of words sets, the words, and the value of the first word. */
function wordsOf(keyword: string): readonly [Field, readonly string[], number] | undefined {
  const dotted = (...words: string[]): string[] =>
    keyword.includes('.') ? words.map((word) => word.replace(/./g, '$&.')) : words;
  const short = (names: readonly string[]): string[] => names.map((name) => name.slice(0, 3));
  if (/^[AP]\.?M/.test(keyword)) return ['pm', dotted('am', 'pm'), 0];
  if (/^(A\.?D|B\.?C)/.test(keyword)) return ['bc', dotted('ad', 'bc'), 0];
  if (keyword === 'RM') return ['month', monthNames.map((_, i) => romanNumeral(i + 1)), 1];
  if (keyword.startsWith('MON'))
    return ['month', keyword === 'MON' ? short(monthNames) : monthNames, 1];
  if (keyword === 'DAY' || keyword === 'DY')
    return ['weekday', keyword === 'DY' ? short(dayNames) : dayNames, 1];
  return undefined;
}

/** Reads the fields of a text. As in PostgreSQL, a field with the value 0 counts as missing. */
class FieldReader {
  readonly fields: Partial<Record<Field, number>> = {};
  convention: 'gregorian' | 'iso' | undefined;
  hasTwelveHours = false;
  hasShortYear = false;
  precision = 6;
  zoneSign: number | undefined;
  readonly #text: string;
  #at = 0;
  /** The spaces and separators that were skipped beyond those of the template. */
  #surplus = 0;

  /** @param isStandard Whether the text must follow the template exactly, as the SQL standard demands. */
  constructor(text: string, template: string, isStandard: boolean) {
    this.#text = text;
    const parts = parseTemplate(template);
    let isExact = isStandard;
    for (const [i, part] of parts.entries()) {
      if (
        isStandard &&
        (this.#at >= text.length || (typeof part === 'string' && !text.startsWith(part, this.#at)))
      )
        throw malformed('input string does not match the datetime format');
      if (this.#at >= text.length) break;
      if (typeof part !== 'string' && part.keyword === 'FX') isExact = true;
      else if (typeof part === 'string') {
        if (i === 0) this.#skipSpaces();
        this.#skipLiteral(part, isExact);
      } else {
        if (!isExact) this.#skipSpaces();
        this.#read(part, parts[i + 1]);
        this.#surplus = 0;
        if (!isExact) this.#skipSpaces();
      }
    }
    if (isStandard && text.slice(this.#at).trim() !== '')
      throw malformed('trailing characters remain in input string after datetime format');
  }

  #skipSpaces(): void {
    for (; /\s/.test(this.#text[this.#at] ?? ''); this.#at++) this.#surplus++;
  }

  #skipLiteral(literal: string, isExact: boolean): void {
    if (isExact) this.#at += literal.length;
    else if (!isSeparator(literal)) {
      const skipped = Math.max(0, Math.min(this.#surplus, literal.length));
      this.#surplus -= skipped;
      this.#at += literal.length - skipped;
    } else if (isSeparator(this.#text[this.#at]!)) this.#at++;
    else this.#surplus--;
  }

  #read(pattern: Pattern, next: Pattern | string | undefined): void {
    const { keyword, spelling, suffix } = pattern;
    const isGregorian = /^(D+|MM|MON.*|RM|W+|Y.*)$/.test(keyword);
    const convention = keyword.startsWith('I') ? 'iso' : isGregorian ? 'gregorian' : undefined;
    if (convention !== undefined && convention !== (this.convention ??= convention))
      throw malformed('invalid combination of date conventions');
    this.hasTwelveHours ||= /^(HH(12)?|[AP]\.?M\.?)$/.test(keyword);
    const [field, value] = isNumeric(keyword)
      ? [numbers[keyword][0], this.#number(keyword, pattern, next)]
      : this.#word(pattern);
    if ((this.fields[field] || value) !== value)
      throw malformed(`conflicting values for "${spelling}" field in formatting string`);
    this.fields[field] = value;
    this.#at += suffix?.length ?? 0;
  }

  #word({ keyword, spelling }: Pattern): [Field, number] {
    const found = wordsOf(keyword);
    if (found === undefined)
      throw unsupported(
        `the pattern "${spelling}" in to_date and to_timestamp`,
        'Use TZH and TZM, or a cast.',
      );
    const [field, words, first] = found;
    const rest = this.#text.slice(this.#at, this.#at + 9).toLowerCase();
    const word = words
      .toSorted((a, b) => b.length - a.length)
      .find((each) => rest.startsWith(each.toLowerCase()));
    if (word === undefined) throw this.#invalid(spelling);
    this.#at += word.length;
    return [field, first + words.indexOf(word)];
  }

  #number(
    keyword: keyof typeof numbers,
    { spelling, isUnpadded, suffix }: Pattern,
    next: Pattern | string | undefined,
  ): number {
    const [field, width] = numbers[keyword];
    if (keyword === 'TZH') this.#readZoneSign();
    if (keyword === 'TZM') this.zoneSign ??= 1;
    const start = this.#at;
    while (/\s/.test(this.#text[this.#at] ?? '')) this.#at++;
    const isAdjacent = typeof next === 'string' ? /^\d/.test(next) : isNumeric(next?.keyword ?? '');
    const isFixed = isAdjacent && !isUnpadded && suffix === undefined && keyword !== 'Y,YYY';
    const rest = this.#text.slice(this.#at, this.#at + (isFixed ? width : 30));
    if (isFixed && rest.length < width)
      throw malformed(`source string too short for "${spelling}" formatting field`);
    const [digits] = (keyword === 'Y,YYY' ? /^\d+,\d{1,3}/ : /^[+-]?\d+/).exec(rest) ?? [];
    if (digits === undefined || (isFixed && digits !== rest)) throw this.#invalid(spelling);
    const value = digits.split(',').reduce((sum, part) => 1_000 * sum + Number(part), 0);
    if ((value | 0) !== value)
      throw sqlError('22008', `value for "${spelling}" in source string is out of range`);
    this.#at += digits.length;
    const length = this.#at - start;
    if (keyword.startsWith('FF')) this.precision = width;
    if (field === 'millis' || field === 'micros')
      return value * 10 ** Math.max(0, (field === 'millis' ? 3 : 6) - length);
    if (keyword === 'ID') return value >= 7 ? 1 : value + 1;
    if (field !== 'year') return value;
    this.hasShortYear = width <= 2;
    if (width === 4 || length >= 4) return value;
    // A partial year is the nearest one to 2020.
    return value + (value < 70 ? 2_000 : value < 100 ? 1_900 : value < 520 ? 2_000 : 1_000);
  }

  /** A minus sign may have been skipped as a separator. */
  #readZoneSign(): void {
    const hasSign = /[+ -]/.test(this.#text[this.#at] ?? '');
    if (hasSign) this.#at++;
    this.zoneSign = (hasSign || this.#surplus > 0) && this.#text[this.#at - 1] === '-' ? -1 : 1;
  }

  #invalid(spelling: string): Error {
    const found = this.#text.slice(this.#at, this.#at + spelling.length);
    return malformed(`invalid value ${quoted(found)} for "${spelling}"`);
  }
}

/** The astronomical year, in which 1 BC is 0. */
function yearOf({ fields: { year = 0, century = 0, bc }, hasShortYear }: FieldReader): number {
  const inCentury = year === 0 ? 1 : year % 100 || 100;
  const counted =
    century !== 0 && (year === 0 || hasShortYear)
      ? Math.sign(century) * ((Math.abs(century) - 1) * 100 + inCentury)
      : year;
  const signed = bc === 1 ? -counted : counted;
  return signed < 0 ? signed + 1 : signed + 0;
}

/** The days since 1970, or undefined if a field is out of range. */
function tryDays(reader: FieldReader): number | undefined {
  const { fields, convention } = reader;
  const { julian, week = 0, weekday = 0, weekOfMonth = 0 } = fields;
  const given = julian ? civilFromDays(julian - julianEpoch) : undefined;
  const year = given?.year ?? yearOf(reader);
  const fourth = daysFromCivil({ year, month: 1, day: 4 });
  const firstMonday = fourth - dateField('isodow', fourth)! + 1;
  if (convention === 'iso' && week !== 0)
    return firstMonday + 7 * (week - 1) + (weekday === 0 ? 0 : (weekday + 5) % 7);
  const month = fields.month || (given?.month ?? 1);
  const day = weekOfMonth === 0 ? fields.day || (given?.day ?? 1) : 7 * weekOfMonth - 6;
  const dayOfYear = week === 0 ? (fields.dayOfYear ?? 0) : 7 * week - 6;
  if (dayOfYear !== 0 && (month <= 1 || day <= 1)) {
    if (year === 0 && fields.bc !== 1)
      throw malformed('cannot calculate day of year without year information');
    if (convention === 'iso') return firstMonday + dayOfYear - 1;
    const isValid = dayOfYear > 0 && dayOfYear <= (isLeapYear(year) ? 366 : 365);
    return isValid ? fourth - 4 + dayOfYear : undefined;
  }
  const isValid = month >= 1 && month <= 12 && day >= 1 && day <= daysInMonth(year, month);
  return isValid ? daysFromCivil({ year, month, day }) : undefined;
}

/** The microseconds since midnight, or undefined if a field is out of range. */
function tryMicros({ fields, hasTwelveHours, precision }: FieldReader): number | undefined {
  const { secondOfDay = 0, millis = 0, micros = 0, pm = 0 } = fields;
  let hour = fields.hour || Math.trunc(secondOfDay / 3_600);
  const minute = fields.minute || Math.trunc(secondOfDay / 60) % 60;
  const second = fields.second || secondOfDay % 60;
  if (hasTwelveHours) {
    if (hour < 1 || hour > 12) throw malformed(`hour "${hour}" is invalid for the 12-hour clock`);
    hour = (hour % 12) + 12 * pm;
  }
  const fraction = 1_000 * millis + micros;
  if (Math.min(hour, minute, second, fraction) < 0) return undefined;
  if (hour > 23 || minute > 59 || second > 59 || fraction >= microsPerSecond) return undefined;
  return (hour * 3_600 + minute * 60 + second) * microsPerSecond + roundMicros(fraction, precision);
}

function parse(
  text: string,
  template: string,
  isStandard = false,
): { days: number; micros: number; zone?: TimeZone } {
  const reader = new FieldReader(text, template, isStandard);
  const [micros, days] = [tryMicros(reader), tryDays(reader)];
  if (days === undefined || micros === undefined)
    throw sqlError('22008', `date/time field value out of range: ${quoted(text)}`);
  if (reader.zoneSign === undefined) return { days, micros };
  const { zoneHours = 0, zoneMinutes = 0 } = reader.fields;
  if (zoneHours < 0 || zoneHours > 15 || zoneMinutes < 0 || zoneMinutes > 59)
    throw sqlError('22009', `time zone displacement out of range: ${quoted(text)}`);
  const offsetMs = reader.zoneSign * (zoneHours * 60 + zoneMinutes) * 60_000;
  return { days, micros, zone: fixedZone('', offsetMs) };
}

const isoDateTime =
  /^(?:(\d+-\d\d?-\d\d?)(?:$|[ T](?=\d)))?(?:(\d\d?:\d\d?:\d\d?(?:\.\d+)?)\s*([-+]\d\d?(?::\d\d)?)?)?$/;

/** For `datetime()` of jsonpath. The fields of the template, or else those of the text, decide the type. */
export function parseJsonDateTime(
  text: string,
  template: string | undefined,
): { type: SqlType; value: Value; timeZone: string } {
  const [, day, clock, offset] = isoDateTime.exec(text) ?? [];
  if (template === undefined && !(day ?? clock))
    throw sqlError('22031', `datetime format is not recognized: ${quoted(text)}`, {
      hint: 'Use a datetime template argument to specify the input data format.',
    });
  const parts = parseTemplate(template ?? '');
  const has = (pattern: RegExp): boolean =>
    parts.some((part) => typeof part !== 'string' && pattern.test(part.keyword));
  const [isDated, isTimed, isZoned] =
    template === undefined
      ? [day, clock, offset]
      : [has(/^([YIDWJCQR]|MM|MON)/), has(/^(HH|MI|SS|[MU]S|FF)/), has(/^TZ/)];
  if (!isTimed && (isZoned || !isDated)) throw malformed('datetime format has no time of day');
  const {
    days = 0,
    micros = 0,
    zone = utc,
  } = template === undefined
    ? parseDateTime(text, 'timestamp', utcContext)
    : parse(text, template, true);
  const offsetMs = zone.offset(0);
  const [type, value] = !isTimed
    ? [types.date, dateValue(days)]
    : isDated
      ? [
          isZoned ? types.timestamptz : types.timestamp,
          timestampValue(toInstant(dayTime(days, micros), zone)),
        ]
      : isZoned
        ? [types.timetz, timetzValue({ micros, offsetMs })]
        : [types.time, timeValue(micros)];
  return { type, value, timeZone: `UTC${offsetText(-offsetMs)}` };
}

export function defineDateTimeParsing(library: Library): void {
  type Pair = readonly [string, string];
  library.define<Pair>(
    'to_date(text, text) → date',
    ([text, template]) => dateValue(parse(text, template).days),
    { ...stable, ...verySlow },
  );
  library.define<Pair>(
    'to_timestamp(text, text) → timestamptz',
    ([text, template], context) => {
      const { days, micros, zone } = parse(text, template);
      return timestampValue(toInstant(dayTime(days, micros), zone ?? timeZoneOf(context.timeZone)));
    },
    { ...stable, ...verySlow },
  );
}
