import { Sorter, type KvEntry } from '@themisdb/kv';
import {
  allOrFirstError,
  backOff,
  concatBytes,
  emptyBytes,
  equalBytes,
  hasCode,
  retry,
  TimeSlice,
} from '@themisdb/base';
import { keyTokensIn, ringTokenOf, type ShardMap, type TokenRange } from '@themisdb/sharding';
import type { CollectionInfo, IndexInfo } from '@themisdb/catalog';
import {
  type Shard,
  type TransactionOptions,
  ownedPrefixBytes,
  watchedPageKeys,
  type CatalogView,
} from '@themisdb/storage';
import { AreaClient, StagedLayer, type StagingDeps } from '../bulk/staged-layer.ts';
import { bufferChanges } from '../write/index-changes.ts';
import type { TransactionState } from '../state.ts';
import {
  claimPrefixBytes,
  decodeBody,
  envelopeBytes,
  rangeOf,
  space,
  textRangeOf,
} from '@themisdb/storage/format';
import { encodeEntry, indexedAs } from '@themisdb/storage/catalog';
import { moved } from '@themisdb/storage/participant';
import { mustExist, notUnique, type ShardContext } from '@themisdb/storage/commit';
import { type BuildPositions } from '@themisdb/storage/log';

export interface IndexBuilderDeps {
  readonly context: Pick<ShardContext, 'env' | 'keys' | 'limits'>;
  begin(options: TransactionOptions): TransactionState;
  readonly shards: ReadonlyMap<number, Shard>;
  readonly positions: BuildPositions;
  map(): ShardMap;
  catalog(): CatalogView;
  refreshMap(): Promise<void>;
  /** See `SchemaChanges.fenceWriters`. */
  fenceWriters(index: IndexInfo): Promise<void>;
}

/** The number of pieces that are sorted at a time, which bounds the load and the memory of a build. */
const concurrentPiecesMax = 4;
const repairedTogether = 100;

/**
 * Builds an index while its table is being written. `SchemaChanges` performs the first step and the last.
 *
 * 1. The index enters the catalog as `building`. From then on, every writer maintains it.
 * 2. Each shard's leader indexes its records in pieces. It starts to watch the writes to the index, reads a later
 *    snapshot, sorts and stages the entries, and links them in a command that repeats the watched writes on top. No
 *    writer conflicts with that.
 * 3. The claims or global entries belong to other shards. They are derived from the finished entries, where equal
 *    values are neighbours, and are staged and linked in the same way.
 * 4. A writer may have used a unique value before its claim arrived. So all open writers are ended, and each watched
 *    claim is looked up among the entries: two owners fail the build, and one gets the claim.
 * 5. The index becomes `ready`. This is the commit point.
 *
 * Repeating a piece, or steps 3 and 4, is harmless. The position is saved after each piece, for the next leader.
 *
 * Invariant: a linked entry is current, because every write to it after its snapshot is applied again above it.
 */
export class IndexBuilder {
  readonly #deps: IndexBuilderDeps;

  constructor(deps: IndexBuilderDeps) {
    this.#deps = deps;
  }

  /**
   * @param onProgress Receives the number of records that have been indexed so far.
   * @param own For a build within a transaction, which is never resumed: its definition of the collection.
   * @throws UNIQUE_VIOLATION
   */
  async fill(
    index: IndexInfo,
    onProgress: (done: number) => void,
    own?: CollectionInfo,
  ): Promise<void> {
    const { map, catalog } = this.#deps;
    mustExist(catalog(), index);
    const collection = indexedAs(own ?? catalog().byId(index.collectionId)!, index);
    const positions = own === undefined ? this.#deps.positions : undefined;
    const saved = await positions?.get(index);
    const waiting = (saved?.remaining ?? map().ranges).map(({ start, end }) => ({ start, end }));
    const ranges = [...waiting];
    const running = new Map<TokenRange, number>();
    let done = saved?.done ?? 0;
    let failure: { readonly error: unknown } | undefined;
    const report = (): void => {
      if (failure !== undefined) throw failure.error;
      mustExist(catalog(), index);
      onProgress([...running.values()].reduce((sum, rows) => sum + rows, done));
    };
    const work = async (): Promise<void> => {
      for (let range; (range = waiting.shift()) !== undefined;) {
        const current = range;
        const onRows = (rows: number): void => {
          running.set(current, rows);
          report();
        };
        range.start = await this.#retrying(() => this.#piece(collection, index, current, onRows));
        done += running.get(range)!;
        running.delete(range);
        if (range.start < range.end) waiting.push(range);
        const remaining = ranges.filter(({ start, end }) => start < end);
        if (waiting.length > 0) await positions?.save(index, { done, remaining });
      }
    };
    await allOrFirstError(
      Array.from({ length: concurrentPiecesMax }, () =>
        work().catch((error: unknown) => Promise.reject((failure ??= { error }).error as Error)),
      ),
    );
    // Without an earlier record, writers have placed all entries.
    if ((index.unique || index.global === true) && done > 0)
      await this.#retrying(() => this.#place(collection, index, report));
  }

  get #staging(): StagingDeps {
    const { context, shards } = this.#deps;
    return { env: context.env, limits: context.limits, shards };
  }

  #retrying<Result>(work: () => Promise<Result>): Promise<Result> {
    const isTransient = (error: unknown): boolean =>
      hasCode(error, 'WRITE_CONFLICT', 'SNAPSHOT_TOO_OLD');
    return retry(
      {
        attemptsMax: 100,
        isTransient,
        pause: (_, attempt) => backOff(this.#deps.context.env, attempt, { base: 2, max: 500 }),
      },
      work,
    );
  }

  /** Step 2 for the start of a range. Returns the start of the rest. */
  async #piece(
    info: CollectionInfo,
    index: IndexInfo,
    { start, end }: TokenRange,
    onRows: (rows: number) => void,
  ): Promise<bigint> {
    const area = await AreaClient.open(
      this.#staging,
      this.#deps.map().shardOf(ringTokenOf(info.home, start)),
    );
    try {
      const owned = keyTokensIn(info.home, area.owned).find(
        (range) => range.start <= start && start < range.end,
      );
      if (owned === undefined) {
        await this.#deps.refreshMap();
        throw moved();
      }
      const range = { start, end: owned.end < end ? owned.end : end };
      const definition = encodeEntry({ info, historyStart: 0n, isDropped: false });
      for (;;) {
        const { rows, isLinked, next } = await area.call('indexPiece', {
          collectionId: info.id,
          definition,
          index: index.id,
          ranges: [range],
        });
        onRows(rows);
        if (isLinked) return next ?? range.end;
      }
    } finally {
      area.close();
    }
  }

  /** Steps 3 and 4. */
  async #place(collection: CollectionInfo, index: IndexInfo, report: () => void): Promise<void> {
    const { context, catalog, fenceWriters } = this.#deps;
    const part = { space: space.placed, owner: index.id };
    const slice = TimeSlice.urgent(context.env, (turn) => turn.then(report));
    const sorter = new Sorter(context.env, slice);
    const layer = await StagedLayer.open(this.#staging, collection.id, collection.home);
    try {
      await layer.callAll('watchIndex', part);
      await this.#inTransaction({ readOnly: true }, async (state) => {
        await state.reads.view.pin(undefined);
        for await (const entries of placedEntries(
          state,
          collection,
          index,
          context.keys.owned(space.index, index.id),
        )) {
          for (const { key, value } of entries) sorter.add(key.subarray(ownedPrefixBytes), value);
          await (sorter.bytes > context.limits.sortBytes / 2 ? sorter.spill() : slice.next());
        }
      });
      await layer.write(part, sorter.sorted());
      await layer.flush();
      await layer.callAll('linkIndex', {});
      // A table that is being migrated has no writers.
      if (!index.unique || catalog().byId(collection.id)?.state !== undefined) return;
      await fenceWriters(index);
      for (const area of layer.areas) {
        const claims: Uint8Array[] = [];
        // Keys that are added meanwhile come last, and need no repair.
        for (let skip = 0; claims.length === skip; skip += watchedPageKeys)
          claims.push(...(await area.call('watchedKeys', { skip })));
        while (claims.length > 0) {
          const some = claims.splice(-repairedTogether);
          await allOrFirstError(
            some.map((claim) => this.#retrying(() => this.#repair(collection, index, claim))),
          );
          report();
        }
      }
    } finally {
      layer.close();
      await sorter.close();
    }
  }

  #repair(collection: CollectionInfo, index: IndexInfo, claim: Uint8Array): Promise<void> {
    const { context } = this.#deps;
    return this.#inTransaction({}, async (state) => {
      await state.reads.view.pin(undefined);
      const prefix = concatBytes(
        context.keys.owned(space.index, index.id),
        claim.subarray(claimPrefixBytes),
      );
      state.reads.validated!.addRange(textRangeOf(prefix));
      for await (const entries of placedEntries(state, collection, index, prefix))
        for (const { key, value } of entries) {
          const stored = await state.reads.view.getOne(key);
          if (stored === undefined || !equalBytes(stored, value))
            bufferChanges(
              state,
              [{ index, key, value, replaces: stored !== undefined, needsOwner: false }],
              false,
            );
        }
      if (!state.hasWrites) return;
      try {
        state.reads.view.mustBeIntact();
        await state.deps.committer.commit(state);
      } catch (error) {
        await state.reads.view.recover(error);
        throw error;
      }
    });
  }

  async #inTransaction(
    options: TransactionOptions,
    work: (state: TransactionState) => Promise<void>,
  ): Promise<void> {
    const state = this.#deps.begin(options);
    await work(state).finally(() => state.end('rolled-back'));
  }
}

/** Yields the claims or global entries for the entries with a prefix. @throws UNIQUE_VIOLATION */
async function* placedEntries(
  state: TransactionState,
  collection: CollectionInfo,
  index: IndexInfo,
  prefix: Uint8Array,
): AsyncGenerator<KvEntry[], void> {
  const { keys } = state.deps;
  const { view } = state.reads;
  const encoder = state.deps.encoderOf(mustExist(state.catalog, index));
  let last = emptyBytes;
  for await (const batch of view.scan(rangeOf(prefix), { batchEntries: 1024 })) {
    const entries = batch.flatMap((entry) => encoder.placedOf(entry) ?? []);
    for (const { key, value } of entries) {
      if (equalBytes(last, (last = key))) {
        const record = await view.getOne(
          concatBytes(keys.owned(space.record, collection.id), value),
        );
        throw notUnique(collection, index, decodeBody(collection, record!, envelopeBytes));
      }
    }
    yield entries;
  }
}
