import { dateOrders, type DateOrder } from './options.ts';

/** A date that is not written as in ISO 8601. */
export interface LocalDate {
  /** Dates with different separators can have different orders. */
  readonly separator: string;
  /** The date in ISO 8601, followed by its time, for each order in which it could exist. */
  readonly readings: Partial<Record<DateOrder, string>>;
  readonly hasShortYear: boolean;
}

export const isoDate: RegExp = /^\d{4}-\d\d-\d\d/;
const inDigits = /^(\d{1,4})([./-]) ?(\d{1,2})\2 ?(\d{1,4})(?!\d)\.?(?:,? +|T|$)(.*)$/;
const dayFirst = /^(\d{1,2})\.?[ -]([a-z]{3,9})\.?[ -](\d{4}|\d\d)(?:,? +|$)(.*)$/i;
const monthFirst = /^([a-z]{3,9})\.? (\d{1,2}),? (\d{4})(?:,? +|$)(.*)$/i;
const months =
  'january february march april may june july august september october november december'.split(
    ' ',
  );

export function localDate(cell: string): LocalDate | undefined {
  if (isoDate.test(cell)) return undefined;
  const match = inDigits.exec(cell);
  if (match === null) return withMonthName(cell);
  const [, first = '', separator = '', middle = '', last = '', time = ''] = match;
  const readings: LocalDate['readings'] = {};
  for (const order of dateOrders) {
    const [year, month, day] = [...'ymd'].map((part) => [first, middle, last][order.indexOf(part)]);
    const text = isoText(year!, Number(month), day!, time);
    if (text !== undefined) readings[order] = text;
  }
  if (Object.keys(readings).length === 0) return undefined;
  return { separator, readings, hasShortYear: first.length < 4 && last.length < 4 };
}

function withMonthName(cell: string): LocalDate | undefined {
  const match = dayFirst.exec(cell) ?? monthFirst.exec(cell);
  if (match === null) return undefined;
  const [, first = '', second = '', year = '', time = ''] = match;
  const [day, name] = /^\d/.test(first) ? [first, second] : [second, first];
  const month = months.findIndex((each) => each.startsWith(name.toLowerCase())) + 1;
  const text = isoText(year, month, day, time);
  return text === undefined
    ? undefined
    : { separator: ' ', readings: { dmy: text }, hasShortYear: year.length < 4 };
}

/** A day that its month lacks, such as 30 February, is left for the type of the column to refuse. */
function isoText(year: string, month: number, day: string, time: string): string | undefined {
  const isPossible =
    year.length % 2 === 0 && month >= 1 && month <= 12 && /^(0?[1-9]|[12]\d|3[01])$/.test(day);
  if (!isPossible) return undefined;
  // SQL also takes a year of two digits to be from 1970 to 2069.
  const century = year.length === 4 ? '' : Number(year) < 70 ? '20' : '19';
  const date = `${century}${year}-${String(month).padStart(2, '0')}-${day.padStart(2, '0')}`;
  return time === '' ? date : `${date} ${withHoursOfDay(time)}`;
}

function withHoursOfDay(time: string): string {
  return time.replace(
    /^(\d{1,2})(:[\d:.]+)(?:\s?([ap])m\b)?/i,
    (all, hour: string, rest: string, half: string | undefined) => {
      if (half === undefined) return hour.padStart(2, '0') + rest;
      if (Number(hour) > 12) return all;
      return String((Number(hour) % 12) + (/p/i.test(half) ? 12 : 0)).padStart(2, '0') + rest;
    },
  );
}
