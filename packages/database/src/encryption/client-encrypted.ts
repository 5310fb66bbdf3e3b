import { isObject, type ValueObject } from '@themisdb/base';
import { ciphertextName, themisError, tokenNames } from '@themisdb/protocol';
import { encryptionOf, type CollectionInfo } from '@themisdb/storage';

/** Version, salt and tag alone make a ciphertext this long. */
const ciphertext = /^[A-Za-z0-9+/=]{44,}$/;
const tokens = {
  equality: /^[A-Za-z0-9+/]{22}==$/,
  prefix: /^(!|([A-Za-z0-9+/]{3}){0,12})$/,
  range: /^([A-Za-z0-9+/]{2}){1,41}$/,
};

/**
 * Refuses plaintext in a collection whose keys only the clients have, so that a program which forgets to encrypt
 * stores nothing. SCHEMA_VIOLATION, whose message does not repeat the value.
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
      message: `${JSON.stringify(name.slice(0, 80))} of ${collection.name} has to be encrypted by the client, as an object with ${parts.map(([part]) => part).join(' and ')}; EncryptedCollection of the TypeScript client does that`,
      details: { collection: collection.name, path: [name] },
    });
  }
  return document;
}
