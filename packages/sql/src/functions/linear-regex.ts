/** Runs the patterns that RE2 supports within the budget of a call. */
import { tryCompilePattern } from '@themisdb/protocol/pattern';
import type { Budget } from '../budget.ts';
import type { Regex } from './backtracking-regex.ts';
import { findText } from './strings.ts';

/** The longest text for which the worst case of one search is spent in advance, instead of the actual steps. */
const shortTextMax = 64;

/**
 * A text that counts the reads of a matcher. One search takes linear time, but it may read far beyond its match, so
 * finding all matches can take quadratic time.
 */
class CountedText extends String {
  readonly #text: string;
  readonly #budget: Budget;
  readonly #readUnits: number;

  constructor(text: string, budget: Budget, readUnits: number) {
    super(text);
    this.#text = text;
    this.#budget = budget;
    this.#readUnits = readUnits;
  }

  override charCodeAt(at: number): number {
    this.#budget.spend(this.#readUnits);
    return this.#text.charCodeAt(at);
  }

  override indexOf(wanted: string, from = 0): number {
    const at = findText(this.#text, wanted, from, this.#budget);
    this.#budget.spend(((at < 0 ? this.#text.length : at) - from) >> 3);
    return at;
  }
}

/** Returns undefined if the pattern is malformed or too large. */
export function linearRegex(...pattern: Parameters<typeof tryCompilePattern>): Regex | undefined {
  const regex = tryCompilePattern(...pattern);
  if (regex === undefined) return undefined;
  const size = regex.programSize();
  // Each thread of a search copies the positions of all groups.
  const readUnits = Math.ceil((size * (1 + regex.groupCount() / 16)) / 3);
  return {
    test(text, budget) {
      budget.spend(text.length * size);
      return regex.test(text);
    },
    matcher(text, budget) {
      if (text.length > shortTextMax || size > shortTextMax)
        return regex.matcher(new CountedText(text, budget, readUnits) as unknown as string);
      budget.spend(text.length * size);
      return regex.matcher(text);
    },
  };
}
