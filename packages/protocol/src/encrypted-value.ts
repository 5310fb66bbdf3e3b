/**
 * An encrypted value is stored as an object with the ciphertext, and a token for each way in which an index can
 * find it. Null is not encrypted.
 */
export const ciphertextName = '$encrypted';
export const tokenNames = { equality: '$eq', prefix: '$prefix', range: '$range' } as const;

export type EncryptedSearch = keyof typeof tokenNames;

/** In the place of a name: all attributes that are not named. */
export const otherAttributes = '*';

/** They say where an entity is, or follow from that. */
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
