import type { Value } from '@themisdb/base';
import type { KvSnapshot } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import { shardName } from '@themisdb/sharding';
import {
  wholeRing,
  type FragmentRunner,
  type ShardRows,
  type Transaction,
} from '@themisdb/storage';
import type { CatalogView, FragmentHost } from '@themisdb/storage/internal';
import { viewOf } from './distributed-view.ts';
import { coverCollection, recovering } from './engine.ts';
import { ownersOf, ShardStates } from './shard-states.ts';

export interface FragmentsDeps {
  /** Returns the number of shards that own data. */
  shardCount(): number;
  /** Begins a read-only transaction on shard snapshots that the caller keeps open. */
  beginOn(states: ShardStates, catalog: CatalogView): Transaction;
}

/**
 * Runs query fragments, which are the parts of a plan that read a single shard. A fragment runs on the node
 * that holds the shard's snapshot, so only its results cross the network.
 */
export class Fragments implements FragmentHost {
  /** The function that executes fragments. It is set by the query engine. */
  runner: FragmentRunner | undefined;
  readonly #deps: FragmentsDeps;

  constructor(deps: FragmentsDeps) {
    this.#deps = deps;
  }

  get shards(): number {
    return this.#deps.shardCount();
  }

  async *run(
    { shard, state, catalog }: Parameters<FragmentHost['run']>[0],
    fragment: Value,
  ): AsyncGenerator<Value, void> {
    if (this.runner === undefined)
      throw themisError('NOT_IMPLEMENTED', { message: 'this node does not run queries' });
    const transaction = this.#deps.beginOn(ShardStates.of(shard, state), catalog);
    try {
      yield* this.runner(transaction, fragment);
    } finally {
      transaction.rollback();
    }
  }
}

/** Runs a fragment on every shard that owns data. The results are in ring order. */
export async function runOnShards(
  snapshot: KvSnapshot,
  collectionId: number,
  fragment: Value,
): Promise<readonly ShardRows[]> {
  const view = viewOf(snapshot);
  const states = await coverCollection(view, collectionId);
  return ownersOf(states.map, wholeRing).map((shard) => ({
    shard: shardName(shard),
    rows: recovering(view, states.at(shard).run(collectionId, fragment)),
  }));
}
