import { sha256 } from '@noble/hashes/sha2.js';
import {
  compareStrings,
  utf8Encode,
  isArray,
  type Numeric,
  type Value,
  type ValueObject,
  type Steps,
} from '@themisdb/base';
import type { EvaluationContext } from './contract.ts';
import { countIfSmall, isContainer, isSmall, sortInSteps, textUnits } from './large-value.ts';
import { settle } from './steps.ts';

/**
 * A primitive that represents a value as a Map or Set key. Two keys are equal exactly if their values
 * are equal under AQL's `==`.
 */
export type ValueKey = null | boolean | Numeric | string;

/**
 * The first character of the key of an array or object. A string that happens to start with this
 * character is encoded too, so that it cannot collide with such a key.
 */
const mark = '\u0000';

export function valueKey(value: Value): ValueKey {
  switch (typeof value) {
    case 'object':
      return value === null ? null : shortened(mark + encode(value));
    case 'string':
      return shortened(value.startsWith(mark) ? `${mark}s${value}` : value);
    default:
      return value;
  }
}

/**
 * The longest string that V8 hashes by content. Longer strings are hashed by length, so a set of them
 * takes quadratic time.
 */
const hashedLengthMax = 16_383;

/** Replaces a key that is too long for a hash table by its digest. */
function shortened(key: string): string {
  return key.length <= hashedLengthMax ? key : digestKey(sha256(utf8Encode(key)));
}

function digestKey(digest: Uint8Array): string {
  return `${mark}h${String.fromCharCode(...digest)}`;
}

/** A time-sliced `shortened`. It hashes a long key while it is written, because joining its parts would take long. */
class KeyWriter {
  /** The parts that have not been hashed. Concatenation would leave a rope, which takes much more memory. */
  readonly #parts: string[] = [];
  #length = 0;
  #hash: ReturnType<typeof sha256.create> | undefined;

  get isFull(): boolean {
    return this.#length > hashedLengthMax;
  }

  add(part: string): void {
    this.#parts.push(part);
    this.#length += part.length;
  }

  *flush(context: EvaluationContext): Steps<void> {
    const text = this.#parts.splice(0).join('');
    this.#length = 0;
    this.#hash ??= sha256.create();
    for (let from = 0; from < text.length;) {
      let end = from + hashedLengthMax;
      // A surrogate pair must stay in one piece.
      if ((text.codePointAt(end - 1) ?? 0) > 0xffff) end++;
      this.#hash.update(utf8Encode(text.slice(from, end)));
      if (context.work(Math.min(hashedLengthMax, text.length - from))) yield;
      from = end;
    }
  }

  *finish(context: EvaluationContext): Steps<string> {
    if (this.#hash === undefined && !this.isFull) return this.#parts.join('');
    yield* this.flush(context);
    return digestKey(this.#hash!.digest());
  }
}

/** Whether `valueKey` is cheap enough for this value to need no time slicing. */
function isQuick(value: Value): boolean {
  return typeof value !== 'string' || value.length < hashedLengthMax;
}

/** A time-sliced `valueKey` for values of any size. */
export function keyOf(value: Value, context: EvaluationContext): ValueKey {
  const isAtOnce = isContainer(value) ? countIfSmall(value, context) : isQuick(value);
  return isAtOnce ? valueKey(value) : settle(keyInSteps(value, context), context);
}

/** The work of one access to a large hash table with this key. */
export function hashUnits(key: ValueKey): number {
  return 15 + 64 * textUnits(key);
}

/** The keys of all elements of a list. */
export function* keysOf(list: readonly Value[], context: EvaluationContext): Steps<ValueKey[]> {
  const keys: ValueKey[] = [];
  context.charge(list.length * 8);
  for (const item of list) {
    if (context.work(2 + 4 * textUnits(item))) yield;
    keys.push(
      !isContainer(item) && isQuick(item) ? valueKey(item) : yield* keyInSteps(item, context),
    );
  }
  return keys;
}

function* keyInSteps(value: Value, context: EvaluationContext): Steps<ValueKey> {
  const out = new KeyWriter();
  if (typeof value === 'string') out.add(value.startsWith(mark) ? `${mark}s${value}` : value);
  else {
    out.add(mark);
    yield* encodeInSteps(value, out, context);
  }
  return yield* out.finish(context);
}

/** A time-sliced `encode`. */
function* encodeInSteps(value: Value, out: KeyWriter, context: EvaluationContext): Steps<void> {
  if (out.isFull) yield* out.flush(context);
  if (!isContainer(value) || isSmall(value)) {
    const code = encode(value);
    context.charge(code.length);
    out.add(code);
    if (context.work(4 + (code.length >> 3))) yield;
  } else if (isArray(value)) {
    const length = lengthWithoutNulls(value);
    out.add('[');
    for (let i = 0; i < length; i++) yield* encodeInSteps(value[i]!, out, context);
    out.add(']');
  } else {
    const object = value as ValueObject;
    out.add('{');
    for (const name of yield* sortInSteps(Object.keys(object), compareStrings, context)) {
      const item = object[name]!;
      if (item === null) continue;
      out.add(encode(name));
      yield* encodeInSteps(item, out, context);
    }
    out.add('}');
  }
}

// Every encoding is self-delimiting, so a concatenation of encodings is unambiguous.
function encode(value: Value): string {
  switch (typeof value) {
    case 'boolean':
      return value ? 't' : 'f';
    case 'number':
    case 'bigint':
      // -0 and 0 are equal, and both give "0".
      return `${value};`;
    case 'string':
      return `s${value.length}:${value}`;
    default:
      if (value === null) return 'z';
      return isArray(value) ? encodeArray(value) : encodeObject(value);
  }
}

/** Returns the length of an array without its trailing nulls, because missing elements compare as null. */
function lengthWithoutNulls(values: readonly Value[]): number {
  let length = values.length;
  while (length > 0 && values[length - 1] === null) length--;
  return length;
}

function encodeArray(values: readonly Value[]): string {
  const length = lengthWithoutNulls(values);
  let out = '[';
  for (let i = 0; i < length; i++) out += encode(values[i]!);
  return `${out}]`;
}

/**
 * Encodes an object. Null attributes are omitted and names are sorted, because neither affects equality.
 */
function encodeObject(value: ValueObject): string {
  let out = '{';
  for (const name of Object.keys(value).sort(compareStrings)) {
    const item = value[name]!;
    if (item !== null) out += encode(name) + encode(item);
  }
  return `${out}}`;
}
