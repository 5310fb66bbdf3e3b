import { characterPattern, normalizeText } from '@themisdb/base';
import { CharacterClass, classAt } from './characters.ts';

export type LetterCase = 'lower' | 'upper' | 'none';

export interface Normalisation {
  readonly locale: string;
  readonly letterCase: LetterCase;
  /**
   * Whether to expand German umlauts before any other step, so that "ä" becomes "ae" and "ß" becomes
   * "ss".
   */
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
/** ASCII replacements for letters that Unicode does not decompose into a base letter and an accent. */
const plainLetters: ReadonlyMap<string, string> = new Map(
  'æae ÆAE œoe ŒOE øo ØO łl ŁL đd ĐD ßss ẞSS ςσ'
    .split(' ')
    .map((pair) => [pair[0]!, pair.slice(1)]),
);
/**
 * For each language, the accented letters that count as separate letters and are kept. In Swedish, "får"
 * and "far" are different words.
 */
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
    const out = normalizeText(text, 'NFKC');
    if (!how.expandUmlauts) return convert(out);
    return convert(out.replaceAll(/[äöüÄÖÜßẞ]/g, (letter) => umlauts.get(letter)!));
  });
  return (text) => (ascii.test(text) ? convert(text) : normalise(text));
}

/**
 * Returns a function that removes accents from a normalized text, so that "é" becomes "e". The locale
 * determines which marks count as accents.
 */
export function accentRemoverOf(locale: string): (text: string) => string {
  const own = ownLetters.get(languageOf(locale)) ?? '';
  const others = characterPattern('run without', own + own.toUpperCase());
  const remove = onAssigned((text) =>
    normalizeText(normalizeText(text, 'NFD').replaceAll(accents, ''), 'NFC').replaceAll(
      /[Æ-ς]|ẞ/g,
      (letter) => plainLetters.get(letter) ?? letter,
    ),
  );
  return (text) => (ascii.test(text) ? text : text.replaceAll(others, remove));
}

/** Removes invisible characters from a word, and normalizes its apostrophes. */
export function visiblePart(word: string): string {
  return word.replaceAll(invisible, '').replaceAll(/[\u2018\u2019\u02bc]/g, "'");
}

/**
 * Wraps a text conversion so that it leaves alone any character that is newer than the Unicode version
 * of `unicode-table.ts`. The result for a newer character would depend on the Node.js version, so
 * replicas could disagree. For older characters, Unicode guarantees that normalization and case pairs
 * never change.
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
