/** The string operators and functions (manual, section 9.4). */
import {
  indexOfText,
  isNormalizable,
  marksInRowMax,
  nativeSearchMax,
  normalizeText,
  utf8Encode,
  type Value,
} from '@themisdb/base';
import { chargedBytesMin, elementUnits, spend, spendingMeter } from '../budget.ts';
import type { SqlContext, SqlType } from '../contract.ts';
import { sqlError } from '../errors.ts';
import { parseQualifiedName, quoteIdentifier, quoteLiteral } from '../identifiers.ts';
import {
  fast,
  shallow,
  slow,
  stable,
  takesNulls,
  total,
  type Library,
} from '../routines/definition.ts';
import { findCast } from '../types/casts.ts';
import { invalidParameter, quoted } from '../types/define.ts';
import { types } from '../types/registry.ts';
import { characterCount, sliceCharacters, trimPadding, foldCase } from '../types/strings.ts';

/** The longest string that a function builds. JavaScript allows about twice as much. */
const lengthMax = 2 ** 28;

/** @throws 54000 */
export function mustFitText(length: number): void {
  if (length > lengthMax) throw sqlError('54000', 'requested length too large');
}

/** Accounts for a string before it is built. */
export function reserve(length: number, context: SqlContext): void {
  mustFitText(length);
  if (length >= chargedBytesMin) context.charge(2 * length);
}

export function joined(parts: readonly string[], separator: string, context: SqlContext): string {
  reserve(
    parts.reduce((length, part) => length + part.length + separator.length, 0),
    context,
  );
  return parts.join(separator);
}

export function concatenate(a: string, b: string, context: SqlContext): string {
  reserve(a.length + b.length, context);
  return a + b;
}

/** Converts each character on its own, as the C library does, so that ß stays ß. */
function upper(text: string, context: SqlContext): string {
  const whole = text.toUpperCase();
  if (whole.length === text.length) return whole;
  spend(context, elementUnits * text.length);
  return text.replace(/[^]/gu, (character) =>
    character.toUpperCase().length === character.length ? character.toUpperCase() : character,
  );
}

/** Like `indexOf`, within the budget of the call. */
export function findText(text: string, wanted: string, from: number, context: SqlContext): number {
  if (wanted.length <= nativeSearchMax) return indexOfText(text, wanted, from);
  return indexOfText(text, wanted, from, spendingMeter(context, 6));
}

/** Like `split`, within the budget of the call. An empty separator splits nothing. */
function splitText(text: string, separator: string, context: SqlContext): string[] {
  if (separator === '') return [text];
  const parts: string[] = [];
  for (let from = 0; ;) {
    spend(context, elementUnits / 2);
    const at = findText(text, separator, from, context);
    parts.push(text.slice(from, at < 0 ? undefined : at));
    if (at < 0) return parts;
    from = at + separator.length;
  }
}

/** The bounds for `slice` of a substring that starts at a position counted from 1. */
export function substringBounds(start: number, count: number | undefined): [number, number] {
  if (count !== undefined && count < 0)
    throw sqlError('22011', 'negative substring length not allowed');
  return [Math.max(0, start - 1), count === undefined ? Infinity : Math.max(0, start - 1 + count)];
}

/** For the `fast` routines, which only stay fast while each character takes one byte and no padding has to be skipped. */
function scanned(text: string, context: SqlContext): string {
  if (text.length >= chargedBytesMin && (text.endsWith('  ') || /[^\0-\xff]/.test(text)))
    spend(context, (3 / 4) * text.length);
  return text;
}

function position(text: string, wanted: string, context: SqlContext): number {
  const at = findText(text, wanted, 0, context);
  return at < 0 ? 0 : characterCount(text.slice(0, at)) + 1;
}

function trim(
  text: string,
  characters: string,
  left: boolean,
  right: boolean,
  context: SqlContext,
): string {
  spend(context, 2 * characters.length);
  const removed = new Set<number | undefined>();
  for (const character of characters) removed.add(character.codePointAt(0));
  const widthAt = (at: number): number => ((text.codePointAt(at) ?? 0) > 0xffff ? 2 : 1);
  let [start, end] = [0, text.length];
  let count = 0;
  const isRemoved = (at: number): boolean => {
    if (++count % 1_024 === 0) spend(context, 2 * 1_024);
    return removed.has(text.codePointAt(at));
  };
  if (left) while (start < end && isRemoved(start)) start += widthAt(start);
  if (right) while (end > start && isRemoved(end - widthAt(end - 2))) end -= widthAt(end - 2);
  return text.slice(start, end);
}

function pad(
  text: string,
  length: number,
  fill: string,
  isLeft: boolean,
  context: SqlContext,
): string {
  const missing = length - characterCount(text);
  if (missing <= 0 || fill === '') return sliceCharacters(text, 0, Math.max(0, length));
  const size = characterCount(fill);
  reserve(Math.ceil((length * fill.length) / size), context);
  const padding =
    fill.repeat(Math.floor(missing / size)) + sliceCharacters(fill, 0, missing % size);
  return isLeft ? padding + text : text + padding;
}

type SplitArguments = readonly [string | null, string | null, (string | null)?];

function split([text, separator, nullText]: SplitArguments, context: SqlContext): Value[] | null {
  if (text === null) return null;
  if (text === '') return [];
  if (separator === null) spend(context, elementUnits * text.length);
  const parts = separator === null ? [...text] : splitText(text, separator, context);
  return parts.map((part) => (part === nullText ? null : part));
}

/** The texts of the arguments of a variadic function. */
function outputs(
  parameters: readonly SqlType[],
  args: readonly Value[],
  context: SqlContext,
): (string | null)[] {
  return args.map((arg, i) => (arg === null ? null : parameters[i]!.output(arg, context)));
}

function format(template: string, args: readonly (string | null)[], context: SqlContext): string {
  let next = 0;
  const take = (index: string | undefined): string | null => {
    if (index !== undefined) next = Number(index) - 1;
    if (next < 0)
      throw invalidParameter('format specifies argument 0, but arguments are numbered from 1');
    if (next >= args.length) throw invalidParameter('too few arguments for format()');
    return args[next++]!;
  };
  spend(context, 4 * template.length);
  let length = 0;
  return template.replace(
    /%(?:%|(?:(\d+)\$)?(-*)(?:(\*)(?:(\d+)\$)?|(\d+))?([^]?))/g,
    (whole, ...groups: (string | undefined)[]) => {
      spend(context, 4 * elementUnits);
      if (whole === '%%') return '%';
      const [index, flags, star, widthIndex, digits, letter] = groups;
      if (letter === '') throw invalidParameter('unterminated format() type specifier');
      if (!'sIL'.includes(letter!))
        throw invalidParameter(`unrecognized format() type specifier "${letter}"`);
      const width = types.int4.input(
        (star === undefined ? digits : take(widthIndex)) ?? '0',
        context,
      ) as number;
      const value = take(index);
      spend(context, (value?.length ?? 0) * (letter === 's' ? 1 / 8 : 4));
      if (value === null && letter === 'I')
        throw sqlError('22004', 'null values cannot be formatted as an SQL identifier');
      const text =
        letter === 'I'
          ? quoteIdentifier(value!)
          : letter === 's'
            ? (value ?? '')
            : value === null
              ? 'NULL'
              : quoteLiteral(value);
      const padded = pad(
        text,
        Math.max(Math.abs(width), characterCount(text)),
        ' ',
        flags === '' && width > 0,
        context,
      );
      mustFitText((length += padded.length));
      reserve(padded.length, context);
      return padded;
    },
  );
}

function textCast(type: SqlType): (value: Value, context: SqlContext) => string {
  const { convert = (value: Value) => value } = findCast(type, types.text, 'explicit')!;
  return (value, context) => convert(value, context) as string;
}

function defineConcatenation(library: Library): void {
  library.define<[string, string]>(
    '|| textcat(text, text) → text',
    (args, context) => concatenate(args[0], args[1], context),
    shallow,
  );
  for (const operands of ['text, anynonarray', 'anynonarray, text']) {
    library.generic(
      `||(${operands}) → text`,
      ({ parameters }) => {
        const [left, right] = parameters.map(textCast);
        return ([a, b], context) => concatenate(left!(a!, context), right!(b!, context), context);
      },
      stable,
    );
  }
  const flags = { ...stable, ...takesNulls };
  library.generic(
    'concat(variadic any) → text',
    ({ parameters }) =>
      (args, context) =>
        joined(
          outputs(parameters, args, context).filter((part) => part !== null),
          '',
          context,
        ),
    flags,
  );
  library.generic(
    'concat_ws(text, variadic any) → text',
    ({ parameters }) =>
      (args, context) => {
        const [separator, ...parts] = outputs(parameters, args, context);
        return separator === null
          ? null
          : joined(
              parts.filter((part) => part !== null),
              separator!,
              context,
            );
      },
    flags,
  );
  library.generic(
    'format(text, variadic any?) → text',
    ({ parameters }) =>
      (args, context) => {
        const [template, ...rest] = outputs(parameters, args, context);
        return template === null ? null : format(template!, rest, context);
      },
    flags,
  );
}

function defineQuoting(library: Library): void {
  library.define<[string]>('quote_ident(text) → text', ([text]) => quoteIdentifier(text), slow);
  for (const type of ['text', 'anyelement']) {
    const quote = ({ parameters }: { parameters: readonly SqlType[] }) => {
      const cast = textCast(parameters[0]!);
      return ([value]: [Value], context: SqlContext) =>
        value === null ? 'NULL' : quoteLiteral(cast(value, context));
    };
    library.generic(`quote_literal(${type}) → text`, quote, { ...stable, ...slow });
    library.generic(`quote_nullable(${type}) → text`, quote, { ...stable, ...takesNulls, ...slow });
  }
  library.define<[string, boolean?]>(
    'parse_ident(text, bool?) → text[]',
    ([text, isStrict]) => parseQualifiedName(text, isStrict),
    slow,
  );
}

function normalize(text: string, form: string, context: SqlContext): string {
  if (!/^NFK?[CD]$/i.test(form))
    throw invalidParameter(`invalid normalization form: ${quoted(form)}`);
  if (!/[^\0-\x7f]/.test(text)) return text;
  // One character can become eighteen.
  spend(context, 8 * text.length);
  if (!isNormalizable(text))
    throw sqlError('54000', `cannot normalize more than ${marksInRowMax} combining marks in a row`);
  return normalizeText(text, form.toUpperCase() as 'NFC');
}

/** Evaluates the escapes of `unistr`. */
function unescapeUnicode(text: string): string {
  const escapes = /\\(?:(\\)|u?([\da-fA-F]{4})|\+([\da-fA-F]{6})|U([\da-fA-F]{8}))?/g;
  const result = text.replace(escapes, (whole, backslash?: string) => {
    if (backslash !== undefined) return backslash;
    if (whole.length === 1) throw sqlError('42601', 'invalid Unicode escape');
    const code = Number.parseInt(whole.replace(/^\\[uU+]?/, ''), 16);
    if (code > 0 && code <= 0x10ffff) return String.fromCodePoint(code);
    throw sqlError('22023', `invalid Unicode code point: ${code.toString(16).toUpperCase()}`);
  });
  if (/\p{Surrogate}/u.test(result)) throw sqlError('42601', 'invalid Unicode surrogate pair');
  return result;
}

export function defineStrings(library: Library): void {
  library.define<[string]>('unistr(text) → text', ([text]) => unescapeUnicode(text), slow);
  defineConcatenation(library);
  defineQuoting(library);
  const unary: Readonly<Record<string, (text: string) => Value>> = {
    'length char_length character_length(text) → int4': characterCount,
    'length char_length character_length(bpchar) → int4': (text) =>
      characterCount(trimPadding(text)),
    'ascii(text) → int4': (text) => text.codePointAt(0) ?? 0,
  };
  for (const [signature, compute] of Object.entries(unary))
    library.define<[string]>(
      signature,
      (args, context) => compute(scanned(args[0], context)),
      fast,
    );
  for (const [signature, factor] of [
    ['octet_length(text)', 1],
    ['octet_length(bpchar)', 1],
    ['bit_length(text)', 8],
  ] as const)
    library.define<[string]>(`${signature} → int4`, ([text]) => factor * utf8Encode(text).length, {
      passes: 1 / 2,
    });
  library.define<[string]>('lower(text) → text', (args) => foldCase(args[0]));
  library.define<[string]>('upper(text) → text', (args, context) => upper(args[0], context));
  library.define<[string]>(
    'initcap(text) → text',
    ([text], context) =>
      foldCase(text).replace(/(?<![\p{L}\p{N}])\p{L}/gu, (first) => upper(first, context)),
    { passes: 16 },
  );
  library.define<[string]>('reverse(text) → text', ([text]) => [...text].reverse().join(''), slow);

  library.define<[number]>('chr(int4) → text', ([code]) => {
    if (code < 0) throw invalidParameter('character number must be positive');
    if (code === 0) throw sqlError('54000', 'null character not permitted');
    if (code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff))
      throw sqlError('54000', `requested character not valid for encoding: ${code}`);
    return String.fromCodePoint(code);
  });
  library.define<[string, number, number?]>(
    'substring substr(text, int4, int4?) → text',
    ([text, start, count], context) =>
      sliceCharacters(scanned(text, context), ...substringBounds(start, count)),
    fast,
  );
  library.define<[string, string, number, number?]>(
    'overlay(text, text, int4, int4?) → text',
    ([text, insert, start, count = characterCount(insert)]) =>
      sliceCharacters(text, ...substringBounds(1, start - 1)) +
      insert +
      sliceCharacters(text, Math.max(0, start - 1 + count)),
  );
  library.define<[string, number]>(
    'left(text, int4) → text',
    ([text, count], context) => sliceCharacters(scanned(text, context), 0, count),
    fast,
  );
  library.define<[string, number]>(
    'right(text, int4) → text',
    ([text, count], context) =>
      count === 0 ? '' : sliceCharacters(scanned(text, context), -count),
    fast,
  );
  library.define<[string, string]>(
    'position strpos(text, text) → int4',
    ([text, wanted], context) => position(text, wanted, context),
    total,
  );
  library.define<[string, string]>(
    'starts_with ^@(text, text) → bool',
    ([text, prefix]) => text.startsWith(prefix),
    total,
  );
  for (const name of ['btrim', 'ltrim', 'rtrim'])
    library.define<[string, string?]>(
      `${name}(text, text?) → text`,
      ([text, characters = ' '], context) =>
        trim(text, characters, name !== 'rtrim', name !== 'ltrim', context),
      total,
    );
  for (const name of ['lpad', 'rpad'])
    library.define<[string, number, string?]>(
      `${name}(text, int4, text?) → text`,
      ([text, length, fill = ' '], context) => pad(text, length, fill, name === 'lpad', context),
    );
  library.define<[string, number]>('repeat(text, int4) → text', ([text, count], context) => {
    reserve(text.length * count, context);
    return text.repeat(Math.max(0, count));
  });
  library.define<[string, string, string]>(
    'replace(text, text, text) → text',
    ([text, from, to], context) =>
      from === '' ? text : joined(splitText(text, from, context), to, context),
  );
  library.define<[string, string, string]>(
    'translate(text, text, text) → text',
    ([text, from, to]) => {
      const targets = [...to];
      const map = new Map(
        [...from].map((character, i) => [character, targets[i] ?? ''] as const).reverse(),
      );
      return text.replace(/[^]/gu, (character) => map.get(character) ?? character);
    },
    slow,
  );
  library.define<[string, string, number]>(
    'split_part(text, text, int4) → text',
    ([text, separator, index], context) => {
      if (index === 0) throw invalidParameter('field position must not be zero');
      return splitText(text, separator, context).at(index > 0 ? index - 1 : index) ?? '';
    },
  );
  library.define('string_to_array(text, text, text?) → text[]', split, takesNulls);
  library.define<SplitArguments>(
    'string_to_table(text, text, text?) → setof text',
    (args, context) => split(args, context) ?? [],
    takesNulls,
  );
  library.define<[string, string?]>(
    'normalize(text, text?) → text',
    ([text, form = 'NFC'], context) => normalize(text, form, context),
  );
  library.define<[string, string?]>(
    'is_normalized(text, text?) → bool',
    ([text, form = 'NFC'], context) => normalize(text, form, context) === text,
  );
}
