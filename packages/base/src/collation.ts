// `Intl.Collator` has no sort keys. The key of a text under a collation is therefore an object that names the locale, and
// `compareValues` compares two such objects with the collator. These keys are never stored.

import { tryCollator, type Collator } from './bounded-calls.ts';

type Attributes = Readonly<Record<string, unknown>>;

export const localeAttribute = '\0locale';
const collators = new Map<string, Collator | undefined>();

/** Returns undefined for a malformed or unknown locale. */
export function collatorOf(locale: string): Collator | undefined {
  if (locale.length > 64 || collators.has(locale)) return collators.get(locale);
  if (collators.size >= 256) collators.clear();
  collators.set(locale, tryCollator(locale));
  return collators.get(locale);
}

/** Returns 0 unless both are keys of one collation, and it tells them apart. */
export function compareCollated(
  { [localeAttribute]: locale, text }: Attributes,
  other: Attributes,
): number {
  if (
    typeof locale !== 'string' ||
    locale !== other[localeAttribute] ||
    typeof text !== 'string' ||
    typeof other['text'] !== 'string'
  )
    return 0;
  return collatorOf(locale)?.(text, other['text']) ?? 0;
}
