import { utf8Encode, type Value } from '@themisdb/base';
import {
  Coded,
  concat,
  Constant,
  Encoded,
  nullNumber,
  Numbers,
  truths,
  type Vector,
} from '@themisdb/columnar';
import { isText, sharedValueOf, unknown, type Kernel } from './kernel.ts';

/** A search takes at most this many steps for each byte. */
const patternLengthMax = 64;

/** Finds a byte string by the algorithm of Horspool. */
class Needle {
  readonly bytes: Uint8Array;
  readonly #shifts: Uint16Array;

  constructor(text: string) {
    const bytes = (this.bytes = utf8Encode(text));
    this.#shifts = new Uint16Array(256).fill(bytes.length);
    for (let i = 0; i < bytes.length - 1; i++) this.#shifts[bytes[i]!] = bytes.length - 1 - i;
  }

  isAt(data: Uint8Array, start: number): boolean {
    const { bytes } = this;
    for (let i = 0; i < bytes.length; i++) if (data[start + i] !== bytes[i]) return false;
    return true;
  }

  /** Returns the end of the first occurrence, or a number above `end`. */
  endIn(data: Uint8Array, start: number, end: number): number {
    const { length } = this.bytes;
    const last = this.bytes[length - 1];
    const shifts = this.#shifts;
    let at = start + length;
    // A short needle would shift by little, and each shift has to wait for the one before.
    if (length < 5)
      while (at <= end && (data[at - 1] !== last || !this.isAt(data, at - length))) at++;
    else
      while (at <= end && (data[at - 1] !== last || !this.isAt(data, at - length)))
        at += shifts[data[at - 1]!]!;
    return at;
  }
}

/** Tests whether texts consist of the parts with anything between them. Without `isStrict`, it declines nulls. */
function matchParts(
  { data, bounds, length }: Encoded,
  parts: readonly string[],
  isStrict: boolean,
  isNegated: boolean,
): Vector | undefined {
  const [first, last] = [new Needle(parts[0]!), new Needle(parts.at(-1)!)];
  const inner = parts.slice(1, -1).flatMap((part) => (part === '' ? [] : new Needle(part)));
  const codes = new Uint16Array(length);
  for (let i = 0; i < length; i++) {
    const start = bounds[2 * i]!;
    if (start < 0 && !isStrict) return undefined;
    const end = bounds[2 * i + 1]! - last.bytes.length;
    let at = start + first.bytes.length;
    const hasEnds = at <= end && first.isAt(data, start) && last.isAt(data, end);
    for (let k = 0; hasEnds && at <= end && k < inner.length; k++)
      at = inner[k]!.endIn(data, at, end);
    codes[i] = start < 0 ? unknown : +((hasEnds && at <= end) !== isNegated);
  }
  return new Coded(codes, truths);
}

export function matchKernel(
  syntax: 'like' | 'contains' | 'prefix',
  isStrict: boolean,
  isNegated = false,
): Kernel {
  return ([texts, given, more]) => {
    const pattern = sharedValueOf(given);
    if (!isText(texts) || more !== undefined || !isPattern(pattern)) return undefined;
    if (syntax === 'like' && (!pattern.includes('%') || /[_\\]/.test(pattern))) return undefined;
    return matchParts(
      texts,
      syntax === 'like'
        ? pattern.split('%')
        : syntax === 'prefix'
          ? [pattern, '']
          : ['', pattern, ''],
      isStrict,
      isNegated,
    );
  };
}

const asciiBuffers = new WeakMap<Uint8Array, boolean>();

function isAscii(data: Uint8Array): boolean {
  if (!asciiBuffers.has(data)) {
    let bits = 0;
    for (let i = 0; i < data.length; i++) bits |= data[i]!;
    asciiBuffers.set(data, bits < 0x80);
  }
  return asciiBuffers.get(data)!;
}

/** Counts characters. @param ofNull The result for null. */
export function lengthKernel(ofNull: number): Kernel {
  return ([texts]) => {
    if (!isText(texts)) return undefined;
    const { data, bounds } = texts;
    const out = new Float64Array(texts.length);
    const isPlain = isAscii(data);
    for (let i = 0; i < out.length; i++) {
      let count = bounds[2 * i + 1]! - bounds[2 * i]!;
      if (!isPlain)
        for (let at = bounds[2 * i]!; at < bounds[2 * i + 1]!; at++)
          count -= +((data[at]! & 0xc0) === 0x80);
      out[i] = bounds[2 * i]! < 0 ? ofNull : count;
    }
    return new Numbers(out);
  };
}

function afterCharacters(data: Uint8Array, start: number, end: number, count: number): number {
  let at = start;
  for (let left = count; left > 0 && at < end; left--)
    for (at++; at < end && (data[at]! & 0xc0) === 0x80;) at++;
  return at;
}

/** @param first The position of the first character, or undefined if the only other operand is the length. */
export function substringKernel(first: number | undefined, isStrict: boolean): Kernel {
  return ([texts, ...rest]) => {
    const given = rest.map(sharedValueOf) as number[];
    if (!isText(texts) || !given.every((each) => Number.isInteger(each) && each < 2 ** 30))
      return undefined;
    const [skipped, count = Infinity] =
      first === undefined ? [0, given[0]] : [given[0]! - first, given[1]];
    if (skipped < 0 || count < 0 || (!isStrict && texts.bounds.includes(-1))) return undefined;
    const bounds = texts.bounds.slice();
    for (let i = 0; i < bounds.length; i += 2) {
      bounds[i] = afterCharacters(texts.data, bounds[i]!, bounds[i + 1]!, skipped);
      if (count < Infinity)
        bounds[i + 1] = afterCharacters(texts.data, bounds[i]!, bounds[i + 1]!, count);
    }
    return new Encoded(texts.data, bounds, texts.codec);
  };
}

/** Removes the padding of `character(n)`. */
export const unpadKernel: Kernel = ([texts]) => {
  if (!isText(texts)) return undefined;
  const bounds = texts.bounds.slice();
  for (let i = 0; i < bounds.length; i += 2)
    while (bounds[i + 1]! > bounds[i]! && texts.data[bounds[i + 1]! - 1] === 0x20) bounds[i + 1]!--;
  return new Encoded(texts.data, bounds, texts.codec);
};

/** `split_part` with a field that counts from the left. */
export const splitPartKernel: Kernel = ([texts, ...rest]) => {
  const [delimiter, field] = rest.map(sharedValueOf);
  if (!isText(texts) || !isPattern(delimiter) || typeof field !== 'number' || field < 1)
    return undefined;
  const needle = new Needle(delimiter);
  const bounds = texts.bounds.slice();
  for (let i = 0; i < bounds.length; i += 2) {
    const end = bounds[i + 1]!;
    for (let n = 1; n < field && bounds[i]! < end; n++)
      bounds[i] = Math.min(end, needle.endIn(texts.data, bounds[i]!, end));
    const next = needle.endIn(texts.data, bounds[i]!, end);
    if (next <= end) bounds[i + 1] = next - needle.bytes.length;
  }
  return new Encoded(texts.data, bounds, texts.codec);
};

/** `strpos` in texts of ASCII. */
export const positionKernel: Kernel = ([texts, given]) => {
  const pattern = sharedValueOf(given);
  if (!isText(texts) || !isPattern(pattern) || !isAscii(texts.data)) return undefined;
  const { data, bounds } = texts;
  const needle = new Needle(pattern);
  const out = new Float64Array(texts.length);
  for (let i = 0; i < out.length; i++) {
    const end = needle.endIn(data, bounds[2 * i]!, bounds[2 * i + 1]!);
    out[i] =
      bounds[2 * i]! < 0
        ? nullNumber
        : end > bounds[2 * i + 1]!
          ? 0
          : end - pattern.length - bounds[2 * i]! + 1;
  }
  return new Numbers(out);
};

/** Changes the case of texts of ASCII. */
export function caseKernel(name: string, isStrict: boolean): Kernel {
  const first = name === 'lower' ? 0x41 : 0x61;
  return ([texts]) => {
    if (!isText(texts) || (!isStrict && texts.bounds.includes(-1))) return undefined;
    const copy = concat([texts]);
    if (!isText(copy) || !isAscii(texts.data)) return undefined;
    const { data } = copy;
    for (let i = 0; i < data.length; i++) data[i]! ^= +((data[i]! - first) >>> 0 < 26) << 5;
    return copy;
  };
}

function isPattern(value: Value | undefined): value is string {
  return typeof value === 'string' && value.length <= patternLengthMax && !/^$|\p{Cs}/u.test(value);
}

/** ILIKE for texts and patterns of ASCII. */
export function foldedMatchKernel(isNegated: boolean): Kernel {
  const [lower, match] = [caseKernel('lower', true), matchKernel('like', true, isNegated)];
  return ([texts, given]) => {
    const pattern = sharedValueOf(given);
    if (!isPattern(pattern) || /[^ -~]/.test(pattern)) return undefined;
    const folded = lower([texts!]);
    return folded && match([folded, new Constant(pattern.toLowerCase(), folded.length)]);
  };
}

/** `right` for texts of ASCII. */
export const suffixKernel: Kernel = ([texts, given]) => {
  const count = sharedValueOf(given);
  if (!isText(texts) || typeof count !== 'number' || count < 0 || !isAscii(texts.data))
    return undefined;
  const bounds = texts.bounds.slice();
  for (let i = 0; i < bounds.length; i += 2)
    bounds[i] = Math.max(bounds[i]!, bounds[i + 1]! - count);
  return new Encoded(texts.data, bounds, texts.codec);
};
