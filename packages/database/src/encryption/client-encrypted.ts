import { isObject, type ValueObject } from '@themisdb/base';
import { ciphertextName, themisError, tokenNames } from '@themisdb/protocol';
import { shownNameOf, encryptionOf, type CollectionInfo } from '@themisdb/catalog';

/** The version, salt and authentication tag alone take 44 base64 characters. */
const ciphertext = /^[A-Za-z0-9+/=]{44,}$/;
const tokens = {
  equality: /^[A-Za-z0-9+/]{22}==$/,
  prefix: /^(!|([A-Za-z0-9+/]{3}){0,12})$/,
  range: /^([A-Za-z0-9+/]{2}){1,41}$/,
};

/**
 * Rejects plaintext in a client-side encrypted collection, so that a client that forgets to encrypt
 * stores nothing.
 *
 * @throws SCHEMA_VIOLATION, whose message does not quote the value.
 */
export function mustBeEncrypted(collection: CollectionInfo, document: ValueObject): ValueObject {
  for (const [name, value] of Object.entries(document)) {
    const searches = encryptionOf(collection, name);
    if (searches === undefined || value === null) continue;
    const parts = Object.entries({
      [ciphertextName]: ciphertext,
      ...Object.fromEntries(searches.map((search) => [tokenNames[search], tokens[search]])),
    });
    const fits =
      isObject(value) &&
      Object.keys(value).length === parts.length &&
      parts.every(([part, form]) => typeof value[part] === 'string' && form.test(value[part]));
    if (fits) continue;
    throw themisError('SCHEMA_VIOLATION', {
      message: `${JSON.stringify(name.slice(0, 80))} of ${shownNameOf(collection)} has to be encrypted by the client, as an object with ${parts.map(([part]) => part).join(' and ')}; EncryptedCollection of the TypeScript client does that`,
      details: { collection: collection.name, path: [name] },
    });
  }
  return document;
}
