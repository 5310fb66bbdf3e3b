import { hasCode } from '@themisdb/base';
import type { CollectionInfo, IndexInfo, IndexSpec, Store } from '@themisdb/storage';
import type { BackedUpCollection } from '../format/format.ts';

/**
 * The indexes that a restore creates before it imports the documents, which costs much less than building them
 * afterwards. They are provisional, because the source may have dropped them after the full backup.
 */
export class EarlyIndexes {
  readonly #store: Store;
  /** The definition of each index as JSON. */
  readonly #created = new Map<IndexInfo, string>();

  constructor(store: Store) {
    this.#store = store;
  }

  /** Creates the first indexes of an empty collection, as far as they are plain, which preserves their order. */
  async create(collection: CollectionInfo, indexes: readonly IndexSpec[]): Promise<void> {
    for (const spec of indexes) {
      if (!isPlain(spec)) return;
      this.#created.set(await this.#store.createIndex(collection, spec), JSON.stringify(spec));
    }
  }

  /** Runs an atomic write. If it exceeds the limits of an index, it is repeated without the early indexes. */
  async yieldingTo(write: () => Promise<unknown>): Promise<void> {
    try {
      await write();
    } catch (error) {
      const isRefusal = hasCode(error, 'LIMIT_EXCEEDED', 'TRANSACTION_TOO_LARGE');
      if (!isRefusal || this.#created.size === 0) throw error;
      await this.keepOnly([]);
      await write();
    }
  }

  /** Drops the early indexes that `declared` does not list. */
  async keepOnly(declared: readonly BackedUpCollection[]): Promise<void> {
    for (const [index, json] of this.#created) {
      const collection = this.#store.catalog().byId(index.collectionId);
      if (collection === undefined) continue;
      const { namespace, name } = collection;
      const own = declared.find((one) => one.namespace === namespace && one.spec.name === name);
      if (own?.indexes.some((spec) => JSON.stringify(spec) === json) !== true)
        await this.#store.dropIndex(collection, index);
    }
    this.#created.clear();
  }
}

/** Whether an index constrains nothing, is written on the document's shard, and evaluates no expression. */
function isPlain({ type, unique, global, fields }: IndexSpec): boolean {
  const hasOnlyPaths = fields.every((field) => /^[\w.]+$/.test(field));
  return type === 'persistent' && unique !== true && global !== true && hasOnlyPaths;
}
