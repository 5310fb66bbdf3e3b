/** The functions that build a tsquery (manual, section 12.3.2). The binder translates `@@` and `ts_rank`. */
import { slow, verySlow, type Library } from '../routines/definition.ts';
import {
  allOf,
  anyOf,
  negation,
  parseTextQuery,
  termQuery,
  type StopWords,
  type TextQuery,
} from '../types/text-search.ts';

/** The index keeps these words, so they still count inside a phrase. */
const englishStopWords: StopWords = new Set(
  `a about after all an and any are as at be because been before being but by can did do does for from had has have he her
  him his how i if in into is it its me my no nor not of on or our she should so than that the their them then there these they
  this those to was we were what when where which who whom why will with you your`.split(/\s+/),
);

function parseWebSearch(text: string, stopWords: StopWords): TextQuery {
  let [found, current]: [TextQuery, TextQuery] = [[], []];
  for (const [item, minus, phrase, word] of text.matchAll(/(-?)(?:"([^"]*)"?|([^\s"]+))/g)) {
    const term = termQuery(phrase ?? word!, stopWords);
    if (item.toLowerCase() === 'or') [found, current] = [anyOf(found, current), []];
    else current = allOf(current, minus === '' ? term : negation(term));
  }
  return anyOf(found, current);
}

const parsers: Readonly<Record<string, (text: string, stopWords: StopWords) => TextQuery>> = {
  to_tsquery: parseTextQuery,
  plainto_tsquery: (text, stopWords) =>
    text
      .split(/[\s,;:!?&|()]+/)
      .map((word) => termQuery(word, stopWords))
      .reduce(allOf, []),
  phraseto_tsquery: (text, stopWords) => termQuery(text, stopWords),
  websearch_to_tsquery: parseWebSearch,
};

export function defineTextSearch(library: Library): void {
  for (const [name, parse] of Object.entries(parsers))
    library.define<[string, string?]>(
      `${name}(text, text?) → tsquery`,
      ([first, second]) =>
        parse(
          second ?? first,
          second === undefined || /\benglish$/.test(first) ? englishStopWords : new Set(),
        ),
      verySlow,
    );
  library.define<[TextQuery, TextQuery]>('&&(tsquery, tsquery) → tsquery', (args) =>
    allOf(...args),
  );
  library.define<[TextQuery, TextQuery]>(
    '||(tsquery, tsquery) → tsquery',
    (args) => anyOf(...args),
    slow,
  );
  library.define<[TextQuery]>('!!(tsquery) → tsquery', ([query]) => negation(query), slow);
}
