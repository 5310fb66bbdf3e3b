import type { Meter, Steps } from '@themisdb/base';
import type { Spelling } from '../analyzer.ts';
import { detached } from '../memoize.ts';
import type { TermTest } from '../term-test.ts';
import { Dictionary } from './dictionary.ts';

/** The words that a test accepts. */
export interface Selection {
  /** The ids of the stems for which the test accepts every word that has the stem. */
  readonly terms: ReadonlySet<number>;
  /**
   * The ids of the stems for which the test accepts only some words, such as "running" but not "runs".
   * The next field has the ids of those words.
   */
  readonly partialTerms: ReadonlySet<number>;
  readonly words: ReadonlySet<number>;
}

/**
 * The terms (stems) of an attribute, and the written words behind them. For example, "running" and
 * "runs" are two words with the term "run". Postings are stored per term, whereas the forward index
 * stores words. Term ids and word ids both count up from 1.
 */
export class Vocabulary {
  readonly terms: Dictionary = new Dictionary();
  /**
   * The ids of the words. The key is the unstemmed word; if its stem is different, a NUL and the stem
   * are appended.
   */
  readonly #words = new Dictionary();
  /** The term id and the length of the written form, by word id. */
  readonly #termOf: number[] = [0];
  readonly #formLengths: number[] = [0];
  /** The number of words, by term id. */
  readonly #wordCounts: number[] = [0];
  readonly #aliasOf = new Map<number, string>();
  readonly #byAlias = new Map<string, number[]>();

  /** Returns the id of a word, assigning one if the word is new. */
  add({ term, form = term, alias }: Spelling): number {
    const id = this.#words.add(form === term ? form : `${form}\0${term}`);
    if (id < this.#termOf.length) return id;
    const termId = this.terms.add(term);
    this.#termOf.push(termId);
    this.#formLengths.push(form.length);
    this.#wordCounts[termId] = (this.#wordCounts[termId] ?? 0) + 1;
    if (alias !== undefined && alias !== term) {
      const own = detached(alias);
      this.#aliasOf.set(id, own);
      if (this.#byAlias.get(own)?.push(id) === undefined) this.#byAlias.set(own, [id]);
    }
    return id;
  }

  /** See `Dictionary.sortRun`. */
  sortRun(): boolean {
    return this.terms.sortRun() || this.#words.sortRun();
  }

  termOf(word: number): number {
    return this.#termOf[word]!;
  }

  /** An exclusive upper bound of the word ids. */
  get wordIdEnd(): number {
    return this.#termOf.length;
  }

  spellingOf(word: number): Spelling {
    const term = this.terms.terms[this.termOf(word)]!;
    const form = this.#words.terms[word]!.slice(0, this.#formLengths[word]);
    return { term, form, alias: this.#aliasOf.get(word) };
  }

  /** Finds the words for which `acceptsWord` holds. */
  *select(test: TermTest, meter: Meter): Steps<Selection> {
    const listed = test.terms?.flatMap((term) => this.terms.find(term) ?? []);
    const terms = new Set(
      listed ?? (yield* accepted(this.terms, test, (id) => this.terms.terms[id]!, meter)),
    );
    const formOf = (id: number): string => this.#words.terms[id]!.slice(0, this.#formLengths[id]);
    const found = new Set([
      ...(test.terms?.flatMap((term) => this.#byAlias.get(term) ?? []) ?? []),
      ...(test.forms === undefined ? [] : yield* accepted(this.#words, test.forms, formOf, meter)),
    ]);
    const counts = new Map<number, number>();
    for (const word of found) {
      const term = this.termOf(word);
      counts.set(term, (counts.get(term) ?? 0) + 1);
      if (meter.work(5)) yield;
    }
    const partialTerms = new Set<number>();
    for (const [term, count] of counts) {
      if (count === this.#wordCounts[term]) terms.add(term);
      else if (!terms.has(term)) partialTerms.add(term);
    }
    for (const word of found) if (terms.has(this.termOf(word))) found.delete(word);
    return { terms, partialTerms, words: found };
  }

  get bytes(): number {
    return (
      this.terms.bytes + this.#words.bytes + this.#termOf.length * 24 + this.#aliasOf.size * 160
    );
  }
}

function* accepted(
  dictionary: Dictionary,
  test: TermTest,
  textOf: (id: number) => string,
  meter: Meter,
): Steps<readonly number[]> {
  const found: number[] = [];
  for (const id of dictionary.startingWith(test.prefix)) {
    if (meter.work(4)) yield;
    const result = test.accepts(textOf(id), meter);
    if (result === true || (result !== false && (yield* result))) found.push(id);
  }
  return found;
}
