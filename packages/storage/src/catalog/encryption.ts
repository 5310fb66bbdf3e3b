import { searchesOf, tokenNames, type EncryptedSearch } from '@themisdb/protocol';
import type { AttributePath, CollectionSpec, IndexInfo } from '../contract/catalog.ts';

type Declared = Pick<CollectionSpec, 'encryption'>;

/** Returns how an encrypted attribute can be searched, or undefined if the attribute is not encrypted. */
export function encryptionOf(
  { encryption }: Declared,
  attribute: string,
): readonly EncryptedSearch[] | undefined {
  return encryption && searchesOf(encryption.fields, attribute);
}

/**
 * Whether the server encrypts attributes of the collection. Values encrypted by clients are ordinary data
 * to the server.
 */
export function hasServerKeys({ encryption }: Declared): boolean {
  return encryption !== undefined && encryption.keys !== 'client';
}

export interface IndexedTokens {
  readonly attribute: string;
  readonly search: EncryptedSearch;
}

/**
 * Describes the server-generated search tokens at an indexed `path`. Returns undefined for any other
 * path.
 */
export function tokensAt(
  collection: Declared,
  path: AttributePath | undefined,
): IndexedTokens | undefined {
  if (!hasServerKeys(collection) || path?.steps.length !== 2) return undefined;
  const [attribute, last] = path.steps as [string, string];
  const search = encryptionOf(collection, attribute)?.find((one) => tokenNames[one] === last);
  return search && { attribute, search };
}

/**
 * Returns an index's fields as declared, mapping the paths of search tokens back to their encrypted
 * attributes.
 */
export function declaredFields(
  collection: Declared,
  { fields, paths }: IndexInfo,
): readonly string[] {
  return fields.map((field, n) => {
    const attribute = paths[n]?.steps[0];
    return attribute !== undefined && encryptionOf(collection, attribute) ? attribute : field;
  });
}
