import type { Env } from '@themisdb/base';
import { cachedRules } from '../catalog/rules.ts';
import type { StoreContext, TransactionContext } from '../context.ts';
import type { IndexInfo } from '../contract/catalog.ts';
import type { RulesFactory } from '../contract/store.ts';
import { EntryEncoder } from '../index/entries.ts';
import { KeySpace } from '../keys.ts';
import { HybridClock } from '../timestamp.ts';
import { BodyArena } from '../transaction/document.ts';
import { PresenceBook } from '../transaction/key-filter.ts';
import { KeyMaker } from '../transaction/key-maker.ts';
import { RightOfWay } from '../transaction/right-of-way.ts';
import type { Views } from '../transaction/views.ts';
import { runOnShards } from './fragments.ts';
import { noShard } from './route.ts';
import { editionOnShards, SpanningEngine } from './spanning-engine.ts';
import { SpanningReader } from './spanning-reader.ts';

/** What transactions over several shards work with: the same as on one, but for engine and commit. */
export function spanningContext(options: {
  readonly env: Env;
  readonly tokenOf: (uuid: string) => bigint;
  readonly rules?: RulesFactory | undefined;
  readonly views: Views;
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
    engine: new SpanningEngine(),
    indexReader: new SpanningReader({ indexKinds, keys, tokenOf }),
    keys,
    limits,
    clock: new HybridClock(env.clock),
    tokenOf,
    rightOfWay: new RightOfWay(env),
    views,
    keyMaker: new KeyMaker(env.random),
    arena: new BodyArena(limits),
    // Knows nothing, so everything is looked up.
    presence: new PresenceBook(),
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
    editionOnShards,
    commit,
  };
}
