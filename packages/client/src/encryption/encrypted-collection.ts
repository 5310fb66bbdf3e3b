import { compareValues, type Value } from '@themisdb/base';
import {
  ciphertextName,
  prefixToken,
  rangeCover,
  rangeToken,
  searchesOf,
  themisError,
  tokenNames,
  type EncryptedSearch,
  type Mac,
} from '@themisdb/protocol';
import { bodyText } from '../body-text.ts';
import type { CallOptions } from '../caller.ts';
import type { Scope } from '../scope.ts';
import { parseJson } from '../json.ts';
import type { Entity, WriteOptions, WriteResult } from '../types.ts';
import { ValueCipher } from './value-cipher.ts';

export interface ClientEncryption {
  /** Base64-encoded 32-byte keys, oldest first. They are never sent to the server. */
  readonly keys: readonly string[];
  /**
   * The attributes to encrypt, in the same form as in the collection definition. The client does not fetch
   * this list from the server, because a compromised server could omit attributes in order to receive them as
   * plaintext.
   */
  readonly fields: Readonly<Record<string, readonly EncryptedSearch[]>>;
}

/** A range with optional inclusive bounds. */
interface ValueRange {
  readonly min?: number | bigint | string | Date | undefined;
  readonly max?: number | bigint | string | Date | undefined;
}

type Attributes = Record<string, unknown>;

/**
 * Client-side encryption for a collection created with `encryption: { keys: 'client', fields }`.
 * Each ciphertext is bound to its collection, `_key` and attribute name. `scope` is a client or a
 * transaction.
 *
 * @example
 * ```ts
 * const users = new EncryptedCollection(client, 'users', { keys, fields: { email: ['equality'] }
 * });
 * await users.put('ada', { email: 'ada@example.org' });
 * await users.find('email', 'ada@example.org');
 * ```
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

  /** Reads and decrypts a document. Returns undefined if it does not exist. */
  async get(key: string, options?: CallOptions): Promise<Entity<T> | undefined> {
    const stored = await this.#scope.collection(this.name).get(key, options);
    return stored && this.decrypt({ ...stored, _key: key });
  }

  /** Encrypts the configured attributes, and creates or replaces the document. */
  async put(key: string, document: T, options?: WriteOptions): Promise<WriteResult> {
    return this.#scope.collection(this.name).put(key, await this.encrypt(key, document), options);
  }

  /**
   * Patches a document. Encrypted attributes are replaced whole, because the server cannot merge
   * ciphertext.
   */
  async patch(key: string, patch: Partial<T>, options?: WriteOptions): Promise<WriteResult> {
    return this.#scope.collection(this.name).patch(key, await this.encrypt(key, patch), options);
  }

  /**
   * Finds the documents whose encrypted attribute equals `value`.
   *
   * @throws INVALID_FIELD if the attribute does not support "equality" search.
   */
  async find(field: keyof T & string, value: unknown): Promise<Entity<T>[]> {
    this.#requireSearchMode(field, 'equality');
    // An encrypted attribute stores one search token (a keyed hash of its value) for each kind of lookup that
    // it supports. Filter on all of them, because the attribute's index may contain only one.
    const tokens = await this.#tokens(field, value);
    const filters = Object.keys(tokens).map(
      (part, n) => `FILTER d.@field.\`${part}\` == @tokens[${n}]`,
    );
    return this.#query(`FOR d IN @@collection ${filters.join(' ')} RETURN d`, {
      field,
      tokens: Object.values(tokens),
    });
  }

  /**
   * Finds the documents whose encrypted attribute starts with `prefix`, sorted by that attribute.
   *
   * @throws INVALID_FIELD if the attribute does not support "prefix" search.
   */
  findByPrefix(field: keyof T & string, prefix: string): Promise<Entity<T>[]> {
    return this.#search(field, 'prefix', {
      cover: (mac) => [prefixToken(mac, prefix)],
      fits: (value) => typeof value === 'string' && value.startsWith(prefix),
    });
  }

  /**
   * Finds the documents whose encrypted attribute is non-null and within `range`, in AQL sort
   * order.
   *
   * @throws INVALID_FIELD if the attribute does not support "range" search, or the range is
   * malformed.
   */
  async findInRange(field: keyof T & string, range: ValueRange): Promise<Entity<T>[]> {
    validateRange(range);
    const lower = valueOf(range.min);
    const upper = valueOf(range.max) ?? undefined;
    return this.#search(field, 'range', {
      cover: (mac) => rangeCover(mac, lower, upper),
      fits: (value) =>
        compareValues(lower, value) <= 0 && compareValues(value, upper ?? value) <= 0,
    });
  }

  /**
   * Returns the search token for `value`, for comparing with the attribute's `$eq` field in AQL.
   *
   * @throws INVALID_FIELD if the attribute does not support "equality" search.
   */
  async token(field: string, value: unknown): Promise<string | null> {
    this.#requireSearchMode(field, 'equality');
    return this.#token(field, 'equality', valueOf(value));
  }

  /** Encrypts a document for storage under `key`, for use in batches, imports and queries. */
  encrypt(key: string, document: Partial<T>): Promise<Attributes> {
    return this.#map({ ...document, _key: key }, async (field, value) => ({
      [ciphertextName]: await this.#cipher.encrypt(this.#context(field, key), bodyText(value)),
      ...(await this.#tokens(field, value)),
    }));
  }

  /**
   * Decrypts a document from a query or the change feed.
   *
   * @throws ENCRYPTION_KEY_MISSING if no key decrypts it, or the ciphertext was modified or moved.
   */
  async decrypt(stored: { readonly _key: string }): Promise<Entity<T>> {
    const opened = await this.#map(stored, async (field, value) => {
      const encrypted = String((value as Attributes)[ciphertextName]);
      const text = await this.#cipher.decrypt(this.#context(field, stored._key), encrypted);
      if (text !== undefined) return parseJson(text, 'bigint');
      throw themisError('ENCRYPTION_KEY_MISSING', {
        message: `no key of this client decrypts ${field} of ${this.name}/${stored._key}: a key is missing, or the value was changed or moved`,
      });
    });
    return opened as Entity<T>;
  }

  /**
   * Runs a prefix or range search on an encrypted attribute. `cover` returns prefixes of search tokens (keyed
   * hashes) that together cover all matching values. The server returns the documents whose tokens start with
   * one of these prefixes. That can include documents that do not match, so each is decrypted and tested with
   * `fits`.
   */
  async #search(
    field: keyof T & string,
    search: 'prefix' | 'range',
    { cover, fits }: { cover: (mac: Mac) => readonly string[]; fits: (value: Value) => boolean },
  ): Promise<Entity<T>[]> {
    this.#requireSearchMode(field, search);
    const token = `d.@field.\`${tokenNames[search]}\``;
    // The tilde sorts after every base64 character.
    const text = `FOR b IN @beginnings FOR d IN @@collection FILTER ${token} >= b AND ${token} < CONCAT(b, "~") RETURN d`;
    const beginnings = await this.#cipher.withTokens(this.#context(field, search), cover);
    return (await this.#query(text, { field, beginnings }))
      .filter((found) => fits(found[field] as Value))
      .sort((a, b) => compareValues(a[field] as Value, b[field] as Value));
  }

  async #query(text: string, params: Attributes): Promise<Entity<T>[]> {
    const found = await this.#scope
      .query<Entity<object>>(text, { '@collection': this.name, ...params })
      .all();
    return Promise.all(found.map((stored) => this.decrypt(stored)));
  }

  async #tokens(field: string, value: unknown): Promise<Attributes> {
    const tokens: Attributes = {};
    for (const search of searchesOf(this.#fields, field)!)
      tokens[tokenNames[search]] = await this.#token(field, search, valueOf(value));
    return tokens;
  }

  async #token(field: string, search: EncryptedSearch, value: Value): Promise<string | null> {
    if (value === null) return null;
    if (search === 'equality')
      return this.#cipher.token(this.#context(field), bodyText(sorted(value)));
    const make = search === 'prefix' ? prefixToken : rangeToken;
    return this.#cipher.withTokens(this.#context(field, search), (mac) => make(mac, value));
  }

  #requireSearchMode(field: string, search: EncryptedSearch): void {
    if (searchesOf(this.#fields, field)?.includes(search) === true) return;
    throw themisError('INVALID_FIELD', {
      message: `${JSON.stringify(field)} of ${this.name} cannot be searched: it is not encrypted with "${search}"`,
    });
  }

  #context(...names: readonly string[]): string {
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

/** Rejects malformed bounds, which would otherwise be ignored and match every document. */
function validateRange(range: unknown): void {
  const refusal = (fault: string): Error =>
    themisError('INVALID_FIELD', {
      message: `findInRange takes the bounds { min, max }, but ${fault}`,
    });
  if (typeof range !== 'object' || range === null || range instanceof Date || Array.isArray(range))
    throw refusal(
      `was given a value of type ${Object.prototype.toString.call(range).slice(8, -1)}`,
    );
  for (const [name, bound] of Object.entries(range)) {
    if (name !== 'min' && name !== 'max') throw refusal(`was given ${JSON.stringify(name)}`);
    if (Number.isNaN(bound instanceof Date ? bound.getTime() : bound))
      throw refusal(`${name} is ${String(bound)}`);
  }
}

/** Normalizes a value to its stored form. For example, a date becomes a string. */
function valueOf(given: unknown): Value {
  return parseJson(bodyText(given ?? null), 'bigint') as Value;
}

/** Sorts object keys recursively, so that equal objects serialize identically. */
function sorted(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sorted);
  if (typeof value !== 'object' || value === null) return value;
  const names = Object.keys(value).sort();
  return Object.fromEntries(names.map((name) => [name, sorted((value as Attributes)[name])]));
}
