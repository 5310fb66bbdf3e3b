/**
 * The built-in range types. A range is a pair of bounds, or no bounds if it is empty. A bound is a value and a step:
 * 0 if the range includes the value, and otherwise the direction in which the range lies. So `[1,5)` is
 * `[[1, 0], [5, -1]]`, and all questions about ranges become comparisons of the positions of bounds.
 */
import { compareValues, concatBytes, type Numeric, type Value } from '@themisdb/base';
import { budgetOf, itemUnits } from '../budget.ts';
import type { SqlContext, SqlType } from '../contract.ts';
import { sqlError } from '../errors.ts';
import { dateValue, daysOf, isInfinite } from './calendar.ts';
import { date, timestamp, timestamptz } from './datetime.ts';
import { defineType, invalidBinary, isSpace, quoted } from './define.ts';
import { int4, int8, toInt4, toInt8 } from './integers.ts';
import { numeric } from './numeric.ts';
import { bigEndian, BinaryReader } from './scanner.ts';

/** The value is null if the range is unbounded on that side. Such a bound is never included. */
export type Bound = readonly [value: Value, step: number];
export type Bounds = readonly [lower: Bound, upper: Bound];
export type Range = Bounds | readonly [];

/** For the discrete subtypes: the next value, or undefined if there is none to move a bound to. */
const successors = new Map<SqlType, (value: Value) => Value | undefined>([
  [int4, (value) => toInt4((value as number) + 1)],
  [int8, (value) => toInt8(BigInt(value as Numeric) + 1n)],
  [
    date,
    (value) => (isInfinite(value as string) ? undefined : dateValue(daysOf(value as string) + 1)),
  ],
]);

/** The place of a bound among all others, as a sort key. */
function positionOf({ sortKey }: SqlType, [value, step]: Bound): Value {
  return value === null ? [-step] : [0, sortKey?.(value) ?? value, step];
}

export function compareBounds(subtype: SqlType, a: Bound, b: Bound): number {
  return compareValues(positionOf(subtype, a), positionOf(subtype, b));
}

/** The range between two bounds, which is empty if the lower lies beyond the upper. A discrete one has the form `[a,b)`. */
export function rangeBetween(subtype: SqlType, lower: Bound, upper: Bound): Range {
  if (compareBounds(subtype, lower, upper) > 0) return [];
  const canonical = (bound: Bound, wanted: number): Bound => {
    const [value, step] = bound;
    const next = value === null || step === wanted ? undefined : successors.get(subtype)?.(value);
    return next === undefined ? bound : [next, wanted];
  };
  const bounds: Bounds = [canonical(lower, 0), canonical(upper, -1)];
  return compareBounds(subtype, ...bounds) > 0 ? [] : bounds;
}

/** @param brackets Such as `[)`. @throws 22000 */
export function makeRange(subtype: SqlType, lower: Value, upper: Value, brackets: string): Range {
  if (lower !== null && upper !== null && compareBounds(subtype, [lower, 0], [upper, 0]) > 0)
    throw sqlError('22000', 'range lower bound must be less than or equal to range upper bound');
  return rangeBetween(
    subtype,
    [lower, lower !== null && brackets[0] === '[' ? 0 : 1],
    [upper, upper !== null && brackets[1] === ']' ? 0 : -1],
  );
}

function parseRange(subtype: SqlType, text: string, context: SqlContext): Range {
  const malformed = (detail: string): Error =>
    sqlError('22P02', `malformed range literal: ${quoted(text)}`, { detail });
  const budget = budgetOf(context);
  budget.spend(4 * text.length + 2 * itemUnits(subtype));
  let at = 0;
  const skipSpace = (): void => {
    while (isSpace(text[at])) at++;
  };
  const readBound = (): string | null => {
    const start = at;
    let bound = '';
    for (let isQuoted = false; isQuoted || !',)]'.includes(text[at] ?? '?'); at++) {
      if (at >= text.length) throw malformed('Unexpected end of input.');
      if (text[at] === '\\' || (isQuoted && text.startsWith('""', at))) bound += text[++at];
      else if (text[at] === '"') isQuoted = !isQuoted;
      else bound += text[at];
    }
    return at === start ? null : bound;
  };

  skipSpace();
  if (text.slice(at, at + 5).toLowerCase() === 'empty') {
    at += 5;
    skipSpace();
    if (at < text.length) throw malformed('Junk after "empty" key word.');
    return [];
  }
  const opening = text[at++];
  if (opening !== '[' && opening !== '(') throw malformed('Missing left parenthesis or bracket.');
  const lower = readBound();
  if (text[at++] !== ',') throw malformed('Missing comma after lower bound.');
  const upper = readBound();
  const closing = text[at++]!;
  if (closing === ',') throw malformed('Too many commas.');
  skipSpace();
  if (at < text.length) throw malformed('Junk after right parenthesis or bracket.');
  const valueOf = (bound: string | null): Value =>
    bound === null ? null : subtype.input(bound, budget);
  return makeRange(subtype, valueOf(lower), valueOf(upper), opening + closing);
}

function rangeText(subtype: SqlType, range: Range, context: SqlContext): string {
  if (range.length === 0) return 'empty';
  const [lower, upper] = range.map(([value]) => {
    const text = value === null ? '' : subtype.output(value, context);
    // No subtype has another character that needs quotes.
    return text.includes(' ') ? `"${text}"` : text;
  });
  return `${range[0][1] === 0 ? '[' : '('}${lower},${upper}${range[1][1] === 0 ? ']' : ')'}`;
}

/** The bits of the first byte of the binary form. */
const flags = { empty: 1, includesLower: 2, includesUpper: 4, lacksLower: 8, lacksUpper: 16 };

function sendRange(subtype: SqlType, range: Range): Uint8Array {
  if (range.length === 0) return Uint8Array.of(flags.empty);
  const [[lower, lowerStep], [upper, upperStep]] = range;
  const first =
    (lowerStep === 0 ? flags.includesLower : 0) |
    (upperStep === 0 ? flags.includesUpper : 0) |
    (lower === null ? flags.lacksLower : 0) |
    (upper === null ? flags.lacksUpper : 0);
  const values = [lower, upper]
    .filter((value) => value !== null)
    .map((value) => subtype.send(value));
  return concatBytes(
    Uint8Array.of(first),
    ...values.flatMap((bytes) => [bigEndian(bytes.length, 4), bytes]),
  );
}

function receiveRange(subtype: SqlType, bytes: Uint8Array): Range {
  const reader = new BinaryReader(bytes);
  const first = reader.integer(1);
  const has = (flag: number): boolean => (first & flag) !== 0;
  const readUnless = (flag: number): Value =>
    has(flags.empty | flag) ? null : subtype.receive(reader.take(reader.integer(4)));
  const lower = readUnless(flags.lacksLower);
  const upper = readUnless(flags.lacksUpper);
  if (!reader.isAtEnd) throw invalidBinary();
  if (has(flags.empty)) return [];
  const brackets = (has(flags.includesLower) ? '[' : '(') + (has(flags.includesUpper) ? ']' : ')');
  return makeRange(subtype, lower, upper, brackets);
}

function rangeType(oid: number, name: string, subtype: SqlType): SqlType {
  return defineType<Range>({
    oid,
    name,
    category: 'R',
    subtype,
    input: (text, context) => parseRange(subtype, text, context),
    output: (range, context) => rangeText(subtype, range, context),
    receive: (bytes) => receiveRange(subtype, bytes),
    send: (range) => sendRange(subtype, range),
    sortKey: (range) => range.map((bound) => positionOf(subtype, bound)),
  });
}

/** The array type of each has the next oid. */
export const rangeTypes: readonly SqlType[] = [
  rangeType(3904, 'int4range', int4),
  rangeType(3906, 'numrange', numeric),
  rangeType(3908, 'tsrange', timestamp),
  rangeType(3910, 'tstzrange', timestamptz),
  rangeType(3912, 'daterange', date),
  rangeType(3926, 'int8range', int8),
];

/** Whether the text of a type consists of dates or times, which may be relative, as `now` is. */
export function holdsTimes(type: SqlType): boolean {
  const scalar = type.element ?? type;
  return (scalar.subtype ?? scalar).category === 'D';
}
