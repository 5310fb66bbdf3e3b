import type { ShardMap } from '@themisdb/sharding';
import type {
  Shard,
  Transaction,
  TransactionOptions,
  TransactionSource,
  PriorityLock,
} from '@themisdb/storage';
import {
  ReadView,
  StoreTransaction,
  type CatalogView,
  type TransactionContext,
} from '@themisdb/storage/internal';
import { DistributedSnapshot } from './engine.ts';
import type { MapOfStates } from './map-of-states.ts';

export interface NearShardDeps {
  /** The shard that has the entity by the last map that is known. */
  readonly shard: Shard;
  /** The tokens of the entities. */
  readonly tokens: readonly bigint[];
  readonly map: ShardMap;
  readonly maps: MapOfStates;
  readonly context: TransactionContext;
  /** Begins transactions that read all shards. */
  readonly all: TransactionSource;
  /** The catalogue with that number, if it is known here. */
  readonly catalogOf: (number: number) => CatalogView | undefined;
}

/**
 * Begins transactions that are likely to concern one entity alone, by the state of its shard. One that turns out to need
 * another shard ends in WRITE_CONFLICT, and the next attempt reads all of them.
 */
export class NearShard implements TransactionSource {
  readonly #deps: NearShardDeps;
  #view: ReadView | undefined;
  #snapshot: DistributedSnapshot | undefined;
  #isWide = false;

  constructor(parts: NearShardDeps) {
    this.#deps = parts;
  }

  async refresh(options?: Parameters<TransactionSource['refresh']>[0]): Promise<void> {
    const { shard, all, catalogOf, tokens, maps } = this.#deps;
    this.#isWide ||= this.#snapshot?.isTooNarrow === true;
    if (!this.#isWide) {
      const state = (await shard.openNow())!;
      const catalog = catalogOf(state.catalog);
      const map = maps.seenFrom(this.#deps.map, shard.id, state);
      if (catalog !== undefined && tokens.every((token) => map.shardOf(token) === shard.id)) {
        const snapshot = new DistributedSnapshot(new Map([[shard.id, state]]), map);
        const { index, timestamp } = state;
        this.#snapshot = snapshot;
        this.#view = new ReadView({ snapshot: () => snapshot }, { index, timestamp, catalog });
        return;
      }
      state.release();
      this.#isWide = true;
    }
    await all.refresh(options);
  }

  begin(options: TransactionOptions = {}): Transaction {
    const view = this.#view;
    this.#view = undefined;
    if (view === undefined) return this.#deps.all.begin(options);
    const views = {
      hold(): ReadView {
        view.hold();
        view.snapshot();
        return view;
      },
      release: (held: ReadView): void => held.release(),
    };
    return new StoreTransaction({ ...this.#deps.context, views }, options);
  }

  acquirePriority(
    ...given: Parameters<TransactionSource['acquirePriority']>
  ): Promise<PriorityLock> {
    return this.#deps.all.acquirePriority(...given);
  }
}
