import { searchesOf, tokenNames, type EncryptedSearch } from '@themisdb/protocol';
import type { AttributePath, CollectionSpec, IndexInfo } from './contract/catalog.ts';

type Declared = Pick<CollectionSpec, 'encryption'>;

/** How an attribute can be searched if it is encrypted; undefined if it is not. */
export function encryptionOf(
  { encryption }: Declared,
  attribute: string,
): readonly EncryptedSearch[] | undefined {
  return encryption && searchesOf(encryption.fields, attribute);
}

/** Whether the server encrypts attributes of the collection. What clients encrypt is ordinary data to it. */
export function hasServerKeys({ encryption }: Declared): boolean {
  return encryption !== undefined && encryption.keys !== 'client';
}

export interface IndexedTokens {
  readonly attribute: string;
  readonly search: EncryptedSearch;
}

/** The tokens, made by the server, that an index has at `path`; undefined for all other paths. */
export function tokensAt(
  collection: Declared,
  path: AttributePath | undefined,
): IndexedTokens | undefined {
  if (!hasServerKeys(collection) || path?.steps.length !== 2) return undefined;
  const [attribute, last] = path.steps as [string, string];
  const search = encryptionOf(collection, attribute)?.find((one) => tokenNames[one] === last);
  return search && { attribute, search };
}

/** The fields of an index as they were declared: an encrypted attribute stands for its tokens. */
export function declaredFields(
  collection: Declared,
  { fields, paths }: IndexInfo,
): readonly string[] {
  return fields.map((field, n) => {
    const attribute = paths[n]?.steps[0];
    return attribute !== undefined && encryptionOf(collection, attribute) ? attribute : field;
  });
}
