import { searchesOf, tokenNames, type EncryptedSearch } from '@themisdb/protocol';
import { parseAttributePath } from './attribute-path.ts';
import type { AttributePath, CollectionSpec, IndexInfo, IndexSpec } from './catalog.ts';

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

/** Whether a text, vector or geo index covers an attribute that the server encrypts. */
export function isEncryptedSearchIndex(
  collection: Declared,
  { type, fields }: Pick<IndexSpec, 'type' | 'fields'>,
): boolean {
  return (
    hasServerKeys(collection) &&
    searchIndexTypes.includes(type) &&
    fields.some((field) => encryptionOf(collection, parseAttributePath(field).steps[0] ?? ''))
  );
}

const searchIndexTypes: readonly string[] = ['text', 'vector', 'geo'];

export interface IndexedTokens {
  readonly attribute: string;
  readonly search: EncryptedSearch;
}

/**
 * If an indexed `path` refers to search tokens (keyed hashes that the server stores so that an encrypted
 * attribute can be searched), describes those tokens. Returns undefined for any other path.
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
 * Returns an index's fields as the user declared them. An index on an encrypted attribute actually covers its
 * search tokens (keyed hashes), so such paths are mapped back to the attribute's name.
 */
export function declaredFields(
  collection: Declared,
  { type, fields, paths }: IndexInfo,
): readonly string[] {
  if (searchIndexTypes.includes(type)) return fields;
  return fields.map((field, n) => {
    const attribute = paths[n]?.steps[0];
    return attribute !== undefined && encryptionOf(collection, attribute) ? attribute : field;
  });
}
