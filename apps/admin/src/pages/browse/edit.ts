import { parseJson as parseExactly, stringifyJson } from '@themisdb/client';
import { isRecord } from '../../lib/columns.ts';
import { valueOf } from '../../lib/typed-value.ts';

/**
 * The attributes that the server sets and the user cannot edit. `_from` and `_to` are not included, because
 * the user may change them.
 */
const system = new Set(['_key', '_id', '_rev', '_urn']);

/** The longest document or value, in characters, that the editors can handle. */
export const editMax = 200_000;

export function contentOf(document: Readonly<Record<string, unknown>>): Record<string, unknown> {
  return Object.fromEntries(Object.entries(document).filter(([name]) => !system.has(name)));
}

/** Formats a value for its input field: strings as they are, everything else as JSON. */
export function textOf(value: unknown): string {
  return typeof value === 'string' ? value : stringifyJson(value);
}

export type Parsed = { readonly value: unknown } | { readonly fault: string };

/**
 * Parses the text of an input field. The type of the attribute's previous value decides how. If it was a
 * string, the text is taken as it is. If there was no value, the text can be JSON or unquoted text. Otherwise
 * it must be JSON, so that a typo cannot turn a number into a string.
 */
export function parsedAs(typed: string, before: unknown): Parsed {
  if (typeof before === 'string') return { value: typed };
  if (before === null) return { value: valueOf(typed)?.value ?? null };
  return parseJson(typed);
}

function parseJson(typed: string): Parsed {
  try {
    return { value: parseExactly(typed) };
  } catch (error) {
    return { fault: (error as Error).message };
  }
}

/** Parses a whole document that the user has typed as JSON. */
export function parseDocument(typed: string): Parsed {
  const parsed = parseJson(typed);
  if ('fault' in parsed || isRecord(parsed.value)) return parsed;
  return { fault: 'a document is an object: { … }' };
}

/** Returns the time of a revision: the first 48 bits of `_rev` are milliseconds since the Unix epoch. */
export function writtenAt(rev: string): Date {
  return new Date(Number.parseInt(rev.slice(0, 12), 16));
}

/** Returns a name or a title if there is one, and otherwise the key. */
export function titleOf(key: string, read: (name: string) => unknown): string {
  const name = read('name') ?? read('title');
  return typeof name === 'string' && name !== '' ? name.slice(0, 100) : key;
}
