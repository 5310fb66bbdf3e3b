import type { ShardMap } from '@themisdb/sharding';
import type { CatalogView } from '../catalog/catalog.ts';
import type { TransactionContext } from '../context.ts';
import type { Shard } from '../contract/shard.ts';
import type { Transaction, TransactionOptions, Turn } from '../contract/transaction.ts';
import type { Beginner } from '../transaction/run.ts';
import { StoreTransaction } from '../transaction/transaction.ts';
import { View } from '../transaction/views.ts';
import type { MapOfStates } from './map-of-states.ts';
import { SpanningSnapshot } from './spanning-engine.ts';

export interface NearShardParts {
  /** The shard that has the entity by the last map that is known. */
  readonly shard: Shard;
  /** The tokens of the entities. */
  readonly tokens: readonly bigint[];
  readonly map: ShardMap;
  readonly maps: MapOfStates;
  readonly context: TransactionContext;
  /** Begins transactions that read all shards. */
  readonly all: Beginner;
  /** The catalogue with that number, if it is known here. */
  readonly catalogOf: (number: number) => CatalogView | undefined;
}

/**
 * Begins transactions that are likely to concern one entity alone, by the state of its shard. One that turns out to need
 * another shard ends in WRITE_CONFLICT, and the next attempt reads all of them.
 */
export class NearShard implements Beginner {
  readonly #parts: NearShardParts;
  #view: View | undefined;
  #snapshot: SpanningSnapshot | undefined;
  #isWide = false;

  constructor(parts: NearShardParts) {
    this.#parts = parts;
  }

  async refresh(options?: Parameters<Beginner['refresh']>[0]): Promise<void> {
    const { shard, all, catalogOf, tokens, maps } = this.#parts;
    this.#isWide ||= this.#snapshot?.isTooNarrow === true;
    if (!this.#isWide) {
      const state = (await shard.openNow())!;
      const catalog = catalogOf(state.catalog);
      const map = maps.seenFrom(this.#parts.map, shard.id, state);
      if (catalog !== undefined && tokens.every((token) => map.shardOf(token) === shard.id)) {
        const snapshot = new SpanningSnapshot(new Map([[shard.id, state]]), map);
        const { index, timestamp } = state;
        this.#snapshot = snapshot;
        this.#view = new View({ snapshot: () => snapshot }, { index, timestamp, catalog });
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
    if (view === undefined) return this.#parts.all.begin(options);
    const views = {
      hold(): View {
        view.hold();
        view.snapshot();
        return view;
      },
      release: (held: View): void => held.release(),
    };
    return new StoreTransaction({ ...this.#parts.context, views }, options);
  }

  awaitTurn(...given: Parameters<Beginner['awaitTurn']>): Promise<Turn> {
    return this.#parts.all.awaitTurn(...given);
  }
}
