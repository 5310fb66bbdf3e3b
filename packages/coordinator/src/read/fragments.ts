import type { Value } from '@themisdb/base';
import type { KvSnapshot } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import { ShardMap, shardName } from '@themisdb/sharding';
import type { FragmentRunner, ShardRows } from '@themisdb/storage';
import {
  ReadView,
  StoreTransaction,
  type PinnedState,
  type TransactionContext,
} from '@themisdb/storage/internal';
import { DistributedSnapshot } from './engine.ts';

const tokensEnd = 1n << 64n;

/**
 * Runs fragments of queries: parts that read one shard alone. The leader of the shard runs them, so that only their
 * results go to the node that was asked.
 */
export class Fragments {
  /** Set by the query engine. */
  runner: FragmentRunner | undefined;
  shards: number;
  readonly #context: TransactionContext;

  constructor(context: TransactionContext, shards: number) {
    this.#context = context;
    this.shards = shards;
  }

  /** Runs a fragment on one shard, whose state the caller holds until the end. */
  async *run(shard: number, held: PinnedState, fragment: Value): AsyncGenerator<Value, void> {
    const { state, catalog, scanCached } = held;
    if (this.runner === undefined)
      throw themisError('NOT_IMPLEMENTED', { message: 'this node runs no queries' });
    const map = new ShardMap([{ start: 0n, end: tokensEnd, shard, epoch: 1 }]);
    const snapshot = new HeldSnapshot(new Map([[shard, state]]), map);
    const { index, timestamp } = state;
    const view = new ReadView({ snapshot: () => snapshot }, { index, timestamp, catalog });
    const views = {
      hold(): ReadView {
        view.hold();
        return view;
      },
      release: (released: ReadView): void => released.release(),
    };
    const transaction = new StoreTransaction(
      { ...this.#context, views, scanCached },
      { readOnly: true },
    );
    try {
      yield* this.runner(transaction, fragment);
    } finally {
      transaction.rollback();
    }
  }
}

/** Its state belongs to somebody else, who releases it. */
class HeldSnapshot extends DistributedSnapshot {
  override release(): void {}
}

/** Runs a fragment on every shard that owns something, in the order of their first tokens. */
export function runOnShards(snapshot: KvSnapshot, fragment: Value): readonly ShardRows[] {
  if (!(snapshot instanceof DistributedSnapshot)) throw new TypeError('there is only one shard');
  const shards = new Set(snapshot.map.ranges.map(({ shard }) => shard));
  return [...shards].map((shard) => {
    return { shard: shardName(shard), rows: snapshot.at(shard).run(fragment) };
  });
}
