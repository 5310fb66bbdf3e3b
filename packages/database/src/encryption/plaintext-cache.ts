import { isEncryptedSearchIndex, type CollectionInfo } from '@themisdb/catalog';
import type { Uuid } from '@themisdb/protocol';

interface Entry {
  readonly encrypted: string;
  /** Each reader decodes it, because a caller may change its value. */
  readonly text: Uint8Array;
}

const generationBytesMax = 16 * 2 ** 20;
const entryBytes = 300;
const searched = new WeakMap<CollectionInfo, ReadonlySet<string>>();

/**
 * Keeps recently decrypted values of the attributes with a search index. A search reads those of its candidates, and the
 * query reads them again. When the younger of two generations is full, the older is dropped.
 */
export class PlaintextCache {
  #young = new Map<string, Entry>();
  #old = new Map<string, Entry>();
  #youngBytes = 0;

  /** Returns the plaintext of `encrypted`, or undefined if `decrypt` does. */
  get(
    { collection, uuid, name }: { collection: CollectionInfo; uuid: Uuid; name: string },
    encrypted: string,
    decrypt: () => Uint8Array | undefined,
  ): Uint8Array | undefined {
    if (!searchedAttributesOf(collection).has(name)) return decrypt();
    const key = `${collection.id} ${uuid} ${name}`;
    const young = this.#young.get(key);
    if (young?.encrypted === encrypted) return young.text;
    const old = this.#old.get(key);
    const text = old?.encrypted === encrypted ? old.text : decrypt();
    // The copy keeps no pooled buffer alive.
    if (text !== undefined) this.#add(key, { encrypted, text: new Uint8Array(text) });
    return text;
  }

  clear(): void {
    this.#young.clear();
    this.#old.clear();
    this.#youngBytes = 0;
  }

  #add(key: string, entry: Entry): void {
    const bytes = entry.encrypted.length + entry.text.length + entryBytes;
    if (bytes > generationBytesMax / 16) return;
    this.#young.set(key, entry);
    if ((this.#youngBytes += bytes) < generationBytesMax) return;
    [this.#old, this.#young, this.#youngBytes] = [this.#young, new Map(), 0];
  }
}

function searchedAttributesOf(collection: CollectionInfo): ReadonlySet<string> {
  let names = searched.get(collection);
  if (names === undefined) {
    const indexes = collection.indexes.filter((index) => isEncryptedSearchIndex(collection, index));
    names = new Set(indexes.flatMap(({ paths }) => paths.map(({ steps }) => steps[0]!)));
    searched.set(collection, names);
  }
  return names;
}
