import type { Meter, Steps } from '@themisdb/base';
import { unitsOfToken, type Analyzer, type Token } from './analyzer.ts';
import { CharacterClass, classAt } from './characters.ts';
import type { LeafMatcher, Pattern, PhrasePart } from './leaf.ts';
import { acceptsWord, exactly, type TermTest } from './term-test.ts';

/** A range of a text, in UTF-16 units. */
export interface TextRange {
  readonly start: number;
  readonly end: number;
}

/**
 * Finds the ranges of a text that match a search, sorted and without overlaps. A phrase produces one
 * range per word, unless the caller asks for phrases to be joined. Words with no space between them, as
 * in Chinese, share one range.
 */
export function* matchRangesOf(
  text: string,
  pattern: Pattern,
  {
    analyzer,
    joinsPhrases = false,
  }: { readonly analyzer: Analyzer; readonly joinsPhrases?: boolean },
  meter: Meter,
): Steps<readonly TextRange[]> {
  const tokens: Token[] = [];
  for (const token of analyzer.tokens(text)) {
    if (meter.work(unitsOfToken(token))) yield;
    if (typeof token === 'number') continue;
    tokens.push(token);
    meter.charge(96 + token.term.length);
  }
  meter.charge(4 * text.length);
  // For each start offset, the end of the longest match.
  const ends = new Int32Array(text.length);
  const add = (start: number, end: number): void => {
    if (end > ends[start]!) ends[start] = end;
  };
  for (const leaf of pattern.leaves) {
    if (leaf.isExcluded === true || leaf.isOptional === true) continue;
    for (const parts of phrasesOf(leaf)) {
      yield* eachOccurrence(parts, tokens, meter, (words) => {
        if (joinsPhrases && parts.length > 1) add(words[0]!.start, words.at(-1)!.end);
        else for (const { start, end } of words) add(start, end);
      });
    }
  }
  return yield* merged(ends, joinsPhrases ? 0 : 1, meter);
}

/**
 * Returns the phrases that one element of a search pattern can match. A single word is treated as a
 * phrase of length one.
 */
function phrasesOf(leaf: LeafMatcher): readonly (readonly PhrasePart[])[] {
  if (leaf.type === 'scalar' || leaf.type === 'positions') return [];
  if (leaf.type === 'either') return leaf.alternatives.flatMap(phrasesOf);
  if (leaf.type === 'phrase') return [leaf.parts];
  return [[{ test: leaf.type === 'terms' ? leaf.test : exactly(leaf.terms), offset: 0 }]];
}

/** Calls `visit` with the words of each occurrence of a phrase. */
function* eachOccurrence(
  parts: readonly PhrasePart[],
  tokens: readonly Token[],
  meter: Meter,
  visit: (words: readonly Token[]) => void,
): Steps<void> {
  const cursors: { readonly list: readonly Token[]; readonly distance: number; at: number }[] = [];
  for (const { test, offset } of parts)
    cursors.push({
      list: yield* accepted(test, tokens, meter),
      distance: offset - parts[0]!.offset,
      at: 0,
    });
  for (const first of cursors[0]?.list ?? []) {
    const words: Token[] = [];
    const isWhole = cursors.every((cursor) => {
      const { list, distance } = cursor;
      const position = first.position + distance;
      const before = words.length;
      for (; cursor.at < list.length && list[cursor.at]!.position <= position; cursor.at++)
        if (list[cursor.at]!.position === position) words.push(list[cursor.at]!);
      return words.length > before;
    });
    if (isWhole) visit(words);
    if (meter.work(5 * parts.length)) yield;
  }
}

function* accepted(test: TermTest, tokens: readonly Token[], meter: Meter): Steps<Token[]> {
  const out: Token[] = [];
  for (const token of tokens) {
    if (meter.work(4)) yield;
    if (yield* acceptsWord(test, token, meter)) out.push(token);
  }
  return out;
}

/** Merges ranges that are less than `gap` apart. */
function* merged(ends: Int32Array, gap: number, meter: Meter): Steps<TextRange[]> {
  const out: TextRange[] = [];
  for (let start = 0; start < ends.length; start++) {
    if (start % 256 === 0 && meter.work(256)) yield;
    const end = ends[start]!;
    if (end <= start) continue;
    const last = out.at(-1);
    if (last === undefined || start >= last.end + gap) out.push({ start, end });
    else out[out.length - 1] = { start: last.start, end: Math.max(last.end, end) };
  }
  return out;
}

export interface Marks {
  readonly before: string;
  readonly after: string;
  /** Whether to escape the text, but not the markers, for HTML. */
  readonly isHtml: boolean;
  /**
   * The approximate length of the excerpt with the most matches, in characters. Undefined returns the
   * whole text.
   */
  readonly length: number | undefined;
}

/** Returns the text with highlight markers around each range. */
export function* marked(
  text: string,
  places: readonly TextRange[],
  marks: Marks,
  meter: Meter,
): Steps<string> {
  const { start, end } = excerptOf(text, places, marks.length ?? Infinity);
  let out = start > 0 ? '…' : '';
  let at = start;
  const pieces: string[] = [];
  function* copyTo(to: number): Steps<void> {
    while (at < to) {
      const piece = text.slice(at, Math.min(to, at + escapedUnits));
      const copy = marks.isHtml
        ? piece.replaceAll(/[&<>"']/g, (unsafe) => entities[unsafe]!)
        : piece;
      pieces.push(copy);
      at += piece.length;
      meter.charge(2 * (copy.length - piece.length));
      if (meter.work(5 + copy.length)) yield;
    }
  }
  for (const place of places) {
    if (place.end <= start || place.start >= end) continue;
    yield* copyTo(place.start);
    pieces.push(marks.before);
    yield* copyTo(Math.min(place.end, end));
    pieces.push(marks.after);
    if (pieces.length >= 4096) out += pieces.splice(0).join('');
  }
  yield* copyTo(end);
  return out + pieces.join('') + (end < text.length ? '…' : '');
}

const escapedUnits = 8192;
const entities: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  "'": '&#39;',
};

/** The maximum number of UTF-16 units by which an excerpt is shortened so that it ends at a space. */
const wordUnitsMax = 30;

function excerptOf(text: string, places: readonly TextRange[], length: number): TextRange {
  if (text.length <= length) return { start: 0, end: text.length };
  let best = { count: 0, from: 0, to: 0 };
  for (let from = 0, to = 0; from < places.length; from++) {
    while (to < places.length && places[to]!.end - places[from]!.start <= length) to++;
    if (to - from > best.count) best = { count: to - from, from, to };
  }
  const first = places[best.from]?.start ?? 0;
  const last = places[best.to - 1]?.end ?? 0;
  // Divide the remaining length between both sides, and cut at spaces.
  const before = Math.max(0, (length - (last - first)) >> 1);
  const wanted = Math.max(0, Math.min(first - before, text.length - length));
  const space = wanted === 0 ? -1 : text.indexOf(' ', wanted - 1);
  const isNear = space >= 0 && space < Math.min(first, wanted + wordUnitsMax);
  const start = isNear ? space + 1 : characterStart(text, Math.min(wanted, first));
  const limit = start + length;
  if (limit >= text.length) return { start, end: text.length };
  const lastSpace = text.lastIndexOf(' ', limit);
  const end =
    lastSpace > Math.max(start, limit - wordUnitsMax) ? lastSpace : characterStart(text, limit);
  return { start, end: Math.max(end, last) };
}

/** Moves an offset back, so that it splits neither a surrogate pair nor a character and its marks. */
function characterStart(text: string, offset: number): number {
  const isInside = (at: number): boolean => text.codePointAt(at - 1)! > 0xffff;
  let at = offset;
  while (
    at > Math.max(0, offset - wordUnitsMax) &&
    (isInside(at) || classAt(text, at) === CharacterClass.extend)
  )
    at--;
  return isInside(at) ? at - 1 : at;
}
