import { ciphertextName, searchesOf, themisError, tokenNames } from '@themisdb/protocol';
import { bodyText } from '../body-text.ts';
import type { CallOptions } from '../caller.ts';
import type { Scope } from '../client.ts';
import { parseJson } from '../json.ts';
import type { Entity, WriteOptions, WriteResult } from '../types.ts';
import { ValueCipher } from './value-cipher.ts';

export interface ClientEncryption {
  /** Keys of 32 bytes in base64, the oldest first. They never leave this program. */
  readonly keys: readonly string[];
  /** The same as in the declaration of the collection. The server is not asked, as it could leave some out. */
  readonly fields: Readonly<Record<string, readonly 'equality'[]>>;
}

type Attributes = Record<string, unknown>;

/**
 * A collection that was created with `encryption: { keys: 'client', fields }`. Attributes are encrypted here, each
 * bound to the name of the collection, the `_key` and its own name. `scope` is a client or a transaction.
 */
export class EncryptedCollection<T extends object = Attributes> {
  readonly name: string;
  readonly #scope: Scope;
  readonly #fields: ClientEncryption['fields'];
  readonly #cipher: ValueCipher;

  constructor(scope: Scope, name: string, { keys, fields }: ClientEncryption) {
    this.name = name;
    this.#scope = scope;
    this.#fields = fields;
    this.#cipher = new ValueCipher(keys);
  }

  async get(key: string, options?: CallOptions): Promise<Entity<T> | undefined> {
    const stored = await this.#scope.collection(this.name).get(key, options);
    return stored && this.decrypt({ ...stored, _key: key });
  }

  async put(key: string, document: T, options?: WriteOptions): Promise<WriteResult> {
    return this.#scope.collection(this.name).put(key, await this.encrypt(key, document), options);
  }

  /** An encrypted attribute is replaced as a whole, since the server cannot merge into it. */
  async patch(key: string, patch: Partial<T>, options?: WriteOptions): Promise<WriteResult> {
    return this.#scope.collection(this.name).patch(key, await this.encrypt(key, patch), options);
  }

  /** The documents in which an attribute with "equality" has this value. */
  async find(field: keyof T & string, value: unknown): Promise<Entity<T>[]> {
    const text = `FOR d IN @@collection FILTER d.@field.\`${tokenNames.equality}\` == @token RETURN d`;
    const params = { '@collection': this.name, field, token: await this.token(field, value) };
    const found = await this.#scope.query<Entity<object>>(text, params).all();
    return Promise.all(found.map((stored) => this.decrypt(stored)));
  }

  /** What a query compares the part `$eq` of an attribute with. INVALID_FIELD without "equality". */
  async token(field: string, value: unknown): Promise<string | null> {
    if (searchesOf(this.#fields, field)?.includes('equality') !== true) {
      throw themisError('INVALID_FIELD', {
        message: `${JSON.stringify(field)} of ${this.name} cannot be searched: it is not encrypted with "equality"`,
      });
    }
    if (value === null || value === undefined) return null;
    const text = bodyText(sorted(parseJson(bodyText(value), 'bigint')));
    return this.#cipher.token(this.#place(field), text);
  }

  /** The document as it is stored under `key`, for batches, imports and queries. */
  encrypt(key: string, document: Partial<T>): Promise<Attributes> {
    return this.#map({ ...document, _key: key }, async (field, value) => ({
      [ciphertextName]: await this.#cipher.encrypt(this.#place(field, key), bodyText(value)),
      ...(searchesOf(this.#fields, field)!.includes('equality') && {
        [tokenNames.equality]: await this.token(field, value),
      }),
    }));
  }

  /** Opens a document from a query or the change feed. ENCRYPTION_KEY_MISSING. */
  async decrypt(stored: { readonly _key: string }): Promise<Entity<T>> {
    const opened = await this.#map(stored, async (field, value) => {
      const encrypted = String((value as Attributes)[ciphertextName]);
      const text = await this.#cipher.decrypt(this.#place(field, stored._key), encrypted);
      if (text !== undefined) return parseJson(text, 'bigint');
      throw themisError('ENCRYPTION_KEY_MISSING', {
        message: `no key of this client decrypts ${field} of ${this.name}/${stored._key}: a key is missing, or the value was changed or moved`,
      });
    });
    return opened as Entity<T>;
  }

  #place(...names: readonly string[]): string {
    return JSON.stringify([this.name, ...names]);
  }

  async #map(
    document: object,
    change: (field: string, value: unknown) => Promise<unknown>,
  ): Promise<Attributes> {
    const entries = Object.entries(document as Attributes).map(async ([field, value]) => {
      const isPlain = value === null || value === undefined || !searchesOf(this.#fields, field);
      return [field, isPlain ? value : await change(field, value)] as const;
    });
    return Object.fromEntries(await Promise.all(entries));
  }
}

/** Objects are equal whatever the order of their attributes. */
function sorted(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sorted);
  if (typeof value !== 'object' || value === null) return value;
  const names = Object.keys(value).sort();
  return Object.fromEntries(names.map((name) => [name, sorted((value as Attributes)[name])]));
}
