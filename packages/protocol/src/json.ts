import {
  assert,
  fromDouble,
  indexBytes,
  makeObject,
  tryParseInteger,
  utf8Decode,
  type MutableObject,
  type TextPosition,
  type Value,
  type Steps,
} from '@themisdb/base';
import { themisError, type ErrorCode } from './errors.ts';
import { NameTrie, type NameNode } from './json-names.ts';
import { firstLoneSurrogate, firstInvalidUtf8 } from './json-text.ts';
import { keepDigits } from './kept-digits.ts';

/** The limits of the JSON parser. The error message for an exceeded limit includes its value. */
export interface JsonLimits {
  /** Maximum nesting depth of arrays and objects; at most 1,000. */
  readonly depthMax: number;
  /** Maximum number of attributes in one object. */
  readonly attributesMax: number;
  /** Maximum number of arrays, objects and attributes in one text. Each later pass over them takes one step. */
  readonly partsMax?: number;
  /** Whether a fraction keeps the digits that a double would not reproduce. See kept-digits.ts. */
  readonly keepsDigits?: boolean;
}

/** Receives the estimated heap bytes of parsed values, in pieces. It may throw to stop the parser. */
export type ChargeBytes = (bytes: number) => void;

/**
 * Selects the rules of PostgreSQL's JSON types, in which a repeated name replaces the earlier one, and numbers have any
 * precision. It converts each number, except integers of at most 15 digits.
 */
export type ReadNumber = (literal: string) => Value;

export const jsonLimits: JsonLimits = { depthMax: 128, attributesMax: 10_000 };
const depthCeiling = 1000;

/**
 * Parses strict JSON (RFC 8259) into engine values in one pass. Unlike JSON.parse, it rejects input that
 * would silently lose information. `__proto__` is an ordinary name. Errors report a position but never
 * quote the surrounding text.
 *
 * @throws BAD_JSON for a syntax error.
 * @throws BAD_UTF8 for ill-formed bytes or a lone surrogate, even an escaped one.
 * @throws NUMBER_OUT_OF_RANGE for a number outside the range of a double (1e400, or 1e-400, which would
 * become 0), or an integer beyond 64 bits that would lose digits. Decimal fractions are rounded to the
 * nearest double.
 * @throws DUPLICATE_ATTRIBUTE if an object has the same name twice.
 * @throws LIMIT_EXCEEDED if the nesting depth or the number of attributes or parts exceeds `limits`.
 * @example
 * parseJson('{"id": 9007199254740993}'); // { id: 9007199254740993n }
 */
export function parseJson(
  input: string | Uint8Array,
  limits?: Partial<JsonLimits>,
  charge?: ChargeBytes,
  readNumber?: ReadNumber,
): Value {
  const text = typeof input === 'string' ? input : decodeUtf8(input);
  if (typeof input === 'string') checkSurrogates(input);
  return parserFor(limits).parse(text, 0, text.length, charge, readNumber);
}

/** Below this length, in UTF-16 units, a text is parsed in a few milliseconds. */
export const longJsonText: number = 256 * 1024;

/**
 * Like `parseJson`, but yields periodically, so that the caller can let the event loop run while a large
 * text is parsed.
 */
export function* parseJsonInSteps(
  input: string | Uint8Array,
  limits?: Partial<JsonLimits>,
  charge?: ChargeBytes,
): Steps<Value> {
  if (input.length <= longJsonText) return parseJson(input, limits, charge);
  const text = typeof input === 'string' ? input : decodeUtf8(input);
  if (typeof input === 'string') checkSurrogates(input);
  yield;
  // Use a separate parser, because the shared one may be used while this generator is suspended.
  return yield* new JsonParser(limits).parseInSteps(text, charge);
}

const parsers = new WeakMap<Partial<JsonLimits>, JsonParser>();

/**
 * Parsing is synchronous, so callers with the same limits object can share one parser and its name trie.
 */
function parserFor(limits: Partial<JsonLimits> = jsonLimits): JsonParser {
  let parser = parsers.get(limits);
  if (parser === undefined) parsers.set(limits, (parser = new JsonParser(limits)));
  return parser;
}

/** Decodes UTF-8. Throws BAD_UTF8 with the offset of the first invalid byte. */
export function decodeUtf8(bytes: Uint8Array): string {
  try {
    return utf8Decode(bytes);
  } catch {
    const offset = firstInvalidUtf8(bytes);
    throw themisError('BAD_UTF8', {
      message: `the text is not well-formed UTF-8 at byte ${offset}`,
      details: { offset },
    });
  }
}

function checkSurrogates(text: string): void {
  const offset = firstLoneSurrogate(text);
  if (offset === undefined) return;
  throw themisError('BAD_UTF8', {
    message: `the text holds a lone surrogate at offset ${offset}`,
    position: positionOf(text, 0, offset),
  });
}

/** Computes a line and column. Called only when there is an error to report. */
function positionOf(text: string, start: number, offset: number): TextPosition {
  let line = 1;
  let lineStart = start;
  for (
    let at = text.indexOf('\n', start);
    at !== -1 && at < offset;
    at = text.indexOf('\n', at + 1)
  ) {
    line++;
    lineStart = at + 1;
  }
  return { line, column: offset - lineStart + 1, offset: offset - start };
}

/**
 * A reusable parser that caches attribute names, so that many documents of one shape parse faster.
 * The text must be well-formed Unicode (`decodeUtf8` guarantees it). Not reentrant.
 */
export class JsonParser {
  readonly #depthMax: number;
  readonly #attributesMax: number;
  readonly #partsMax: number;
  readonly #keepsDigits: boolean;
  readonly #names = new NameTrie();
  #text = '';
  #start = 0;
  #end = 0;
  #at = 0;
  #charge: ChargeBytes | undefined;
  #readNumber: ReadNumber | undefined;
  #uncharged = 0;
  #parts = 0;
  /**
   * Whether parsed strings are copied. Otherwise V8 represents them as slices of the input, and a single
   * long-lived string would keep the whole input in memory.
   */
  #copiesStrings = false;
  /** The trie position of the current object. Undefined once a name could not be added to the trie. */
  #node: NameNode | undefined;

  constructor(limits?: Partial<JsonLimits>) {
    this.#depthMax = limits?.depthMax ?? jsonLimits.depthMax;
    this.#attributesMax = limits?.attributesMax ?? jsonLimits.attributesMax;
    this.#partsMax = limits?.partsMax ?? Infinity;
    this.#keepsDigits = limits?.keepsDigits === true;
    assert(this.#depthMax <= depthCeiling, () => `depthMax must be at most ${depthCeiling}`);
  }

  /** Parses exactly `text[start, end)`. Error positions are relative to `start`. */
  parse(
    text: string,
    start: number,
    end: number,
    charge?: ChargeBytes,
    readNumber?: ReadNumber,
  ): Value {
    this.#readNumber = readNumber;
    this.#begin(text, start, end, charge);
    try {
      const value = this.#value(this.#next(), 1);
      if (!Number.isNaN(this.#next())) this.#fault('expected the end of the text');
      charge?.(this.#uncharged);
      return value;
    } finally {
      this.#text = '';
      this.#charge = this.#readNumber = undefined;
    }
  }

  #begin(text: string, start: number, end: number, charge: ChargeBytes | undefined): void {
    this.#text = text;
    this.#start = start;
    this.#end = end;
    this.#at = start;
    this.#charge = charge;
    this.#copiesStrings = charge !== undefined && end - start > sharedTextMax;
    this.#uncharged = 2 * (end - start);
    this.#parts = 0;
  }

  #countPart(bytes: number): void {
    if (++this.#parts > this.#partsMax) this.#tooLarge();
    this.#count(bytes);
  }

  #count(bytes: number): void {
    this.#uncharged += bytes;
    if (this.#uncharged < chargedTogether) return;
    this.#charge?.(this.#uncharged);
    this.#uncharged = 0;
  }

  /**
   * Parses a whole text incrementally. The parser must not be used for anything else until it finishes.
   * Open arrays and objects are kept on an explicit stack, so that parsing can pause between any two
   * values.
   */
  *parseInSteps(text: string, charge?: ChargeBytes): Steps<Value> {
    this.#begin(text, 0, text.length, charge);
    const open: OpenValue[] = [];
    let stepEnd = stepUnits;
    for (let code = this.#next(); ; code = this.#next()) {
      if (this.#at >= stepEnd) {
        yield;
        stepEnd = this.#at + stepUnits;
      }
      let value = this.#open(code, open);
      // Completing a value may also complete the enclosing arrays and objects.
      while (value !== undefined) {
        const around = open.at(-1);
        if (around === undefined) {
          if (!Number.isNaN(this.#next())) this.#fault('expected the end of the text');
          charge?.(this.#uncharged);
          return value;
        }
        if (this.#add(value, around)) break;
        value = Array.isArray(around.value) ? withoutSpareCapacity(around.value) : around.value;
        open.pop();
      }
    }
  }

  /** Reads a value. For a non-empty array or object, reads only its start and pushes it onto `open`. */
  #open(code: number, open: OpenValue[]): Value | undefined {
    if (code !== 0x5b && code !== 0x7b) return this.#value(code, open.length + 1);
    if (open.length >= this.#depthMax) this.#tooDeep();
    this.#countPart(containerBytes);
    this.#at++;
    const isArray = code === 0x5b;
    const value = isArray ? [] : makeObject();
    const next = this.#next();
    if (next === (isArray ? 0x5d : 0x7d)) {
      this.#at++;
      return value;
    }
    const opened: OpenValue = { value, name: '', node: this.#names.root, count: 0 };
    open.push(opened);
    if (!isArray) this.#nextName(next, opened);
    return undefined;
  }

  /** Adds a value to the enclosing array or object. Returns false if that container is now complete. */
  #add(value: Value, around: OpenValue): boolean {
    const code = this.#next();
    if (Array.isArray(around.value)) {
      this.#count(elementBytes);
      around.value.push(value);
      if (code !== 0x2c && code !== 0x5d) this.#fault('expected "," or "]"');
      this.#at++;
      return code === 0x2c;
    }
    around.value[around.name] = value;
    if (code !== 0x2c && code !== 0x7d) this.#fault('expected "," or "}"');
    this.#at++;
    if (code === 0x2c) this.#nextName(this.#next(), around);
    return code === 0x2c;
  }

  #nextName(code: number, object: OpenValue): void {
    this.#node = object.node;
    object.name = this.#name(code, object.value as MutableObject, ++object.count);
    object.node = this.#node;
  }

  /** Peeks at the code of the next non-whitespace character. Returns NaN at the end of the text. */
  #next(): number {
    let code = this.#at < this.#end ? this.#text.charCodeAt(this.#at) : NaN;
    while (code === 0x20 || code === 0x0a || code === 0x0d || code === 0x09) {
      this.#at++;
      code = this.#at < this.#end ? this.#text.charCodeAt(this.#at) : NaN;
    }
    return code;
  }

  #value(code: number, depth: number): Value {
    switch (code) {
      case 0x22:
        this.#at++;
        return this.#string();
      case 0x7b:
        return this.#object(depth);
      case 0x5b:
        return this.#array(depth);
      case 0x74:
        return this.#word('true', true);
      case 0x66:
        return this.#word('false', false);
      case 0x6e:
        return this.#word('null', null);
      default:
        return this.#number(code);
    }
  }

  #word(word: string, value: Value): Value {
    const at = this.#at;
    if (at + word.length > this.#end || !this.#text.startsWith(word, at)) {
      this.#fault('expected an object, array, string, number, true, false or null');
    }
    this.#at = at + word.length;
    return value;
  }

  #array(depth: number): Value {
    if (depth > this.#depthMax) this.#tooDeep();
    this.#countPart(containerBytes);
    this.#at++;
    const out: Value[] = [];
    let code = this.#next();
    if (code === 0x5d) {
      this.#at++;
      return out;
    }
    for (;;) {
      this.#count(elementBytes);
      out.push(this.#value(code, depth + 1));
      code = this.#next();
      if (code === 0x5d) break;
      if (code !== 0x2c) this.#fault('expected "," or "]"');
      this.#at++;
      code = this.#next();
    }
    this.#at++;
    return withoutSpareCapacity(out);
  }

  #object(depth: number): Value {
    if (depth > this.#depthMax) this.#tooDeep();
    this.#countPart(containerBytes);
    this.#at++;
    const out = makeObject();
    let code = this.#next();
    if (code === 0x7d) {
      this.#at++;
      return out;
    }
    let node: NameNode | undefined = this.#names.root;
    for (let count = 1; ; count++) {
      this.#node = node;
      const name = this.#name(code, out, count);
      node = this.#node;
      out[name] = this.#value(this.#next(), depth + 1);
      code = this.#next();
      if (code === 0x7d) break;
      if (code !== 0x2c) this.#fault('expected "," or "}"');
      this.#at++;
      code = this.#next();
    }
    this.#at++;
    return out;
  }

  /** Reads the name of the `count`th attribute of `object` and the colon, and advances `#node`. */
  #name(code: number, object: MutableObject, count: number): string {
    if (code !== 0x22) this.#fault('expected an attribute name in double quotes');
    const nameAt = this.#at;
    this.#at++;
    // Compare the predicted name in place, and read the name only if that fails. Names in the trie were
    // checked for duplicates on insertion.
    const node = this.#node;
    const guess = node === undefined ? undefined : node.likely;
    let name: string;
    if (guess !== undefined && this.#text.startsWith(guess.quoted, this.#at)) {
      name = guess.name;
      this.#at += guess.quoted.length;
      this.#node = guess;
    } else {
      name = this.#string();
      const known = this.#names.child(node, name);
      if (known !== undefined) {
        name = known.name;
        this.#node = known;
      } else if (object[name] !== undefined) {
        if (this.#readNumber === undefined) this.#duplicate(nameAt);
        this.#node = undefined;
      } else {
        this.#count(newNameBytes);
        this.#node = this.#names.grow(node, name);
      }
    }
    if (count > this.#attributesMax) this.#tooMany(nameAt);
    this.#countPart(elementBytes + indexBytes(name));
    if (this.#next() !== 0x3a) this.#fault('expected ":"');
    this.#at++;
    return name;
  }

  /** Parses a string, starting after its opening quote. A string without escapes is a slice of the text. */
  #string(): string {
    const text = this.#text;
    const start = this.#at;
    const end = this.#end;
    let at = start;
    for (; at < end; at++) {
      const code = text.charCodeAt(at);
      if (code === 0x22) {
        this.#at = at + 1;
        return this.#own(text.slice(start, at));
      }
      if (code === 0x5c) break;
      if (code < 0x20) {
        this.#at = at;
        this.#fault('a control character in a string must be escaped');
      }
    }
    this.#at = at;
    return this.#escapedString(start);
  }

  #escapedString(start: number): string {
    const text = this.#text;
    let out = '';
    let from = start;
    let escapeCount = 0;
    let done: string[] | undefined;
    for (;;) {
      if (this.#at >= this.#end) this.#fault('expected a closing quote');
      const code = text.charCodeAt(this.#at);
      if (code === 0x22) break;
      if (code < 0x20) this.#fault('a control character in a string must be escaped');
      if (code !== 0x5c) {
        this.#at++;
        continue;
      }
      out += text.slice(from, this.#at) + this.#escape();
      from = this.#at;
      if (++escapeCount % ropePiecesMax > 0) continue;
      const whole = done === undefined ? this.#tryNativeString(start) : undefined;
      if (whole !== undefined) return whole;
      this.#charge?.(escapeBytes * ropePiecesMax);
      (done ??= []).push(flatCopy(out));
      out = '';
    }
    out += text.slice(from, this.#at);
    this.#at++;
    if (done !== undefined) return done.join('') + flatCopy(out);
    return this.#charge === undefined ? out : flatCopy(out);
  }

  /**
   * Reads a string with many escapes by JSON.parse, which is much faster. Returns undefined if the
   * string is invalid, so that the caller finds the position of the error.
   */
  #tryNativeString(start: number): string | undefined {
    const text = this.#text;
    let at = this.#at;
    while (at < this.#end && text.charCodeAt(at) !== 0x22)
      at += text.charCodeAt(at) === 0x5c ? 2 : 1;
    if (at >= this.#end) return undefined;
    let value: string;
    try {
      value = JSON.parse(text.slice(start - 1, at + 1)) as string;
    } catch {
      return undefined;
    }
    if (firstLoneSurrogate(value) !== undefined) return undefined;
    this.#at = at + 1;
    return value;
  }

  #own(slice: string): string {
    return this.#copiesStrings && slice.length >= sliceLengthMin ? flatCopy(slice) : slice;
  }

  /** Reads the escape sequence at `#at` and advances past it. */
  #escape(): string {
    const at = this.#at;
    const letter = at + 1 < this.#end ? this.#text[at + 1]! : '';
    const plain = escapes[letter];
    if (plain !== undefined) {
      this.#at = at + 2;
      return plain;
    }
    if (letter !== 'u')
      this.#fault('an escape must be one of \\" \\\\ \\/ \\b \\f \\n \\r \\t \\uXXXX');
    const unit = this.#hex4(at + 2);
    this.#at = at + 6;
    if (unit < 0xd800 || unit > 0xdfff) return String.fromCharCode(unit);
    const paired =
      unit <= 0xdbff &&
      at + 7 < this.#end &&
      this.#text[at + 6] === '\\' &&
      this.#text[at + 7] === 'u';
    const low = paired ? this.#hex4(at + 8) : 0;
    if (low < 0xdc00 || low > 0xdfff) {
      this.#raise('BAD_UTF8', 'an escaped surrogate has no partner', at);
    }
    this.#at = at + 12;
    return String.fromCharCode(unit, low);
  }

  #hex4(at: number): number {
    let out = 0;
    for (let i = at; i < at + 4; i++) {
      const digit = i < this.#end ? hexDigit(this.#text.charCodeAt(i)) : -1;
      if (digit < 0) {
        this.#at = Math.min(i, this.#end);
        this.#fault('\\u takes four hexadecimal digits');
      }
      out = out * 16 + digit;
    }
    return out;
  }

  #number(first: number): Value {
    const text = this.#text;
    const end = this.#end;
    const start = this.#at;
    let at = start;
    let code = first;
    if (code === 0x2d) code = ++at < end ? text.charCodeAt(at) : NaN;
    if (!isDigit(code)) {
      this.#at = at;
      this.#fault(
        at === start
          ? 'expected an object, array, string, number, true, false or null'
          : 'expected a digit after the minus sign',
      );
    }
    const digitsAt = at;
    let whole = 0;
    do {
      whole = whole * 10 + (code - 0x30);
      code = ++at < end ? text.charCodeAt(at) : NaN;
    } while (isDigit(code));
    const digits = at - digitsAt;
    if (digits > 1 && text.charCodeAt(digitsAt) === 0x30)
      this.#fault('a number has no leading zeros');
    this.#at = at;
    if (code === 0x2e || code === 0x65 || code === 0x45) return this.#fraction(start);
    if (digits <= 15) return digitsAt === start ? whole : -whole;
    return this.#longInteger(text.slice(start, at), start);
  }

  #longInteger(literal: string, start: number): Value {
    if (this.#readNumber !== undefined) return this.#readNumber(literal);
    const value = tryParseInteger(literal);
    if (value !== undefined)
      return this.#keepsDigits && String(value) !== literal ? this.#withDigits(literal) : value;
    if (!Number.isFinite(Number(literal))) this.#raise('NUMBER_OUT_OF_RANGE', tooLarge, start);
    const shown = literal.length > 60 ? `${literal.slice(0, 60)}…` : literal;
    const why = `the integer ${shown} is beyond 64 bits and would lose digits; send it as a string`;
    this.#raise('NUMBER_OUT_OF_RANGE', why, start);
  }

  /** Parses the fraction and exponent of a number. The parser is positioned at the "." or "e". */
  #fraction(start: number): Value {
    const text = this.#text;
    if (text.charCodeAt(this.#at) === 0x2e) {
      this.#at++;
      this.#digits('expected a digit after the decimal point');
    }
    const code = this.#at < this.#end ? text.charCodeAt(this.#at) : NaN;
    if (code === 0x65 || code === 0x45) {
      this.#at++;
      const sign = this.#at < this.#end ? text.charCodeAt(this.#at) : NaN;
      if (sign === 0x2b || sign === 0x2d) this.#at++;
      this.#digits('expected the digits of the exponent');
    }
    const literal = text.slice(start, this.#at);
    if (this.#readNumber !== undefined) return this.#readNumber(literal);
    const value = Number(literal);
    if (this.#keepsDigits && String(value) !== literal) return this.#withDigits(literal);
    if (!Number.isFinite(value)) this.#raise('NUMBER_OUT_OF_RANGE', tooLarge, start);
    if (value === 0 && /^[^eE]*[1-9]/.test(literal)) {
      this.#raise('NUMBER_OUT_OF_RANGE', 'a number other than 0 is too small to be held', start);
    }
    return fromDouble(value);
  }

  #withDigits(literal: string): Value {
    this.#countPart(containerBytes);
    return keepDigits(literal);
  }

  #digits(expectation: string): void {
    const start = this.#at;
    while (this.#at < this.#end && isDigit(this.#text.charCodeAt(this.#at))) this.#at++;
    if (this.#at === start) this.#fault(expectation);
  }

  #fault(expectation: string): never {
    const what = this.#at >= this.#end ? 'unexpected end of input, ' : '';
    this.#raise('BAD_JSON', what + expectation, this.#at);
  }

  #duplicate(at: number): never {
    this.#raise('DUPLICATE_ATTRIBUTE', 'an object names the same attribute twice', at);
  }

  #tooDeep(): never {
    const message = `arrays and objects may be nested ${this.#depthMax} deep`;
    this.#raise('LIMIT_EXCEEDED', message, this.#at, { limit: 'depth', max: this.#depthMax });
  }

  #tooMany(at: number): never {
    const message = `an object may have ${this.#attributesMax} attributes`;
    this.#raise('LIMIT_EXCEEDED', message, at, { limit: 'attributes', max: this.#attributesMax });
  }

  #tooLarge(): never {
    const message = `a text may have ${this.#partsMax} arrays, objects and attributes in all; send it in smaller parts`;
    this.#raise('LIMIT_EXCEEDED', message, this.#at, { limit: 'parts', max: this.#partsMax });
  }

  #raise(code: ErrorCode, why: string, at: number, details?: Record<string, unknown>): never {
    const position = positionOf(this.#text, this.#start, Math.min(at, this.#end));
    throw themisError(code, {
      message: `JSON at line ${position.line}, column ${position.column}: ${why}`,
      position,
      ...(details === undefined ? {} : { details }),
    });
  }
}

/** An array or object whose end is still to be read. */
interface OpenValue {
  readonly value: Value[] | MutableObject;
  /** For objects: the name of the next value, its trie node, and the number of attributes so far. */
  name: string;
  node: NameNode | undefined;
  count: number;
}

/** Trims spare capacity. V8 grows an array to 17 slots, but most arrays hold only a few elements. */
function withoutSpareCapacity(list: Value[]): Value[] {
  return list.length <= 8 ? list.slice() : list;
}

/**
 * Copies a string into its own contiguous memory, so that V8 keeps no reference to the strings from
 * which it was cut or concatenated.
 */
function flatCopy(text: string): string {
  return ` ${text}`.slice(1);
}

/**
 * The minimum length at which V8 represents a substring as a slice. Shorter substrings are always
 * copied.
 */
const sliceLengthMin = 13;
const sharedTextMax = 8 * 1024;
/**
 * The number of concatenations after which a string with many escapes is flattened. Each piece of a V8
 * rope takes at least 32 bytes.
 */
const ropePiecesMax = 4096;

// Estimated heap sizes in V8. The size of an element covers its slot, and a boxed number or a string
// header.
const containerBytes = 48;
const elementBytes = 24;
const newNameBytes = 96;
/** The garbage of an escape in a string that JSON.parse cannot read. */
const escapeBytes = 8;
const chargedTogether = 64 * 1024;

/** Characters read between two pauses: about a millisecond's work. */
const stepUnits = 32 * 1024;

const tooLarge = 'a number is beyond the range of a double (about 1.8e308)';

const escapes: Readonly<Record<string, string | undefined>> = Object.assign(
  Object.create(null) as Record<string, string>,
  { '"': '"', '\\': '\\', '/': '/', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t' },
);

function isDigit(code: number): boolean {
  return code >= 0x30 && code <= 0x39;
}

function hexDigit(code: number): number {
  if (code >= 0x30 && code <= 0x39) return code - 0x30;
  const lower = code | 0x20;
  return lower >= 0x61 && lower <= 0x66 ? lower - 0x57 : -1;
}
