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
import type { Scope } from '../client.ts';
import { parseJson } from '../json.ts';
import type { Entity, WriteOptions, WriteResult } from '../types.ts';
import { ValueCipher } from './value-cipher.ts';

export interface ClientEncryption {
  /** Keys of 32 bytes in base64, the oldest first. They never leave this program. */
  readonly keys: readonly string[];
  /** The same as in the declaration of the collection. The server is not asked, as it could leave some out. */
  readonly fields: Readonly<Record<string, readonly EncryptedSearch[]>>;
}

/** Both bounds are included, and either may be left out. */
interface ValueRange {
  readonly min?: number | bigint | string | Date | undefined;
  readonly max?: number | bigint | string | Date | undefined;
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
    this.#mustServe(field, 'equality');
    // The index may be one of any of its tokens.
    const tokens = await this.#tokens(field, value);
    const filters = Object.keys(tokens).map(
      (part, n) => `FILTER d.@field.\`${part}\` == @tokens[${n}]`,
    );
    return this.#query(`FOR d IN @@collection ${filters.join(' ')} RETURN d`, {
      field,
      tokens: Object.values(tokens),
    });
  }

  /** The documents in which an attribute with "prefix" is a text that begins so, sorted by it. */
  findByPrefix(field: keyof T & string, prefix: string): Promise<Entity<T>[]> {
    return this.#search(field, 'prefix', {
      cover: (mac) => [prefixToken(mac, prefix)],
      fits: (value) => typeof value === 'string' && value.startsWith(prefix),
    });
  }

  /** The documents in which an attribute with "range" is not null and within the bounds, sorted by it as in AQL. */
  async findInRange(field: keyof T & string, range: ValueRange): Promise<Entity<T>[]> {
    mustBeRange(range);
    const lower = valueOf(range.min);
    const upper = valueOf(range.max) ?? undefined;
    return this.#search(field, 'range', {
      cover: (mac) => rangeCover(mac, lower, upper),
      fits: (value) =>
        compareValues(lower, value) <= 0 && compareValues(value, upper ?? value) <= 0,
    });
  }

  /** What a query compares the part `$eq` of an attribute with. INVALID_FIELD without "equality". */
  async token(field: string, value: unknown): Promise<string | null> {
    this.#mustServe(field, 'equality');
    return this.#token(field, 'equality', valueOf(value));
  }

  /** The document as it is stored under `key`, for batches, imports and queries. */
  encrypt(key: string, document: Partial<T>): Promise<Attributes> {
    return this.#map({ ...document, _key: key }, async (field, value) => ({
      [ciphertextName]: await this.#cipher.encrypt(this.#place(field, key), bodyText(value)),
      ...(await this.#tokens(field, value)),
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

  /** The server finds all whose tokens begin like one of `cover`. That may be more than fit. */
  async #search(
    field: keyof T & string,
    search: 'prefix' | 'range',
    { cover, fits }: { cover: (mac: Mac) => readonly string[]; fits: (value: Value) => boolean },
  ): Promise<Entity<T>[]> {
    this.#mustServe(field, search);
    const token = `d.@field.\`${tokenNames[search]}\``;
    // The tilde comes after all characters of base64.
    const text = `FOR b IN @beginnings FOR d IN @@collection FILTER ${token} >= b AND ${token} < CONCAT(b, "~") RETURN d`;
    const beginnings = await this.#cipher.withTokens(this.#place(field, search), cover);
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
      return this.#cipher.token(this.#place(field), bodyText(sorted(value)));
    const make = search === 'prefix' ? prefixToken : rangeToken;
    return this.#cipher.withTokens(this.#place(field, search), (mac) => make(mac, value));
  }

  #mustServe(field: string, search: EncryptedSearch): void {
    if (searchesOf(this.#fields, field)?.includes(search) === true) return;
    throw themisError('INVALID_FIELD', {
      message: `${JSON.stringify(field)} of ${this.name} cannot be searched: it is not encrypted with "${search}"`,
    });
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

/** A bound that is not understood would count as left out, and everything would be found. INVALID_FIELD. */
function mustBeRange(range: unknown): void {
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

/** The value as it comes back once it is stored, such as a text for a date. */
function valueOf(given: unknown): Value {
  return parseJson(bodyText(given ?? null), 'bigint') as Value;
}

/** Objects are equal whatever the order of their attributes. */
function sorted(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sorted);
  if (typeof value !== 'object' || value === null) return value;
  const names = Object.keys(value).sort();
  return Object.fromEntries(names.map((name) => [name, sorted((value as Attributes)[name])]));
}
