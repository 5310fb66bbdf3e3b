import { objectFrom, type Value, type ValueObject } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import { encryptionOf, type AttributePath, type CollectionInfo } from '@themisdb/catalog';
import type { StoreCipher } from '../contract/cipher.ts';
import type { StoredRecord, Timestamp } from '../contract/transaction.ts';
import { valueOfPath, type PathReader } from './codec/path-reader.ts';

export type Decrypter = Pick<StoreCipher, 'decrypt' | 'decryptValue'>;

/** An entity whose encrypted attributes are decrypted when they are read. */
export class DecryptedRecord implements StoredRecord {
  /** The record as it is stored. */
  readonly stored: StoredRecord;
  readonly collection: CollectionInfo;
  readonly #cipher: Decrypter;
  #decrypted: { readonly of: ValueObject; readonly document: ValueObject } | undefined;

  constructor(stored: StoredRecord, collection: CollectionInfo, cipher: Decrypter) {
    this.stored = stored;
    this.collection = collection;
    this.#cipher = cipher;
  }

  get uuid(): Uuid {
    return this.stored.uuid;
  }

  get byteLength(): number {
    return this.stored.byteLength;
  }

  get version(): Timestamp {
    return this.stored.version;
  }

  document(): ValueObject {
    // After a commit, `stored.document()` returns a new object with the final `_rev`. Decrypt again
    // whenever the object differs from the one that was decrypted last.
    const of = this.stored.document();
    if (this.#decrypted?.of !== of) {
      this.#decrypted = { of, document: this.#cipher.decrypt(this.collection, this.uuid, of) };
    }
    return this.#decrypted.document;
  }

  read(path: AttributePath): Value {
    const name = path.steps[0]!;
    if (encryptionOf(this.collection, name) === undefined) return this.stored.read(path);
    if (isAttribute(path)) return this.#decrypt(name, this.stored.read(path));
    const value = this.#decrypt(name, this.stored.read({ steps: [name] }));
    return valueOfPath(objectFrom({ [name]: value }), path);
  }

  readPaths(reader: PathReader, target: Value[], offset = 0): void {
    this.stored.readPaths(reader, target, offset);
    for (const [n, path] of reader.paths.entries()) {
      const name = path.steps[0]!;
      if (encryptionOf(this.collection, name) === undefined) continue;
      const stored = target[offset + n]!;
      target[offset + n] = isAttribute(path) ? this.#decrypt(name, stored) : this.read(path);
    }
  }

  #decrypt(name: string, stored: Value): Value {
    return this.#cipher.decryptValue(this.collection, this.uuid, name, stored);
  }
}

function isAttribute({ steps, expandAfter }: AttributePath): boolean {
  return steps.length === 1 && expandAfter === undefined;
}
