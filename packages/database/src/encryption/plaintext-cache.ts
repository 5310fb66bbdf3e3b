import type { MemoryBudget, MemoryHolder } from '@themisdb/base';
import { isEncryptedSearchIndex, type CollectionInfo } from '@themisdb/catalog';
import type { Uuid } from '@themisdb/protocol';

interface Entry {
  readonly encrypted: string;
  /** Each reader decodes it, because a caller may change its value. */
  readonly text: Uint8Array;
}

const generationBytesMax = 16 * 2 ** 20;
/** The part of the budget of the search indexes that one generation may take. */
const generationShare = 1 / 16;
const entryBytes = 300;
const searched = new WeakMap<CollectionInfo, ReadonlySet<string>>();

/**
 * Keeps recently decrypted values of the attributes with a search index. A search reads those of its candidates, and the
 * query reads them again. When the younger of two generations is full, the older is dropped.
 */
export class PlaintextCache implements MemoryHolder {
  readonly #memory: MemoryBudget;
  readonly #generationBytes: number;
  #young = new Map<string, Entry>();
  #old = new Map<string, Entry>();
  #youngBytes = 0;
  #oldBytes = 0;

  /** The cache joins the budget only while it has entries, because each holder lessens the share of the others. */
  constructor(memory: MemoryBudget) {
    this.#memory = memory;
    this.#generationBytes = Math.min(generationBytesMax, generationShare * memory.bytesMax);
  }

  get bytes(): number {
    return this.#youngBytes + this.#oldBytes;
  }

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
    this.#youngBytes = this.#oldBytes = 0;
    this.#memory.leave(this);
  }

  #add(key: string, entry: Entry): void {
    const bytes = entry.encrypted.length + entry.text.length + entryBytes;
    if (bytes > this.#generationBytes / 16) return;
    this.#memory.join(this);
    if (this.#youngBytes + bytes > this.#generationBytes) {
      [this.#old, this.#oldBytes] = [this.#young, this.#youngBytes];
      [this.#young, this.#youngBytes] = [new Map(), 0];
    }
    this.#young.set(key, entry);
    this.#youngBytes += bytes;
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
