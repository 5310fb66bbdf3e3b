import { isArray, isObject, objectFrom, type Value, type Steps } from '@themisdb/base';
import {
  analyzerOf,
  defaultTextAnalyzer,
  marked,
  matchRangesOf,
  patternOf,
} from '@themisdb/models';
import type { EvaluationContext } from '../runtime/contract.ts';
import type { AqlFunction } from './contract.ts';
import { chargeText, countedNames, defineSteps, wrongType } from './define.ts';

const optionNames = ['before', 'after', 'length', 'format', 'analyzer', 'fuzzy'];

function* highlight(text: Value, words: Value, options: Value, context: EvaluationContext): Steps {
  if (context.work(5)) yield;
  if (isArray(text)) {
    context.charge(48 + 8 * text.length);
    const out: Value[] = [];
    for (const element of text) out.push(yield* highlight(element, words, options, context));
    return out;
  }
  // Objects are not searched, and their strings would be returned unescaped.
  if (typeof text !== 'string') return isObject(text) ? null : text;
  const given = isObject(options) ? options : {};
  const unknown = countedNames(given, context).find((name) => !optionNames.includes(name));
  if (unknown !== undefined)
    return wrongType(context, 'HIGHLIGHT', `there is no option "${unknown}".`);
  const { before = '<em>', after = '</em>', length = null, format = 'html' } = given;
  const { analyzer = null, fuzzy = false } = given;
  const isLength = length === null || (typeof length === 'number' && length >= 1);
  if (typeof before !== 'string' || typeof after !== 'string' || !isLength)
    return wrongType(context, 'HIGHLIGHT', 'before and after are strings, length is a number.');
  if (format !== 'html' && format !== 'text' && format !== 'positions')
    return wrongType(context, 'HIGHLIGHT', 'the format is "html", "text" or "positions".');
  const found = analyzerOf(analyzer ?? defaultTextAnalyzer);
  const pattern = patternOf(objectFrom({ FULLTEXT: words, FUZZY: fuzzy }), found);
  const places = yield* matchRangesOf(text, pattern, { analyzer: found }, context);
  if (format === 'positions') return yield* positionsOf(text, places, context);
  const marks = {
    before,
    after,
    isHtml: format === 'html',
    length: length === null ? undefined : Math.trunc(length),
  };
  context.charge(64);
  chargeText(text.length + places.length * (before.length + after.length), context);
  return yield* marked(text, places, marks, context);
}

/** Converts ranges of UTF-16 units to code points, which is how the string functions of AQL count. */
function* positionsOf(
  text: string,
  places: readonly { readonly start: number; readonly end: number }[],
  context: EvaluationContext,
): Steps {
  let [units, points] = [0, 0];
  const pointsTo = (offset: number): number => {
    for (; units < offset; points++) units += text.codePointAt(units)! > 0xffff ? 2 : 1;
    return points;
  };
  const out: Value[] = [];
  for (const { start, end } of places) {
    out.push(objectFrom({ start: pointsTo(start), end: pointsTo(end) }));
    context.charge(64);
    if (context.work(20)) yield;
  }
  return out;
}

export const highlightFunction: AqlFunction = defineSteps(
  'HIGHLIGHT(text, words, options?) → any',
  'Marks the FULLTEXT() matches in a text, and escapes the text for HTML. Options: before ("<em>"), after ("</em>"), length (returns only the best snippet of about this many characters), format ("html"; "text" does not escape; "positions" returns {start, end} of each match in code points), fuzzy, analyzer.',
  ([text, words, options = null], context) => highlight(text!, words!, options, context),
);
