import type { Spelling, Tokenizer } from './analyzer.ts';
import { memoize } from './memoize.ts';
import { languageOf, visiblePart } from './normalise.ts';
import type { Stemmer } from './stem.ts';
import { wordsOf } from './words.ts';

export interface WordOptions {
  readonly normalise: (word: string) => string;
  /** Removes accents. */
  readonly fold?: ((word: string) => string) | undefined;
  readonly stem?: Stemmer | undefined;
  readonly stopwords?: ReadonlySet<string>;
  /** The locale, which determines the elisions to remove, such as French "l'". */
  readonly locale?: string;
  readonly split?: typeof wordsOf;
}

/** Articles, pronouns and conjunctions that lose their vowel before another word, as in "l'avion". */
const elisions: ReadonlyMap<string, RegExp> = new Map([
  ['ca', /^(?:[dlmnst]')+(?=.)/i],
  ['fr', /^(?:(?:[cdjlmnst]|(?:jus|lors|puis|quoi|quel|pres)?qu)')+(?=.)/i],
  ['ga', /^[bdm]'(?=.)/i],
  [
    'it',
    /^(?:(?:[cdlmnstv]|(?:a|co|da|de|ne|su|que)(?:ll|gl)|gl|(?:alc|ciasc|ness)?un|quest|quant|senz|tutt|anch|com|dov|sant)')+(?=.)/i,
  ],
]);

const unchanged = (word: string): string => word;

/**
 * Splits a text into words and converts each to a term. A word is stemmed before its accents are
 * removed, because stemming rules depend on accents. If the same word without accents has a different
 * stem, that stem is stored as the token's alias.
 */
export function wordTokenizer(options: WordOptions): Tokenizer {
  const { normalise, fold = unchanged, stem = unchanged, stopwords, split = wordsOf } = options;
  const elision = elisions.get(languageOf(options.locale ?? ''));
  const analyse = memoize((written): Spelling & { readonly isStopword: boolean } => {
    const whole = normalise(visiblePart(written));
    const word = elision === undefined ? whole : whole.replace(elision, '');
    const form = fold(word);
    const term = fold(stem(word));
    const plain = form === word ? term : fold(stem(form));
    const isStopword = [whole, word, form].some((each) => stopwords?.has(each) === true);
    return { term, form, alias: plain === term ? undefined : plain, isStopword };
  });
  const spellingOf = (written: string, keepsStopwords = false): Spelling | undefined => {
    const spelling = analyse(written);
    return spelling.term === '' || (spelling.isStopword && !keepsStopwords) ? undefined : spelling;
  };
  const tokens: Tokenizer = function* (text, keepsStopwords) {
    let position = 0;
    for (const { start, end } of split(text)) {
      const spelling = spellingOf(text.slice(start, end), keepsStopwords);
      if (spelling === undefined) {
        yield 50;
        continue;
      }
      const { term, form, alias } = spelling;
      yield { term, form, alias, position: position++, start, end };
    }
  };
  return split === wordsOf ? Object.assign(tokens, { spellingOf }) : tokens;
}
