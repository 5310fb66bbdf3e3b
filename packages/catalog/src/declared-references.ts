// The parameter `refers_to`, by which a collection without foreign keys tells an erasure whose data it holds.
import type { CollectionSpec } from './catalog.ts';

export interface DeclaredReference {
  readonly attribute: string;
  /** The name of a collection or a table, as users write it. */
  readonly target: string;
}

const prefix = 'refers_to=';

/** Reads a list such as `patient -> patients, doctor -> staff`. Returns undefined if it is malformed. */
export function tryParseReferences(text: string): DeclaredReference[] | undefined {
  const pairs = text.split(',').map((item) => item.split('->').map((side) => side.trim()));
  if (pairs.some((pair) => pair.length !== 2 || pair.includes('') || /[.[]/.test(pair[0]!)))
    return undefined;
  return pairs.map(([attribute, target]) => ({ attribute: attribute!, target: target! }));
}

export function declaredReferencesOf({ sql }: Pick<CollectionSpec, 'sql'>): DeclaredReference[] {
  const option = sql?.tuning?.options?.find((each) => each.startsWith(prefix));
  return option === undefined ? [] : (tryParseReferences(option.slice(prefix.length)) ?? []);
}
