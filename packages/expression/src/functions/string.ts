import { isArray, utf8Decode, utf8Encode, type Value, type Steps } from '@themisdb/base';
import { toInteger, toText } from '../runtime/convert.ts';
import type { EvaluationContext } from '../runtime/contract.ts';
import { settle } from '../runtime/steps.ts';
import { characterCount, isHighSurrogate, unitIndex, unitIndexFromEnd } from './characters.ts';
import type { AqlFunction } from './contract.ts';
import { chargeGrowth, converting, define, define1, define2, warned, wrongType } from './define.ts';

const repeatedBytesMax = 16 * 1024 * 1024;

function concat(values: readonly Value[], context: EvaluationContext): string {
  const parts = values.length === 1 && isArray(values[0]) ? values[0] : values;
  return joined(parts, '', context);
}

function concatSeparator(values: readonly Value[], context: EvaluationContext): string {
  const [separator, ...rest] = values;
  const parts = rest.length === 1 && isArray(rest[0]) ? rest[0] : rest;
  return joined(parts, toText(separator!), context);
}

const joinedAtOnceMax = 64;

function joined(parts: readonly Value[], separator: string, context: EvaluationContext): string {
  if (parts.length > joinedAtOnceMax) return settle(joinSteps(parts, separator, context), context);
  return join(undefined, parts, separator, context) ?? '';
}

function* joinSteps(
  parts: readonly Value[],
  separator: string,
  context: EvaluationContext,
): Steps<string> {
  let out: string | undefined;
  for (let from = 0; from < parts.length; from += joinedAtOnceMax) {
    out = join(out, parts.slice(from, from + joinedAtOnceMax), separator, context);
    if (context.work(joinedAtOnceMax * 4)) yield;
  }
  return out ?? '';
}

/** Joins `start` and the non-null parts. Returns undefined if there are none. */
function join(
  start: string | undefined,
  parts: readonly Value[],
  separator: string,
  context: EvaluationContext,
): string | undefined {
  let out = start;
  for (const part of parts) {
    if (part === null) continue;
    const text = out === undefined ? toText(part) : separator + toText(part);
    if (parts.length > 2 || text.length > 1_000) {
      chargeGrowth(out?.length ?? 0, text.length, context);
    }
    out = (out ?? '') + text;
  }
  return out;
}

function substring(values: readonly Value[]): string {
  const text = toText(values[0]!);
  const offset = toInteger(values[1]!);
  const start = offset < 0 ? unitIndexFromEnd(text, -offset) : unitIndex(text, offset);
  if (values.length < 3) return text.slice(start);
  return text.slice(start, unitIndex(text, Math.max(0, toInteger(values[2]!)), start));
}

/**
 * Implements SUBSTRING_BYTES(). The offset and length are in UTF-8 bytes, but the optional context on
 * either side is in characters.
 */
function substringBytes(values: readonly Value[], context: EvaluationContext): Value {
  const [value, offsetValue, lengthValue, leftValue, rightValue] = values;
  if (typeof value !== 'string') return wrongType(context, 'SUBSTRING_BYTES');
  const bytes = utf8Encode(value);
  const offset = toInteger(offsetValue!);
  const from = offset < 0 ? Math.max(0, bytes.length + offset) : Math.min(offset, bytes.length);
  const wanted = lengthValue === undefined ? bytes.length : Math.max(0, toInteger(lengthValue));
  const to = Math.min(bytes.length, from + wanted);
  if (isContinuation(bytes, from) || isContinuation(bytes, to)) {
    return wrongType(context, 'SUBSTRING_BYTES', 'start or end lies within a character.');
  }
  const left = leftValue === undefined ? 0 : toInteger(leftValue);
  const right = rightValue === undefined ? left : toInteger(rightValue);
  return utf8Decode(
    bytes.slice(charactersBefore(bytes, from, left), charactersAfter(bytes, to, right)),
  );
}

function isContinuation(bytes: Uint8Array, index: number): boolean {
  return index < bytes.length && (bytes[index]! & 0xc0) === 0x80;
}

function charactersBefore(bytes: Uint8Array, index: number, count: number): number {
  for (let left = count; left > 0 && index > 0; left--) {
    do index--;
    while (index > 0 && isContinuation(bytes, index));
  }
  return index;
}

function charactersAfter(bytes: Uint8Array, index: number, count: number): number {
  for (let left = count; left > 0 && index < bytes.length; left--) {
    do index++;
    while (isContinuation(bytes, index));
  }
  return index;
}

function repeat(values: readonly Value[], context: EvaluationContext): Value {
  const text = toText(values[0]!);
  const count = toInteger(values[1]!);
  const separator = values.length > 2 ? toText(values[2]!) : '';
  if (count < 0) return wrongType(context, 'REPEAT', 'the count must not be negative.');
  if (count === 0) return '';
  // Each UTF-16 unit is at most three bytes.
  const units = text.length * count + separator.length * (count - 1);
  if (units > repeatedBytesMax) {
    return warned(context, 'REPEAT', 'LIMIT_EXCEEDED', 'the result would be larger than 16 MiB.');
  }
  context.charge(units);
  return (text + separator).repeat(count - 1) + text;
}

function toChar(value: Value, context: EvaluationContext): Value {
  const code = typeof value === 'number' ? Math.trunc(value) : -1;
  const isScalar = code >= 0 && code <= 0x10ffff && (code < 0xd800 || code > 0xdfff);
  return isScalar ? String.fromCodePoint(code) : wrongType(context, 'TO_CHAR');
}

// The characters that the TRIM functions remove by default, as in ArangoDB.
const whitespace = '\r\n\t ';

interface Sides {
  readonly start: boolean;
  readonly end: boolean;
}

function trim(
  value: Value,
  characters: Value | undefined,
  sides: Sides,
  context: EvaluationContext,
): string {
  const [text, set] = [toText(value), characters === undefined ? whitespace : toText(characters)];
  return settle(trimInSteps(text, set, sides, context), context);
}

function* trimInSteps(
  text: string,
  characters: string,
  sides: Sides,
  context: EvaluationContext,
): Steps<string> {
  const strip = new Set<string>();
  for (const character of characters) {
    strip.add(character);
    if (context.work(2)) yield;
  }
  let from = 0;
  let to = text.length;
  while (sides.start && from < to) {
    const character = String.fromCodePoint(text.codePointAt(from)!);
    if (!strip.has(character)) break;
    from += character.length;
    if (context.work(2)) yield;
  }
  while (sides.end && to > from) {
    const isPair = to > 1 && isHighSurrogate(text.charCodeAt(to - 2));
    const start = to - (isPair ? 2 : 1);
    if (!strip.has(text.slice(start, to))) break;
    to = start;
    if (context.work(2)) yield;
  }
  return text.slice(from, to);
}

/**
 * Implements TRIM(). Its second argument is either the characters to remove, or a number that selects
 * the ends: 0 for both, 1 for the start, and 2 for the end.
 */
function trimBySecond(values: readonly Value[], context: EvaluationContext): string {
  const [value, second] = values;
  if (typeof second === 'string') return trim(value!, second, { start: true, end: true }, context);
  const how = typeof second === 'number' ? Math.trunc(second) : 0;
  return trim(value!, undefined, { start: how !== 2, end: how !== 1 }, context);
}

export const stringFunctions: readonly AqlFunction[] = [
  define1(
    'CHAR_LENGTH(value) → number',
    'The number of characters of the value as a string.',
    (value) => characterCount(toText(value)),
  ),
  define(
    'CONCAT(value, more*) → string',
    'Concatenates the values as strings, ignoring nulls. Also accepts a single array.',
    concat,
  ),
  define(
    'CONCAT_SEPARATOR(separator, value, more*) → string',
    'Like CONCAT(), with a separator between the values.',
    concatSeparator,
  ),
  define2(
    'LEFT(text, count) → string',
    'The first count characters of the text.',
    (text, count) => {
      const source = toText(text);
      return source.slice(0, unitIndex(source, Math.max(0, toInteger(count))));
    },
  ),
  define2(
    'RIGHT(text, count) → string',
    'The last count characters of the text.',
    (text, count) => {
      const source = toText(text);
      return source.slice(unitIndexFromEnd(source, Math.max(0, toInteger(count))));
    },
  ),
  define(
    'SUBSTRING(text, offset, length?) → string',
    'A substring by character position. A negative offset counts from the end.',
    substring,
  ),
  define(
    'SUBSTRING_BYTES(text, offset, length?, left?, right?) → string',
    'A substring by UTF-8 byte position, with optional characters of context on either side.',
    substringBytes,
  ),
  converting('LOWER', 'Converts to lower case.', (text) => text.toLowerCase()),
  converting('UPPER', 'Converts to upper case.', (text) => text.toUpperCase()),
  define(
    'TRIM(text, characters?) → string',
    'Removes white space or the given characters from both ends. If the second argument is a number, it selects the ends to trim: 0 for both, 1 for the start, 2 for the end.',
    trimBySecond,
  ),
  define(
    'LTRIM(text, characters?) → string',
    'Removes white space or the given characters from the start.',
    (values, context) => trim(values[0]!, values[1], { start: true, end: false }, context),
  ),
  define(
    'RTRIM(text, characters?) → string',
    'Removes white space or the given characters from the end.',
    (values, context) => trim(values[0]!, values[1], { start: false, end: true }, context),
  ),
  define(
    'REPEAT(text, count, separator?) → string',
    'Repeats a text, with an optional separator.',
    repeat,
  ),
  define1('TO_CHAR(code) → string', 'The character of a Unicode code point.', toChar),
];
