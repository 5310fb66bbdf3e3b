export type LetterCase = 'lower' | 'upper' | 'none';

export interface Normalisation {
  readonly locale: string;
  readonly letterCase: LetterCase;
  /** False removes accents: "é" becomes "e", "ä" becomes "a". */
  readonly accent: boolean;
  /** Writes German umlauts out before anything else: "ä" becomes "ae", "ß" becomes "ss". */
  readonly expandUmlauts: boolean;
}

const ascii = /^[\0-\x7f]*$/;
// Excludes the vowel signs of Indic scripts, which function as letters.
const accents = new RegExp(String.raw`[\p{Mn}&&\p{sc=Inherited}]`, 'gv');
const umlauts: ReadonlyMap<string, string> = new Map([
  ['ä', 'ae'],
  ['ö', 'oe'],
  ['ü', 'ue'],
  ['Ä', 'Ae'],
  ['Ö', 'Oe'],
  ['Ü', 'Ue'],
  ['ß', 'ss'],
  ['ẞ', 'SS'],
]);
/** Languages whose letter case has rules of its own, such as Turkish with its dotless "ı". */
const specialCase: ReadonlySet<string> = new Set(['az', 'lt', 'tr']);

export function normaliserOf(how: Normalisation): (text: string) => string {
  const convert = caseConverter(how);
  return (text) => {
    if (ascii.test(text)) return convert(text);
    let out = text.normalize('NFKC');
    if (how.expandUmlauts) out = out.replaceAll(/[äöüÄÖÜßẞ]/g, (letter) => umlauts.get(letter)!);
    if (!how.accent) out = out.normalize('NFD').replaceAll(accents, '').normalize('NFC');
    return convert(out);
  };
}

function caseConverter({ letterCase, locale }: Normalisation): (text: string) => string {
  if (letterCase === 'none') return (text) => text;
  const language = languageOf(locale);
  if (!specialCase.has(language)) {
    return letterCase === 'lower' ? (text) => text.toLowerCase() : (text) => text.toUpperCase();
  }
  return letterCase === 'lower'
    ? (text) => text.toLocaleLowerCase(language)
    : (text) => text.toLocaleUpperCase(language);
}

/** Extracts the language from a locale, such as "de" from "de_AT.utf-8". */
export function languageOf(locale: string): string {
  return /^[a-z]*/i.exec(locale)![0].toLowerCase();
}
