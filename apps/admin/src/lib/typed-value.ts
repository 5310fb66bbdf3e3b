import { parseJson } from '@themisdb/client';
import { typeOf, type ValueType } from './value-type.ts';

/**
 * Parses user input as JSON, falling back to plain text, so that neither `100` nor `ATL` needs quotes.
 * Returns undefined for empty input.
 */
export function valueOf(
  typed: string,
): { readonly type: ValueType; readonly value: unknown } | undefined {
  if (typed.trim() === '') return undefined;
  try {
    const value: unknown = parseJson(typed);
    return { type: typeOf(value), value };
  } catch {
    return { type: 'string', value: typed };
  }
}
