import type { Meter, Steps } from '../contract/meter.ts';
import type { Analyzer, Token } from './analyzer.ts';
import type { Pattern, PatternLeaf, PhrasePart } from './pattern.ts';
import type { TermTest } from './term-test.ts';

/** A range of a text, in UTF-16 units. */
export interface TextRange {
  readonly start: number;
  readonly end: number;
}

/**
 * Finds the ranges of a text that match a search, sorted and without overlaps. A phrase yields one range
 * per word, unless phrases are joined.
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
    tokens.push(token);
    meter.charge(48);
    if (meter.work(20)) yield;
  }
  meter.charge(4 * text.length);
  // For each start offset, the end of the longest match.
  const ends = new Int32Array(text.length);
  const add = (start: number, end: number): void => {
    if (end > ends[start]!) ends[start] = end;
  };
  for (const leaf of pattern.leaves) {
    if (leaf.isExcluded === true || leaf.type === 'scalar') continue;
    yield* eachOccurrence(partsOf(leaf), tokens, meter, (words) => {
      if (joinsPhrases && leaf.type === 'phrase') add(words[0]!.start, words.at(-1)!.end);
      else for (const { start, end } of words) add(start, end);
    });
  }
  return yield* merged(ends, meter);
}

/** Single words are phrases of one part. */
function partsOf(leaf: Exclude<PatternLeaf, { type: 'scalar' }>): readonly PhrasePart[] {
  if (leaf.type === 'phrase') return leaf.parts;
  if (leaf.type === 'terms') return [{ test: leaf.test, offset: 0 }];
  const terms = new Set(leaf.terms);
  return [
    { test: { prefix: '', terms: leaf.terms, accepts: (term) => terms.has(term) }, offset: 0 },
  ];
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
    if (meter.work(1)) yield;
    const result = test.accepts(token.term, meter);
    if (result === true || (result !== false && (yield* result))) out.push(token);
  }
  return out;
}

function* merged(ends: Int32Array, meter: Meter): Steps<TextRange[]> {
  const out: TextRange[] = [];
  for (let start = 0; start < ends.length; start++) {
    if (start % 256 === 0 && meter.work(256)) yield;
    const end = ends[start]!;
    if (end <= start) continue;
    const last = out.at(-1);
    if (last === undefined || start >= last.end) out.push({ start, end });
    else out[out.length - 1] = { start: last.start, end: Math.max(last.end, end) };
  }
  return out;
}

export interface Marks {
  readonly before: string;
  readonly after: string;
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
  for (const place of places) {
    if (place.start < start || place.end > end) continue;
    const found = text.slice(place.start, place.end);
    pieces.push(text.slice(at, place.start), marks.before, found, marks.after);
    if (pieces.length >= 4096) out += pieces.splice(0).join('');
    if (meter.work(10)) yield;
    at = place.end;
  }
  return out + pieces.join('') + text.slice(at, end) + (end < text.length ? '…' : '');
}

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
  const start = space < 0 || space >= first ? Math.min(wanted, first) : space + 1;
  const lastSpace = text.lastIndexOf(' ', start + length);
  const end = start + length >= text.length ? text.length : Math.max(lastSpace, last);
  return { start, end: end <= start ? start + length : end };
}
