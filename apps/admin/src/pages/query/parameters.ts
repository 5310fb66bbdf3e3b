import { highlight } from '@themisdb/aql';
import { stringifyJson } from '@themisdb/client';
import { looksLikeSql } from '@themisdb/protocol';
import { valueOf } from '../../lib/typed-value.ts';
import { typeOf } from '../../lib/value-type.ts';
import { looksLikeGraphql } from './graphql.ts';
import { placeholdersOf } from './script.ts';

/** A bind parameter, found in the text of a query. */
export interface Parameter {
  /** The name used in requests: `min` for `@min`, `@from` for the collection parameter `@@from`, `$1` in SQL, and `$min` in GraphQL. */
  readonly name: string;
  readonly isCollection: boolean;
}

/** Returns the distinct bind parameters in order of appearance. */
export function parametersOf(text: string): readonly Parameter[] {
  const names = looksLikeGraphql(text)
    ? (text.replace(/"[^"]*"|#.*/g, '').match(/\$\w+/g) ?? [])
    : looksLikeSql(text)
      ? placeholdersOf(text)
      : highlight(text)
          .filter((token) => token.class === 'parameter')
          .map(({ start, end }) => text.slice(start + 1, end));
  return [...new Set(names)].map((name) => ({ name, isCollection: name.startsWith('@') }));
}

/**
 * Returns the bind values for a request. Empty fields are omitted, so the query fails instead of
 * using null.
 */
export function valuesOf(
  parameters: readonly Parameter[],
  typed: Readonly<Record<string, string>>,
): Readonly<Record<string, unknown>> {
  const out: Record<string, unknown> = {};
  for (const { name, isCollection } of parameters) {
    const given = typed[name] ?? '';
    const found = isCollection && given.trim() !== '' ? { value: given.trim() } : valueOf(given);
    if (found === undefined) continue;
    // SQL reads a string as its parameter's type requires, which keeps `1.10` from becoming `1.1`.
    const keepsText =
      /^\$\d/.test(name) &&
      /^(int|float|object)$/.test(typeOf(found.value)) &&
      stringifyJson(found.value) !== given.trim();
    out[name] = keepsText ? given.trim() : found.value;
  }
  return out;
}
