import type { SqlType } from '../contract.ts';
import { sqlError } from '../errors.ts';
import {
  dayTime,
  microsPerDay,
  microsPerHour,
  microsPerMinute,
  microsPerSecond,
  roundMicros,
  timeValue,
  trimFraction,
} from './calendar.ts';
import { defineType, invalidInput, quoted, roundHalfEven, viewOf, written } from './define.ts';

export type Interval = readonly [months: number, days: number, micros: number];

/** Checks the range. The time part is limited to a safe integer, which is 285 years. */
export function makeInterval(months: number, days: number, micros: number): Interval {
  if ((months | 0) !== months || (days | 0) !== days || !Number.isSafeInteger(micros))
    throw sqlError('22008', 'interval out of range');
  return [months + 0, days + 0, micros + 0];
}

/** The length of each unit, in exactly one of the three parts. */
export const unitLengths: Readonly<Record<string, Interval>> = {
  microseconds: [0, 0, 1],
  milliseconds: [0, 0, 1_000],
  second: [0, 0, microsPerSecond],
  minute: [0, 0, microsPerMinute],
  hour: [0, 0, microsPerHour],
  day: [0, 1, 0],
  week: [0, 7, 0],
  month: [1, 0, 0],
  quarter: [3, 0, 0],
  year: [12, 0, 0],
  decade: [120, 0, 0],
  century: [1_200, 0, 0],
  millennium: [12_000, 0, 0],
};

const spellings = new Map(
  [
    'microseconds microsecond us usec usecs usecond useconds',
    'milliseconds millisecond ms msec msecs msecond mseconds',
    'second seconds s sec secs',
    'minute minutes m min mins',
    'hour hours h hr hrs',
    'day days d',
    'week weeks w',
    'month months mon mons',
    'quarter qtr',
    'year years y yr yrs',
    'decade decades dec decs',
    'century centuries c cent',
    'millennium millenniums millennia mil mils',
  ].flatMap((line) => line.split(' ').map((word, _, [unit]) => [word, unit!] as const)),
);

/** The usual name of a unit. Other words are only converted to lower case. */
export function unitName(word: string): string {
  const known = spellings.get(word);
  if (known !== undefined) return known;
  // No unit is that long.
  const lower = word.slice(0, 64).toLowerCase();
  return spellings.get(lower) ?? lower;
}

/** The bits with which a type modifier names its fields, from the largest field to the smallest. */
const fieldBits = [
  ['year', 4],
  ['month', 2],
  ['day', 8],
  ['hour', 1_024],
  ['minute', 2_048],
  ['second', 4_096],
] as const;
export const allIntervalFields = 0x7fff;

/** The fields of a type such as `interval day to second`. */
export function intervalFields(typmod: number): string[] {
  return fieldBits.filter(([, bit]) => ((typmod >> 16) & bit) !== 0).map(([field]) => field);
}

/** Whether a modifier gives other units to a text such as `'3'` or `'1:2'`. */
export function changesIntervalUnits(type: SqlType, typmod: number): boolean {
  if ((type.element ?? type) !== interval) return false;
  const fields = intervalFields(typmod);
  return fields.at(-1) !== 'second' || fields[0] === 'minute';
}

/** Adds up the fields of a text. Fractions spill into the next smaller part, as in PostgreSQL. */
class IntervalSum {
  /** The part of `months` that was given in years. */
  years = 0;
  months = 0;
  days = 0;
  micros = 0;
  hasRepeats = false;
  readonly #units = new Set<string>();

  get isEmpty(): boolean {
    return this.#units.size === 0;
  }

  add(amount: number, unit: string): void {
    this.hasRepeats ||= this.#units.has(unit);
    this.#units.add(unit);
    const [months, days, micros] = unitLengths[unit]!;
    const whole = Math.trunc(amount);
    const fraction = amount - whole;
    this.years += whole * Math.trunc(months / 12);
    this.months += whole * months + (months > 1 ? roundHalfEven(fraction * months) : 0);
    if (unit === 'second' && fraction !== 0) this.excludeSubseconds();
    const spilled = fraction * (months === 1 ? 30 : days);
    this.days += whole * days + Math.trunc(spilled);
    this.micros += whole * micros + roundHalfEven(fraction * micros + (spilled % 1) * microsPerDay);
  }

  excludeSubseconds(): void {
    for (const unit of ['milliseconds', 'microseconds']) this.#units.add(unit);
  }

  /** Whether a field overflows on its own, before years and months are added. */
  get overflows(): boolean {
    const counts = [this.years, this.months - 12 * this.years, this.days];
    return counts.some((count) => (count | 0) !== count) || !Number.isSafeInteger(this.micros);
  }
}

const amount = String.raw`([+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?)`;
const isoDuration = new RegExp(`^P(?:${amount}[YMWD])*(?:T(?:${amount}[HMS])*)?$`);
const isoField = new RegExp(`${amount}([YMWDHS])`, 'g');
const isoUnits: Readonly<Record<string, string>> = {
  Y: 'year',
  M: 'month',
  W: 'week',
  D: 'day',
  H: 'hour',
  S: 'second',
};
const clockUnits = ['hour', 'minute', 'second'];
const tokens = new RegExp(
  String.raw`[\s,@]+|(ago)\s*$|([+-]?)\s*(?:(\d+):(\d+(?:\.\d+)?)(?::(\d+(?:\.\d*)?))?|(\d+)-(\d+)|(\d+(?:\.\d*)?|\.\d+)\s*(?!ago)([a-z]*))`,
  'y',
);

/** Rewrites the alternative format of ISO 8601, such as `P0002-10-15T10:30:20`, with the letters of the units. */
function withDesignators(text: string): string {
  const lettered = (part: string, letters: string): string =>
    part
      .split(/(?<=[\d.])[-:]/)
      .map((count, i) => count + (letters[i] ?? '?'))
      .join('');
  return text
    .replace(/^P(\d{4})(\d\d)(\d\d)(?=T|$)/, 'P$1-$2-$3')
    .replace(/T(\d\d)(\d\d)(\d\d)$/, 'T$1:$2:$3')
    .replace(/(?<=^P)[\d.-]+(?=T|$)/, (part) => lettered(part, 'YMD'))
    .replace(/(?<=T)[\d.:-]+$/, (part) => lettered(part, 'HMS'));
}

export function parseInterval(text: string, typmod = -1): Interval {
  const malformed = (): Error => invalidInput('interval', text, '22007');
  const outOfRange = (): Error =>
    sqlError('22015', `interval field value out of range: ${quoted(text)}`);
  if (text.length > 256) throw malformed();
  const sum = new IntervalSum();
  const iso = text.startsWith('P') ? isoDuration.exec(withDesignators(text)) : null;
  for (const [i, part] of (iso?.[0].split('T') ?? []).entries())
    for (const [, count, letter] of part.matchAll(isoField))
      sum.add(Number(count), i > 0 && letter === 'M' ? 'minute' : isoUnits[letter!]!);
  const lower = iso === null ? text.toLowerCase() : '';
  const fields = intervalFields(typmod);
  let direction = 1;
  for (let at = 0; at < lower.length;) {
    tokens.lastIndex = at;
    const match = tokens.exec(lower);
    if (match === null) throw malformed();
    at = tokens.lastIndex;
    const [, ago, signText, first, second, third, years, months, count, word] = match;
    const sign = signText === '-' ? -1 : 1;
    if (ago !== undefined) direction = -1;
    else if (first !== undefined) {
      const isShort =
        third === undefined && (second!.includes('.') || fields.join() === 'minute,second');
      const clock = (isShort ? [0, first, second] : [first, second, third ?? 0]).map(Number);
      if (clock[1]! > 59 || clock[2]! >= 61) throw outOfRange();
      clock.forEach((value, i) => sum.add(sign * value, clockUnits[i]!));
      sum.excludeSubseconds();
    } else if (years !== undefined) {
      if (Number(months) > 11) throw outOfRange();
      sum.add(sign * (Number(years) * 12 + Number(months)), 'month');
    } else if (count !== undefined) {
      const isBeforeTime =
        /^[+-]?\d+(:|\s*h)/.test(lower.slice(at)) ||
        (fields.join() === 'day,hour' && at < lower.length);
      const unit = word === '' ? (isBeforeTime ? 'day' : fields.at(-1)!) : spellings.get(word!);
      if (unit === undefined || unit === 'quarter') throw malformed();
      sum.add(sign * Number(count), unit);
    }
  }
  // Only a duration of ISO 8601 may repeat a unit.
  if (sum.isEmpty || (sum.hasRepeats && iso === null)) throw malformed();
  if (sum.overflows || (direction < 0 && [sum.months, sum.days].includes(-(2 ** 31))))
    throw outOfRange();
  return makeInterval(direction * sum.months, direction * sum.days, direction * sum.micros);
}

function intervalText([months, days, micros]: Interval): string {
  const parts: string[] = [];
  let followsNegative = false;
  const counts = [
    [Math.trunc(months / 12), 'year'],
    [months % 12, 'mon'],
    [days, 'day'],
  ] as const;
  for (const [count, unit] of counts) {
    if (count === 0) continue;
    parts.push(
      `${followsNegative && count > 0 ? '+' : ''}${count} ${unit}${count === 1 ? '' : 's'}`,
    );
    followsNegative = count < 0;
  }
  if (micros !== 0 || parts.length === 0)
    parts.push(
      `${micros < 0 ? '-' : followsNegative ? '+' : ''}${trimFraction(timeValue(Math.abs(micros)))}`,
    );
  return parts.join(' ');
}

/** The style `postgres_verbose`, in which the sign of the first part becomes "ago". */
function verboseText([months, days, micros]: Interval): string {
  const parts = Object.entries({
    year: Math.trunc(months / 12),
    mon: months % 12,
    day: days,
    hour: Math.trunc(micros / microsPerHour),
    min: Math.trunc(micros / microsPerMinute) % 60,
    sec: (micros % microsPerMinute) / microsPerSecond,
  }).filter(([, count]) => count !== 0);
  const sign = Math.sign(parts[0]?.[1] ?? 1);
  const words = parts.map(([unit, count]) => {
    const isOne = (unit === 'sec' ? Math.abs(count) : sign * count) === 1;
    return `${sign * count} ${unit}${isOne ? '' : 's'}`;
  });
  return `@ ${words.join(' ') || 0}${sign < 0 ? ' ago' : ''}`;
}

/** Formats an interval as a duration of ISO 8601. */
export function isoIntervalText([months, days, micros]: Interval): string {
  const part = (count: number, letter: string): string => (count === 0 ? '' : `${count}${letter}`);
  const clock =
    part(Math.trunc(micros / microsPerHour), 'H') +
    part(Math.trunc(micros / microsPerMinute) % 60, 'M') +
    part((micros % microsPerMinute) / microsPerSecond, 'S');
  const calendar = part(Math.trunc(months / 12), 'Y') + part(months % 12, 'M') + part(days, 'D');
  return clock === '' && calendar !== '' ? `P${calendar}` : `P${calendar}T${clock || '0S'}`;
}

/** Sets the parts below a unit to zero. */
export function truncateInterval([months, days, micros]: Interval, unit: string): Interval {
  const [unitMonths, unitDays, unitMicros] = unitLengths[unit]!;
  if (unitMonths > 0) return [months - (months % unitMonths), 0, 0];
  return [months, days, unitDays > 0 ? 0 : micros - (micros % unitMicros)];
}

export const interval: SqlType = defineType<Interval>({
  oid: 1186,
  name: 'interval',
  category: 'T',
  isPreferred: true,
  length: 16,
  input: (text, _context, typmod) => parseInterval(text, typmod),
  output(value, { formats }) {
    if (formats?.intervalStyle === 'iso_8601') return isoIntervalText(value);
    return formats?.intervalStyle === 'postgres_verbose' ? verboseText(value) : intervalText(value);
  },
  receive(bytes) {
    const view = viewOf(bytes, 16);
    return makeInterval(view.getInt32(12), view.getInt32(8), Number(view.getBigInt64(0)));
  },
  send: ([months, days, micros]) =>
    written(16, (view) => {
      view.setBigInt64(0, BigInt(micros));
      view.setInt32(8, days);
      view.setInt32(12, months);
    }),
  sortKey(value) {
    const { days, micros } = dayTime(value[0] * 30 + value[1], value[2]);
    return [days, micros];
  },
  applyModifier(value, typmod) {
    const smallest = intervalFields(typmod).at(-1)!;
    if (smallest !== 'second') return truncateInterval(value, smallest);
    return [value[0], value[1], roundMicros(value[2], typmod & 0xffff)];
  },
});

export function addIntervals(a: Interval, b: Interval): Interval {
  return makeInterval(a[0] + b[0], a[1] + b[1], a[2] + b[2]);
}

/** Multiplies or divides each part. Fractions of months become days, and fractions of days become time. */
export function scaleInterval(
  [months, days, micros]: Interval,
  scale: (part: number) => number,
): Interval {
  const toMicroPrecision = (value: number): number => roundHalfEven(value * 1e6) / 1e6;
  const spilledDays = toMicroPrecision((scale(months) % 1) * 30);
  const seconds = toMicroPrecision(((scale(days) % 1) + (spilledDays % 1)) * 86_400);
  return makeInterval(
    Math.trunc(scale(months)),
    Math.trunc(scale(days)) + Math.trunc(spilledDays) + Math.trunc(seconds / 86_400),
    roundHalfEven(scale(micros) + (seconds % 86_400) * microsPerSecond),
  );
}
