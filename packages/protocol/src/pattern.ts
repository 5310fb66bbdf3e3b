import { RE2JS } from 're2js';

/** The limit on the size of a compiled regular expression, and on the length of its source. */
const instructionsMax = 10_000;

/**
 * Compiles a regular expression of the RE2 syntax, which matches in time linear in the text. Returns
 * undefined if the pattern is malformed or too large.
 *
 * @param isLongest Prefers the longest match, as POSIX does, instead of the first alternative.
 */
export function tryCompilePattern(
  source: string,
  ignoreCase = false,
  isLongest = false,
): RE2JS | undefined {
  if (source.length > instructionsMax || compileCost(source) > 2 * instructionsMax)
    return undefined;
  if (classCost(source, ignoreCase) > 2 * instructionsMax) return undefined;
  try {
    const flags = (ignoreCase ? RE2JS.CASE_INSENSITIVE : 0) | (isLongest ? RE2JS.LONGEST_MATCH : 0);
    const pattern = RE2JS.compile(source, flags);
    return pattern.programSize() > instructionsMax ? undefined : pattern;
  } catch {
    return undefined;
  }
}

const tokens =
  /\\Q[^]*?(?:\\E|$)|\\[pPx]\{[^}]*\}|\\[^]|\[\^?\]?(?:\[:\^?\w+:\]|\\[^]|[^\]])*\]?|\{(\d+)(?:,(\d*))?\}|[^]/g;

/**
 * Estimates the program size before compiling, because the compiler expands counted repetitions: 10 kB of
 * `a{1000}` become more than a million instructions.
 */
function compileCost(source: string): number {
  const outer: number[] = [];
  let total = 0;
  let last = 0;
  for (const [token, least, most] of source.matchAll(tokens)) {
    if (token === '(') {
      outer.push(total);
      total = last = 0;
    } else if (token === ')') {
      last = total;
      total += outer.pop() ?? 0;
    } else if (least !== undefined) {
      const times = Math.max(1, Number(least), Number(most ?? 0));
      total += last * (times - 1);
      last *= times;
    } else {
      last = token.startsWith('\\Q') ? token.length : 1;
      total += last;
    }
  }
  return total;
}

const rangeEnds = /-(?:\\x\{([0-9a-fA-F]+)\}|([^\0-\x7f]))/gu;
/** The highest code point that has an upper-case or lower-case counterpart. */
const foldedMax = 0x1e943;

/**
 * Estimates the work of building character classes, in instructions. The compiler copies a table for each
 * Unicode class, and folds the case of a range one code point at a time.
 */
function classCost(source: string, ignoreCase: boolean): number {
  let cost = 20 * (source.match(/\\[pP]/g)?.length ?? 0);
  if (!ignoreCase && !/\(\?[a-zA-Z]*i/.test(source)) return cost;
  for (const [, hex, character] of source.matchAll(rangeEnds)) {
    const end = hex === undefined ? character!.codePointAt(0)! : Number.parseInt(hex, 16);
    cost += Math.min(end, foldedMax) / 64;
  }
  return cost;
}
