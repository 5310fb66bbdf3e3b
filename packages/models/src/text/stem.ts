import { snowballStemmer, stopWordsOf } from '@themisdb/sql';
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

export type Stemmer = (word: string) => string;

/** The Snowball stemmer of a locale, or undefined where there is none. */
export function stemmerOf(locale: string): Stemmer | undefined {
  const algorithm = algorithms.get(languageOf(locale));
  return algorithm === undefined ? undefined : snowballStemmer(algorithm);
}

const stopWords = new Map<string, ReadonlySet<string>>();

/** Whether PostgreSQL's configuration for the language of a locale ignores a word. */
export function isStopWord(word: string, locale: string): boolean {
  const language = algorithms.get(languageOf(locale));
  if (language === undefined) return false;
  if (!stopWords.has(language)) stopWords.set(language, stopWordsOf(language));
  return stopWords.get(language)!.has(word.toLowerCase());
}
