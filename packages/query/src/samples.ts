import { LRUCache } from 'lru-cache';
import { isThemisError, type Value } from '@themisdb/base';
import type { CollectionInfo, Store } from '@themisdb/storage';

const sampleRows = 500;
const sampleBytesMax = 512 * 1024;
/** A decoded document takes several times the memory of its record. */
const cachedBytesMax = 4 * 1024 * 1024;

interface Sample {
  readonly entities: readonly Value[];
  readonly bytes: number;
  /** The size of the collection when it was sampled. */
  readonly count: number;
}

/**
 * Random samples of collections, which are the optimizer's statistics. Entities are stored in the order of their
 * hashes, so the first ones are a uniform sample. It is read when a plan needs it, and again once the size of the
 * collection has changed by half.
 */
export class Samples {
  readonly #store: Store;
  readonly #cache = new LRUCache<number, Sample>({
    maxSize: cachedBytesMax,
    sizeCalculation: ({ bytes }) => Math.min(bytes + 100, cachedBytesMax),
  });

  constructor(store: Store) {
    this.#store = store;
  }

  get(collection: CollectionInfo): readonly Value[] | undefined {
    // The store returns ciphertext, from which nothing can be estimated.
    if (collection.encryption !== undefined) return [];
    const sample = this.#cache.get(collection.id);
    const count = this.#store.approximateCount(collection);
    return sample && Math.abs(count - sample.count) <= sample.count / 2
      ? sample.entities
      : undefined;
  }

  /** Discards all samples. */
  clear(): void {
    this.#cache.clear();
  }

  /** If a collection cannot be read now, its sample is empty, and the optimizer manages without it. */
  async load(collection: CollectionInfo): Promise<void> {
    const entities: Value[] = [];
    let bytes = 0;
    const transaction = this.#store.begin({ readOnly: true });
    try {
      for await (const records of transaction.scan(collection, {
        limit: sampleRows,
        batchRows: 50,
      })) {
        for (const record of records)
          if ((bytes += record.byteLength) <= sampleBytesMax) entities.push(record.document());
        if (bytes > sampleBytesMax) break;
      }
    } catch (error) {
      if (!isThemisError(error)) throw error;
    } finally {
      transaction.rollback();
    }
    const count = this.#store.approximateCount(collection);
    this.#cache.set(collection.id, { entities, bytes: Math.min(bytes, sampleBytesMax), count });
  }
}
