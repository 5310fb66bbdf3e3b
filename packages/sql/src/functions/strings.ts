/** The string operators and functions (manual, section 9.4). */
import { utf8Encode, type Value } from '@themisdb/base';
import type { SqlContext, SqlType } from '../contract.ts';
import { sqlError } from '../errors.ts';
import { parseQualifiedName, quoteIdentifier, quoteLiteral } from '../identifiers.ts';
import { stable, takesNulls, total, type Library } from '../routines/definition.ts';
import { findCast } from '../types/casts.ts';
import { invalidParameter } from '../types/define.ts';
import { types } from '../types/registry.ts';
import { characterCount, sliceCharacters, trimPadding } from '../types/strings.ts';

/** The longest string that a function builds. JavaScript allows about twice as much. */
const lengthMax = 2 ** 28;
const chargedFrom = 4_096;

/** Accounts for a string before it is built. */
export function reserve(length: number, context: SqlContext): void {
  if (length > lengthMax) throw sqlError('54000', 'requested length too large');
  if (length >= chargedFrom) context.charge(2 * length);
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

/** Changes the case of each character on its own, as the C library does, so that ß stays ß. */
function mapCase(text: string, map: (text: string) => string): string {
  if (!/[^\0-\x7f]/.test(text)) return map(text);
  return text.replace(/[^]/gu, (character) =>
    map(character).length === character.length ? map(character) : character,
  );
}

export const lower = (text: string): string => mapCase(text, (part) => part.toLowerCase());
const upper = (text: string): string => mapCase(text, (part) => part.toUpperCase());

/** The bounds for `slice` of a substring that starts at a position counted from 1. */
export function substringBounds(start: number, count: number | undefined): [number, number] {
  if (count !== undefined && count < 0)
    throw sqlError('22011', 'negative substring length not allowed');
  return [Math.max(0, start - 1), count === undefined ? Infinity : Math.max(0, start - 1 + count)];
}

function position(text: string, wanted: string): number {
  const at = text.indexOf(wanted);
  return at < 0 ? 0 : characterCount(text.slice(0, at)) + 1;
}

function trim(text: string, characters: string, left: boolean, right: boolean): string {
  const all = /[\ud800-\udbff]/.test(characters) ? [...text] : text;
  let [start, end] = [0, all.length];
  if (left) while (start < end && characters.includes(all[start]!)) start++;
  if (right) while (end > start && characters.includes(all[end - 1]!)) end--;
  return typeof all === 'string' ? all.slice(start, end) : all.slice(start, end).join('');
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
  reserve(length, context);
  const size = characterCount(fill);
  const padding =
    fill.repeat(Math.floor(missing / size)) + sliceCharacters(fill, 0, missing % size);
  return isLeft ? padding + text : text + padding;
}

type SplitArguments = readonly [string | null, string | null, (string | null)?];

function split([text, separator, nullText]: SplitArguments, context: SqlContext): Value[] | null {
  if (text === null) return null;
  if (text === '') return [];
  reserve(separator === null ? 8 * text.length : text.length, context);
  const parts = separator === null ? [...text] : separator === '' ? [text] : text.split(separator);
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
  let length = 0;
  return template.replace(
    /%(?:%|(?:(\d+)\$)?(-*)(?:(\*)(?:(\d+)\$)?|(\d+))?([^]?))/g,
    (whole, ...groups: (string | undefined)[]) => {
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
      if ((length += padded.length) > lengthMax) reserve(length, context);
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
  library.define<[string, string]>('|| textcat(text, text) → text', (args, context) =>
    concatenate(args[0], args[1], context),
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
  library.define<[string]>('quote_ident(text) → text', ([text]) => quoteIdentifier(text), total);
  for (const type of ['text', 'anyelement']) {
    const quote = ({ parameters }: { parameters: readonly SqlType[] }) => {
      const cast = textCast(parameters[0]!);
      return ([value]: [Value], context: SqlContext) =>
        value === null ? 'NULL' : quoteLiteral(cast(value, context));
    };
    library.generic(`quote_literal(${type}) → text`, quote, stable);
    library.generic(`quote_nullable(${type}) → text`, quote, { ...stable, ...takesNulls });
  }
  library.define<[string, boolean?]>('parse_ident(text, bool?) → text[]', ([text, isStrict]) =>
    parseQualifiedName(text, isStrict),
  );
}

function normalForm(name: string): string {
  if (/^NFK?[CD]$/i.test(name)) return name.toUpperCase();
  throw invalidParameter(`invalid normalization form: ${name}`);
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
  library.define<[string]>('unistr(text) → text', ([text]) => unescapeUnicode(text));
  defineConcatenation(library);
  defineQuoting(library);
  const unary: Readonly<Record<string, (text: string) => Value>> = {
    'length char_length character_length(text) → int4': characterCount,
    'length char_length character_length(bpchar) → int4': (text) =>
      characterCount(trimPadding(text)),
    'octet_length(text) → int4': (text) => utf8Encode(text).length,
    'octet_length(bpchar) → int4': (text) => utf8Encode(text).length,
    'bit_length(text) → int4': (text) => 8 * utf8Encode(text).length,
    'lower(text) → text': lower,
    'upper(text) → text': upper,
    'initcap(text) → text': (text) => lower(text).replace(/(?<![\p{L}\p{N}])\p{L}/gu, upper),
    'reverse(text) → text': (text) => [...text].reverse().join(''),
    'ascii(text) → int4': (text) => text.codePointAt(0) ?? 0,
  };
  for (const [signature, compute] of Object.entries(unary))
    library.define<[string]>(signature, (args) => compute(args[0]), total);

  library.define<[number]>('chr(int4) → text', ([code]) => {
    if (code < 0) throw invalidParameter('character number must be positive');
    if (code === 0) throw sqlError('54000', 'null character not permitted');
    if (code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff))
      throw sqlError('54000', `requested character not valid for encoding: ${code}`);
    return String.fromCodePoint(code);
  });
  library.define<[string, number, number?]>(
    'substring substr(text, int4, int4?) → text',
    ([text, start, count]) => sliceCharacters(text, ...substringBounds(start, count)),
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
    ([text, count]) => sliceCharacters(text, 0, count),
    total,
  );
  library.define<[string, number]>(
    'right(text, int4) → text',
    ([text, count]) => (count === 0 ? '' : sliceCharacters(text, -count)),
    total,
  );
  library.define<[string, string]>(
    'position strpos(text, text) → int4',
    ([text, wanted]) => position(text, wanted),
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
      ([text, characters = ' ']) => trim(text, characters, name !== 'rtrim', name !== 'ltrim'),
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
    ([text, from, to], context) => (from === '' ? text : joined(text.split(from), to, context)),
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
    total,
  );
  library.define<[string, string, number]>(
    'split_part(text, text, int4) → text',
    ([text, separator, index]) => {
      if (index === 0) throw invalidParameter('field position must not be zero');
      return (
        (separator === '' ? [text] : text.split(separator)).at(index > 0 ? index - 1 : index) ?? ''
      );
    },
  );
  library.define('string_to_array(text, text, text?) → text[]', split, takesNulls);
  library.define<SplitArguments>(
    'string_to_table(text, text, text?) → setof text',
    (args, context) => split(args, context) ?? [],
    takesNulls,
  );
  library.define<[string, string?]>('normalize(text, text?) → text', ([text, form = 'NFC']) =>
    text.normalize(normalForm(form)),
  );
  library.define<[string, string?]>(
    'is_normalized(text, text?) → bool',
    ([text, form = 'NFC']) => text.normalize(normalForm(form)) === text,
  );
}
