import { eachOperation, type KvBatch } from '@themisdb/kv';
import type { CollectionInfo } from '../contract/catalog.ts';
import { ownerOf, space, spaceOf } from '../keys.ts';
import type { TransactionState } from '../transaction/state.ts';

/**
 * Where in the log of a shard each collection was last changed. Its edition is a log index at which it had the content
 * that it has now, so equal editions mean equal content on whichever replica. Commits pay nothing for this until
 * somebody has asked for one.
 */
export class Editions {
  /** The index from which on changes are known. */
  #since: number | undefined;
  readonly #changed = new Map<number, number>();

  /** Call this before the operations are visible; `index` is that of the state which has them. */
  note(operations: KvBatch, index: number): void {
    if (this.#since === undefined) return;
    for (const operation of eachOperation(operations)) {
      const key = operation.type === 'deleteRange' ? operation.gte : operation.key;
      const where = spaceOf(key);
      if (where === space.record || where === space.series) this.#changed.set(ownerOf(key), index);
    }
  }

  /** The state came from elsewhere. */
  clear(): void {
    this.#since = undefined;
    this.#changed.clear();
  }

  /** The edition in the state at `index`; undefined where the collection may have changed between that and `current`. */
  of(
    collectionId: number,
    { index, current }: { readonly index: number; readonly current: number },
  ): number | undefined {
    this.#since ??= current;
    const edition = this.#changed.get(collectionId) ?? this.#since;
    return edition <= index && index <= current ? edition : undefined;
  }
}

/** See `Transaction.edition`. */
export async function readEdition(
  state: TransactionState,
  { id, retention }: CollectionInfo,
): Promise<string | undefined> {
  // Points expire without a commit.
  if (!state.readOnly || state.asOf !== undefined || retention !== undefined) return undefined;
  const { shard, editionOnShards } = state.context;
  if (shard === undefined) return editionOnShards?.(state.snapshot(), id);
  return shard.editions
    .of(id, { index: state.view.index, current: shard.views.current.index })
    ?.toString();
}
