import { allOrFirstError, concatBytes, hasCode } from '@themisdb/base';
import type { ShardMap } from '@themisdb/sharding';
import type { BackfillRequest, IndexedBatch, IndexInfo, Shard } from '@themisdb/storage';
import {
  backfillBatch,
  backfillRange,
  mustExist,
  onShard,
  partsOfRange,
  rangeOf,
  ringRangeOf,
  space,
  virtualShard,
  type BuildPositions,
  type CatalogView,
  type KeyRange,
  type KeyText,
  type TransactionContext,
} from '@themisdb/storage/internal';

export interface IndexBuilderDeps {
  readonly context: TransactionContext;
  readonly shards: ReadonlyMap<number, Shard>;
  readonly positions: BuildPositions;
  map(): ShardMap;
  catalog(): CatalogView;
  syncCatalog(): Promise<void> | undefined;
}

/** The number of ring ranges that are backfilled at a time, which bounds the load of a build. */
const concurrentRangesMax = 8;
/** The interval at which the position is saved, which bounds the work that a resumed build repeats. */
const saveEveryMs = 1000;
const zero = new Uint8Array(1);

/**
 * Backfills an index on the leaders of the shards; see `backfillRange` for the protocol. The node that changes
 * the schema keeps only a position in each ring range, and sends each batch to the leader that owns it.
 *
 * A batch is an ordinary transaction of that leader's node, so it is correct on any node and may be
 * repeated. If the shard map is out of date or the leader changes, the batch merely reads remotely.
 *
 * The positions are saved periodically, and always after the batches that they cover have committed.
 */
export class IndexBuilder {
  readonly #deps: IndexBuilderDeps;

  constructor(deps: IndexBuilderDeps) {
    this.#deps = deps;
  }

  /**
   * @param onProgress Receives the number of records that have been indexed so far.
   * @param skipped For a build within a transaction, which is never resumed: the keys of the records to leave out.
   */
  async fill(
    index: IndexInfo,
    onProgress: (done: number) => void,
    skipped?: ReadonlySet<KeyText>,
  ): Promise<void> {
    const { context, map } = this.#deps;
    const positions = skipped === undefined ? this.#deps.positions : undefined;
    const { clock } = context.env;
    const saved = await positions?.get(index);
    const all = rangeOf(context.keys.owned(space.record, index.collectionId));
    const waiting = (saved?.remaining ?? [all])
      .flatMap(({ gte, lt }) => partsOfRange(map(), gte, lt))
      .map(({ gte, lt }) => ({ gte: onShard(gte, virtualShard), lt: onShard(lt, virtualShard) }));
    const remaining = new Set(waiting);
    let done = saved?.done ?? 0;
    let savedMs = clock.monotonicMs();
    let failure: { readonly error: unknown } | undefined;
    const fillPart = (part: (typeof waiting)[number]): Promise<void> =>
      backfillRange(context.env, part, async (range, rows) => {
        if (failure !== undefined) throw failure.error;
        const batch = await this.#send(index, range, rows, skipped);
        if (batch === undefined) return undefined;
        if (batch.last === undefined) remaining.delete(part);
        else part.gte = concatBytes(batch.last, zero);
        onProgress((done += batch.rows));
        if (clock.monotonicMs() - savedMs >= saveEveryMs) {
          savedMs = clock.monotonicMs();
          await positions?.save(index, { done, remaining: [...remaining] });
        }
        return batch;
      });
    const work = async (): Promise<void> => {
      try {
        for (let part = waiting.shift(); part !== undefined; part = waiting.shift())
          await fillPart(part);
      } catch (error) {
        throw (failure ??= { error }).error;
      }
    };
    await allOrFirstError(Array.from({ length: concurrentRangesMax }, work));
  }

  /** Implements `Shard.backfill` on this node. */
  async runBatch(request: BackfillRequest): Promise<IndexedBatch | undefined> {
    const { context, catalog, syncCatalog } = this.#deps;
    const find = (): IndexInfo | undefined =>
      catalog()
        .byId(request.collection)
        ?.indexes.find(({ id }) => id === request.index);
    if (find() === undefined) await syncCatalog();
    // If the index is still unknown, it was dropped, which the caller notices before its next batch.
    const index = find();
    return index && (await backfillBatch(context, index, request, request.rows));
  }

  async #send(
    index: IndexInfo,
    range: KeyRange,
    rows: number,
    skipped: ReadonlySet<KeyText> | undefined,
  ): Promise<IndexedBatch | undefined> {
    const { context, shards, map, catalog } = this.#deps;
    mustExist(catalog(), index);
    const shard = shards.get(map().shardOf(ringRangeOf(range.gte, range.lt)!.start))!;
    const request = { ...range, collection: index.collectionId, index: index.id, rows };
    try {
      if (skipped !== undefined && skipped.size > 0)
        return await backfillBatch(context, index, range, rows, skipped);
      return await (shard.isLocal ? this.runBatch(request) : shard.backfill(request));
    } catch (error) {
      if (hasCode(error, 'UNKNOWN_OUTCOME')) return undefined;
      throw error;
    }
  }
}
