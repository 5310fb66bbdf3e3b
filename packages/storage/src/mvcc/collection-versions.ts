import { firstKeyOf, type KvBatch } from '@themisdb/kv';
import { ownerOf, space, spaceOf, isMeta, metaName } from '../format/keys.ts';

const forgottenMax = 10_000;

/**
 * Tracks the log index at which each collection last changed. That index serves as the collection's version:
 * on every replica, equal versions imply equal contents. Tracking starts only with the first request for a
 * version, or with `start`.
 */
export class CollectionVersions {
  /** The log index at which tracking started. */
  #since: number | undefined;
  #forgotten = 0;
  readonly #changed = new Map<number, number>();

  /** Records the writes of a batch that ends at `index`. Call this before they become visible. */
  note(operations: KvBatch, index: number): void {
    if (this.#since === undefined) return;
    for (const operation of operations) {
      const key = firstKeyOf(operation);
      const where = spaceOf(key);
      if (where === space.record || where === space.series) this.#changed.set(ownerOf(key), index);
      else if (operation.type === 'delete' && isMeta(key, metaName.collection)) this.#forget(index);
    }
  }

  /** Versions must be monotonic, so the entries of forgotten collections are evicted only by a reset of the whole map. */
  #forget(index: number): void {
    if (++this.#forgotten < forgottenMax) return;
    this.#forgotten = 0;
    this.#since = index;
    this.#changed.clear();
  }

  /** Starts tracking at the current index, unless it has started before. */
  start(current: number): number {
    return (this.#since ??= current);
  }

  /** Resets tracking after a Raft snapshot was installed. */
  clear(): void {
    this.#since = undefined;
    this.#changed.clear();
  }

  /**
   * Returns the collection version at `index`, or undefined if the collection may have changed between
   * `index` and `current`.
   */
  of(
    collectionId: number,
    { index, current }: { readonly index: number; readonly current: number },
  ): number | undefined {
    const since = this.start(current);
    const collectionVersion = this.#changed.get(collectionId) ?? since;
    return collectionVersion <= index && index <= current ? collectionVersion : undefined;
  }
}
