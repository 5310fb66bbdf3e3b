/**
 * An encrypted value is stored as an object that holds the ciphertext and one search token for each
 * supported kind of index search. Null is not encrypted.
 */
export const ciphertextName = '$encrypted';
export const tokenNames = { equality: '$eq', prefix: '$prefix', range: '$range' } as const;

export type EncryptedSearch = keyof typeof tokenNames;

/** The wildcard for all attributes that are not listed by name. */
export const otherAttributes = '*';

/** Never encrypted, because they locate the entity or are derived from its location. */
const systemAttributes = ['_key', '_from', '_to', '_id', '_rev', '_urn'];

/** How an attribute can be searched if it is encrypted; undefined if it is not. */
export function searchesOf(
  fields: Readonly<Record<string, readonly EncryptedSearch[]>>,
  attribute: string,
): readonly EncryptedSearch[] | undefined {
  if (systemAttributes.includes(attribute)) return undefined;
  if (Object.hasOwn(fields, attribute)) return fields[attribute];
  return Object.hasOwn(fields, otherAttributes) ? fields[otherAttributes] : undefined;
}
