import { stem as stemEnglish } from 'porter2';
import snowballStemmers from 'snowball-stemmers';
import { languageOf } from './normalise.ts';

const algorithms: ReadonlyMap<string, string> = new Map([
  ['ar', 'arabic'],
  ['ca', 'catalan'],
  ['cs', 'czech'],
  ['da', 'danish'],
  ['de', 'german'],
  ['en', 'english'],
  ['es', 'spanish'],
  ['eu', 'basque'],
  ['fi', 'finnish'],
  ['fr', 'french'],
  ['ga', 'irish'],
  ['hu', 'hungarian'],
  ['hy', 'armenian'],
  ['it', 'italian'],
  ['nl', 'dutch'],
  ['no', 'norwegian'],
  ['pt', 'portuguese'],
  ['ro', 'romanian'],
  ['ru', 'russian'],
  ['sl', 'slovene'],
  ['sv', 'swedish'],
  ['ta', 'tamil'],
  ['tr', 'turkish'],
]);

/** Languages that have a stemmer. */
export const stemmedLanguages: readonly string[] = [...algorithms.keys()];

/** Longer words are not stemmed, because some stemmers take quadratic time. */
const wordUnitsMax = 255;

export type Stemmer = (word: string) => string;

/** The Snowball stemmer of a locale, or undefined where there is none. A stem takes about 8 µs, and a tenth of that in English. */
export function stemmerOf(locale: string): Stemmer | undefined {
  const algorithm = algorithms.get(languageOf(locale));
  if (algorithm === undefined) return undefined;
  const stem = algorithm === 'english' ? stemEnglish : snowballStemmers.newStemmer(algorithm).stem;
  return (word) => (word.length > wordUnitsMax ? word : stem(word));
}
