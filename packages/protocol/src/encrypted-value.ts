/**
 * An encrypted value is stored as an object that holds the ciphertext and one search token for each
 * supported kind of index search. Null is not encrypted.
 */
export const ciphertextName = '$encrypted';
export const tokenNames = { equality: '$eq', prefix: '$prefix', range: '$range' } as const;

export type EncryptedSearch = keyof typeof tokenNames;

/** The wildcard for all attributes that are not listed by name. */
export const otherAttributes = '*';

/**
 * The attributes that are never encrypted, because they locate the entity or are derived from its
 * location.
 */
const systemAttributes = ['_key', '_from', '_to', '_id', '_rev', '_urn'];

/**
 * Returns the kinds of search that an encrypted attribute supports, or undefined if it is not encrypted.
 */
export function searchesOf(
  fields: Readonly<Record<string, readonly EncryptedSearch[]>>,
  attribute: string,
): readonly EncryptedSearch[] | undefined {
  if (systemAttributes.includes(attribute)) return undefined;
  if (Object.hasOwn(fields, attribute)) return fields[attribute];
  return Object.hasOwn(fields, otherAttributes) ? fields[otherAttributes] : undefined;
}
