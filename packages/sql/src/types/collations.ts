/** The names of collations. All are deterministic: only identical texts are equal. */
import { collatorOf } from '@themisdb/base';
import type { SqlType } from '../contract.ts';

const byCodePoints = ['default', 'C', 'POSIX', 'ucs_basic', 'C.utf8'];

export function isCollatable(type: SqlType): boolean {
  return (type.element ?? type).category === 'S';
}

export function isBuiltInCollation(name: string): boolean {
  return byCodePoints.includes(name) || name === 'C.UTF-8' || collationLocale(name) !== undefined;
}

/** The locale of a built-in collation, such as `de-DE-x-icu` or `de_DE.utf8`. Undefined if it orders by code points. */
export function collationLocale(name: string): string | undefined {
  const [, icu, libc] =
    /^(?:(.+)-x-icu|([a-z]{2,3}_[A-Z]{2})(?:\.(?:utf8|UTF-8))?)$/.exec(
      name === 'unicode' ? 'und-x-icu' : name,
    ) ?? [];
  // English has the root order. For `und` itself, Intl would take the locale of the machine.
  const locale = (icu ?? libc)?.replace('_', '-').replace(/^und\b/, 'en');
  // Intl ignores the other options of a collation.
  if (
    locale === undefined ||
    /-(k[abcrsv]|vt)\b/.test(locale.toLowerCase().split(/-u(?=-)/)[1] ?? '')
  )
    return undefined;
  return collatorOf(locale) === undefined ? undefined : locale;
}

/** The words of ICU's older notation, with their counterparts in a language tag. */
const icuKeywords = new Map(
  Object.entries({ collation: 'co', colcasefirst: 'kf', colnumeric: 'kn' }),
);
const icuValues = new Map(
  Object.entries({
    yes: 'true',
    no: 'false',
    phonebook: 'phonebk',
    traditional: 'trad',
    dictionary: 'dict',
  }),
);

/** The name of the built-in collation for a locale of ICU, such as `de-u-kn-true` or `de@colNumeric=yes`. */
export function tryIcuCollation(locale: string): string | undefined {
  const [language = '', ...options] = locale.split(/[@;]/);
  const parts = [
    /^(root)?$/.test(language) ? 'und' : language.replace(/\.utf-?8$/i, '').replaceAll('_', '-'),
  ];
  if (options.length > 0) parts.push('u');
  for (const option of options) {
    const [keyword = '', value = ''] = option.toLowerCase().split('=');
    if (!icuKeywords.has(keyword)) return undefined;
    parts.push(icuKeywords.get(keyword)!, icuValues.get(value) ?? value);
  }
  const name = `${parts.join('-')}-x-icu`;
  return isBuiltInCollation(name) ? name : undefined;
}

let listed: readonly string[] | undefined;

/** The collations that the catalog always lists: one for each language, and one for its main region. */
export function collationNames(): readonly string[] {
  if (listed !== undefined) return listed;
  const codes = Array.from({ length: 26 * 26 }, (_, i) =>
    String.fromCharCode(97 + Math.floor(i / 26), 97 + (i % 26)),
  );
  // eslint-disable-next-line no-restricted-properties -- It compares no text.
  const tags = Intl.Collator.supportedLocalesOf(codes).flatMap((language) => [
    language,
    `${language}-${new Intl.Locale(language).maximize().region}`,
  ]);
  return (listed = [...byCodePoints, ...['und', ...tags].map((tag) => `${tag}-x-icu`)]);
}

/** Whether `lower` and `upper` leave all other letters unchanged under a collation. */
export function hasOnlyAsciiLetters(name: string | undefined): boolean {
  return name === 'C' || name === 'POSIX' || name === 'ucs_basic';
}
