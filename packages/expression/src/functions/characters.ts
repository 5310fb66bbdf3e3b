import type { Steps } from '@themisdb/base';
import type { EvaluationContext } from '../runtime/contract.ts';

// Characters are Unicode code points; JavaScript strings count UTF-16 units, which differ past
// U+FFFF. Strings are well formed, so a high surrogate is always followed by a low one.

const beyondBmp = /[\ud800-\udbff]/;

export function isHighSurrogate(unit: number): boolean {
  return unit >= 0xd800 && unit <= 0xdbff;
}

export function characterCount(text: string): number {
  if (!beyondBmp.test(text)) return text.length;
  let count = text.length;
  for (let i = 0; i < text.length; i++) if (isHighSurrogate(text.charCodeAt(i))) count--;
  return count;
}

/**
 * Returns the UTF-16 index that lies `position` characters after the index `from`, or the length of the
 * text if it is too short.
 */
export function unitIndex(text: string, position: number, from = 0): number {
  if (!beyondBmp.test(text)) return Math.min(text.length, from + position);
  let index = from;
  for (let left = position; left > 0 && index < text.length; left--) {
    index += isHighSurrogate(text.charCodeAt(index)) ? 2 : 1;
  }
  return index;
}

/** Returns the UTF-16 index that lies `count` characters before the end, or 0 if the text is too short. */
export function unitIndexFromEnd(text: string, count: number): number {
  if (!beyondBmp.test(text)) return Math.max(0, text.length - count);
  return unitIndex(text, Math.max(0, characterCount(text) - count));
}

/** The number of characters before a UTF-16 index. */
export function characterPosition(text: string, index: number): number {
  return characterCount(text.slice(0, index));
}

/** Splits a text into characters, and returns at most `limit` of them. */
export function* charactersOf(
  text: string,
  limit: number,
  context: EvaluationContext,
): Steps<string[]> {
  const out: string[] = [];
  context.charge(Math.min(text.length, limit) * 8);
  for (const character of text) {
    if (out.length >= limit) break;
    if (context.work(1)) yield;
    // V8 interns single-character strings only for Latin-1, so any other character allocates memory.
    if (character > 'ÿ') context.charge(24);
    out.push(character);
  }
  return out;
}

export function* codePoints(text: string, context: EvaluationContext): Steps<number[]> {
  const out: number[] = [];
  context.charge(text.length * 8);
  for (const character of text) {
    if (context.work(1)) yield;
    out.push(character.codePointAt(0)!);
  }
  return out;
}

const pieceUnits = 0x10000;

/**
 * Converts a string in chunks. Chunks end between two ASCII characters where possible, so that they split neither
 * surrogate pairs nor letters whose case mapping depends on the end of a word.
 */
export function* convertInPieces(
  text: string,
  convert: (piece: string) => string,
  context: EvaluationContext,
): Steps<string> {
  let out = '';
  for (let from = 0; from < text.length;) {
    const to = pieceEnd(text, from + pieceUnits);
    const piece = convert(text.slice(from, to));
    context.charge(2 * piece.length);
    out += piece;
    from = to;
    if (context.work(piece.length >> 2)) yield;
  }
  return out;
}

function pieceEnd(text: string, wanted: number): number {
  const isAscii = (at: number): boolean => text.charCodeAt(at) < 0x80;
  for (let at = wanted; at < Math.min(text.length, wanted + pieceUnits); at++) {
    if (isAscii(at - 1) && isAscii(at)) return at;
  }
  const end = wanted + pieceUnits;
  return end < text.length && isHighSurrogate(text.charCodeAt(end - 1)) ? end + 1 : end;
}
