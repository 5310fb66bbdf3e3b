/** The names of collations. All are deterministic: only identical texts are equal. */
import { collatorOf } from '@themisdb/base';
import type { SqlType } from '../contract.ts';
import { sqlError } from '../errors.ts';

const byCodePoints = ['default', 'C', 'POSIX', 'ucs_basic', 'C.utf8'];

export function isCollatable(type: SqlType): boolean {
  return (type.element ?? type).category === 'S';
}

/** The locale of a collation, such as `de-DE-x-icu` or `de_DE.utf8`. Undefined if it orders by code points. @throws 42704 */
export function collationLocale(name: string, location?: number): string | undefined {
  if (byCodePoints.includes(name) || name === 'C.UTF-8') return undefined;
  const [, icu, libc] =
    /^(?:(.+)-x-icu|([a-z]{2,3}_[A-Z]{2})(?:\.(?:utf8|UTF-8))?)$/.exec(
      name === 'unicode' ? 'und-x-icu' : name,
    ) ?? [];
  // English has the root order. For `und` itself, Intl would take the locale of the machine.
  const locale = (icu ?? libc)?.replace('_', '-').replace(/^und\b/, 'en');
  if (locale !== undefined && !/-k[abcrsv]\b/.test(locale) && collatorOf(locale) !== undefined)
    return locale;
  throw sqlError('42704', `collation "${name}" for encoding "UTF8" does not exist`, {
    location,
    hint: 'Use "C", or a language tag with the suffix -x-icu, such as "de-DE-x-icu".',
  });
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
