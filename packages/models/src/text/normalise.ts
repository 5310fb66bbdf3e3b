import { CharacterClass, classAt } from './characters.ts';

export type LetterCase = 'lower' | 'upper' | 'none';

export interface Normalisation {
  readonly locale: string;
  readonly letterCase: LetterCase;
  /** Writes German umlauts out before anything else: "ä" becomes "ae", "ß" becomes "ss". */
  readonly expandUmlauts: boolean;
}

const ascii = /^[\0-\x7f]*$/;
/** Soft hyphens, joiners, direction marks and variation selectors. */
const invisible =
  /[\u00ad\u061c\u200e\u200f\u202a-\u202e\u2060-\u2064\u2066-\u206f\ufeff]|\u034f|\u200c|\u200d|[\ufe00-\ufe0f]|[\u{e0100}-\u{e01ef}]/gu;
// oxlint-disable no-misleading-character-class -- the marks are removed one by one
/**
 * Combining diacritics, and the optional vowel points of Hebrew and Arabic. The vowel signs of Indic scripts and Thai,
 * and the voicing marks of Japanese, are parts of letters.
 */
const accents =
  /[\u0300-\u036f\u0591-\u05bd\u05bf\u05c1\u05c2\u05c4\u05c5\u05c7\u064b-\u065f\u0670\u1ab0-\u1ace\u1dc0-\u1dff\u20d0-\u20f0\ufe20-\ufe2f]/g;
// oxlint-enable no-misleading-character-class
/** Letters that Unicode does not decompose, as people type them without a key for them. */
const plainLetters: ReadonlyMap<string, string> = new Map(
  'æae ÆAE œoe ŒOE øo ØO łl ŁL đd ĐD ßss ẞSS ςσ'
    .split(' ')
    .map((pair) => [pair[0]!, pair.slice(1)]),
);
/** Letters that look accented, but are letters of their own in a language: Swedish "får" is not "far". */
const ownLetters: ReadonlyMap<string, string> = new Map([
  ['da', 'æøå'],
  ['es', 'ñ'],
  ['fi', 'äöå'],
  ['nb', 'æøå'],
  ['nn', 'æøå'],
  ['no', 'æøå'],
  ['ru', 'й'],
  ['sv', 'åäö'],
  ['uk', 'йї'],
]);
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

/** Converts a text to NFKC and to one letter case. */
export function normaliserOf(how: Normalisation): (text: string) => string {
  const convert = caseConverter(how);
  const normalise = onAssigned((text) => {
    const out = text.normalize('NFKC');
    if (!how.expandUmlauts) return convert(out);
    return convert(out.replaceAll(/[äöüÄÖÜßẞ]/g, (letter) => umlauts.get(letter)!));
  });
  return (text) => (ascii.test(text) ? convert(text) : normalise(text));
}

/** Removes what the language of a locale regards as accents from a normalized text: "é" becomes "e". */
export function accentRemoverOf(locale: string): (text: string) => string {
  const own = ownLetters.get(languageOf(locale)) ?? '';
  const others = new RegExp(`[^${own}${own.toUpperCase()}]+`, 'g');
  const remove = onAssigned((text) =>
    text
      .normalize('NFD')
      .replaceAll(accents, '')
      .normalize('NFC')
      .replaceAll(/[Æ-ς]|ẞ/g, (letter) => plainLetters.get(letter) ?? letter),
  );
  return (text) => (ascii.test(text) ? text : text.replaceAll(others, remove));
}

/** Removes the characters of a word that a reader does not see, and unifies its apostrophes. */
export function visiblePart(word: string): string {
  return word.replaceAll(invisible, '').replaceAll(/[\u2018\u2019\u02bc]/g, "'");
}

/**
 * Applies a conversion only to the characters of our Unicode version. Unicode keeps their normal forms and case pairs
 * stable, whereas newer characters are converted by some versions of Node.js and not by others.
 */
function onAssigned(convert: (text: string) => string): (text: string) => string {
  return (text) => {
    let [out, from] = ['', 0];
    for (let at = 0; at < text.length; at++) {
      if (classAt(text, at) !== CharacterClass.unassigned) continue;
      const character = String.fromCodePoint(text.codePointAt(at)!);
      out += convert(text.slice(from, at)) + character;
      from = at + character.length;
    }
    return out + convert(text.slice(from));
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
