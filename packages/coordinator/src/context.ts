import type { Env } from '@themisdb/base';
import type { IndexInfo, RulesFactory } from '@themisdb/storage';
import {
  BodyArena,
  cachedRules,
  EntryEncoder,
  HybridClock,
  KeyFilters,
  KeyMaker,
  KeySpace,
  noShard,
  RetryPriority,
  type ReadViews,
  type StoreContext,
  type TransactionContext,
} from '@themisdb/storage/internal';
import { collectionVersionOnShards, DistributedEngine } from './read/engine.ts';
import { runOnShards } from './read/fragments.ts';
import { DistributedReader } from './read/reader.ts';

/** What transactions over several shards work with: the same as on one, but for engine and commit. */
export function distributedContext(options: {
  readonly env: Env;
  readonly tokenOf: (uuid: string) => bigint;
  readonly rules?: RulesFactory | undefined;
  readonly views: ReadViews;
  /** Some shard of this node, for what all have in common. */
  readonly local: StoreContext;
  readonly commit: TransactionContext['commit'];
}): TransactionContext {
  const { env, tokenOf, rules, views, local, commit } = options;
  const { limits, indexKinds } = local;
  const keys = new KeySpace(noShard);
  const encoders = new WeakMap<IndexInfo, EntryEncoder>();
  return {
    env,
    engine: new DistributedEngine(),
    indexReader: new DistributedReader({ indexKinds, keys, tokenOf }),
    keys,
    limits,
    clock: new HybridClock(env.clock),
    tokenOf,
    retryPriority: new RetryPriority(env),
    views,
    keyMaker: new KeyMaker(env.random),
    arena: new BodyArena(limits),
    // Knows nothing, so everything is looked up.
    keyFilters: new KeyFilters(),
    encoderOf: (index) => {
      let encoder = encoders.get(index);
      if (encoder === undefined)
        encoders.set(index, (encoder = new EntryEncoder(keys, index, indexKinds.of(index))));
      return encoder;
    },
    rulesOf: cachedRules(rules, views),
    shard: undefined,
    mustBeAlive: () => local.mustBeAlive(),
    // A moment is only given when all before it is visible.
    visibleUpTo: () => undefined,
    runOnShards,
    collectionVersionOnShards,
    commit,
  };
}
