import type { Meter, Steps } from '../meter.ts';
import type { Analyzer, Token } from './analyzer.ts';
import { phraseStarts } from './occurrences.ts';
import type { Pattern, PatternLeaf, PhrasePart } from './pattern.ts';
import type { TermTest } from './term-test.ts';

/** A piece of a text, in UTF-16 units. */
export interface TextRange {
  readonly start: number;
  readonly end: number;
}

/** Where what a search looks for stands in a text, in order and without overlaps. A phrase is a place for each word, unless it is joined. */
export function* placesOf(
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
  const found = new Set<Token>();
  for (const leaf of pattern.leaves) {
    if (leaf.isExcluded === true) continue;
    if (leaf.type !== 'phrase') yield* addTokens(leaf, tokens, found, meter);
    else
      for (const words of yield* phrasesIn(leaf.parts, tokens, meter)) {
        if (joinsPhrases) found.add({ ...words[0]!, end: words.at(-1)!.end });
        else for (const word of words) found.add(word);
      }
  }
  return merged([...found].sort((a, b) => a.start - b.start));
}

function* addTokens(
  leaf: PatternLeaf,
  tokens: readonly Token[],
  found: Set<Token>,
  meter: Meter,
): Steps<void> {
  if (leaf.type === 'terms') {
    for (const token of yield* accepted(leaf.test, tokens, meter)) found.add(token);
  } else if (leaf.type === 'sequence') {
    for (const token of tokens) if (leaf.terms.includes(token.term)) found.add(token);
  }
}

/** The words of each occurrence of a phrase. */
function* phrasesIn(
  parts: readonly PhrasePart[],
  tokens: readonly Token[],
  meter: Meter,
): Steps<Iterable<readonly Token[]>> {
  const ofParts: (readonly Token[])[] = [];
  for (const { test } of parts) ofParts.push(yield* accepted(test, tokens, meter));
  const positions = ofParts.map((list) => list.map(({ position }) => position));
  const starts = new Map(
    Array.from(phraseStarts(parts, positions), (start) => [start, [] as Token[]]),
  );
  for (const [i, list] of ofParts.entries()) {
    const distance = parts[i]!.offset - parts[0]!.offset;
    for (const token of list) starts.get(token.position - distance)?.push(token);
  }
  return starts.values();
}

function* accepted(test: TermTest, tokens: readonly Token[], meter: Meter): Steps<Token[]> {
  const out: Token[] = [];
  for (const token of tokens) {
    if (meter.work(1)) yield;
    const answer = test.accepts(token.term, meter);
    if (answer === true || (answer !== false && (yield* answer))) out.push(token);
  }
  return out;
}

function merged(sorted: readonly TextRange[]): TextRange[] {
  const out: TextRange[] = [];
  for (const { start, end } of sorted) {
    const last = out.at(-1);
    if (last === undefined || start >= last.end) out.push({ start, end });
    else out[out.length - 1] = { start: last.start, end: Math.max(last.end, end) };
  }
  return out;
}

export interface Marks {
  readonly before: string;
  readonly after: string;
  /** Only the part of about so many characters that has the most marks; undefined for all of the text. */
  readonly length: number | undefined;
}

/** The text with a mark around each place. */
export function marked(text: string, places: readonly TextRange[], marks: Marks): string {
  const { start, end } = excerptOf(text, places, marks.length ?? Infinity);
  let out = start > 0 ? '…' : '';
  let at = start;
  for (const place of places) {
    if (place.start < start || place.end > end) continue;
    const found = text.slice(place.start, place.end);
    out += text.slice(at, place.start) + marks.before + found + marks.after;
    at = place.end;
  }
  return out + text.slice(at, end) + (end < text.length ? '…' : '');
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
  // What is left is shared out between both sides, up to the next spaces.
  const before = Math.max(0, (length - (last - first)) >> 1);
  const wanted = Math.max(0, Math.min(first - before, text.length - length));
  const space = wanted === 0 ? -1 : text.indexOf(' ', wanted - 1);
  const start = space < 0 || space >= first ? Math.min(wanted, first) : space + 1;
  const lastSpace = text.lastIndexOf(' ', start + length);
  const end = start + length >= text.length ? text.length : Math.max(lastSpace, last);
  return { start, end: end <= start ? start + length : end };
}
