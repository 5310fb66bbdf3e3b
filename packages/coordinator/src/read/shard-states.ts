import { ShardMap, type TokenRange } from '@themisdb/sharding';
import { wholeRing, type ShardSnapshot } from '@themisdb/storage';
import { moved } from '@themisdb/storage/participant';

/** Snapshots of one or more shards that together can serve a read. */
export class ShardStates {
  readonly map: ShardMap;
  /** The snapshot of each shard that had a leader. */
  readonly states: ReadonlyMap<number, ShardSnapshot>;
  /** The NO_LEADER error of each shard without a leader. Only reads that need such a shard fail. */
  readonly outages: ReadonlyMap<number, Error>;

  constructor(
    map: ShardMap,
    states: ReadonlyMap<number, ShardSnapshot>,
    outages: ReadonlyMap<number, Error> = noOutages,
  ) {
    this.map = map;
    this.states = states;
    this.outages = outages;
  }

  /** Wraps the snapshot of a single shard. Every key is routed to that shard. */
  static of(shard: number, state: ShardSnapshot): ShardStates {
    let map = soleOwnerMaps.get(shard);
    if (map === undefined)
      soleOwnerMaps.set(shard, (map = new ShardMap([{ ...wholeRing[0]!, shard, epoch: 1 }])));
    return new ShardStates(map, new Map<number, ShardSnapshot>().set(shard, state));
  }

  /** @throws NO_LEADER if the shard is unavailable. */
  at(shard: number): ShardSnapshot {
    const state = this.states.get(shard);
    if (state === undefined) throw this.outages.get(shard) ?? moved();
    return state;
  }
}

const noOutages: ReadonlyMap<number, Error> = new Map();
const soleOwnerMaps = new Map<number, ShardMap>();

/** Returns the shards that own any token of `ringRanges`, in ring order. */
export function ownersOf(map: ShardMap, ringRanges: readonly TokenRange[]): readonly number[] {
  if (map.shards.length === 1 && ringRanges.length > 0) return map.shards;
  const owners = new Set<number>();
  for (const { start, end } of ringRanges)
    for (let token = start; token < end;) {
      const range = map.rangeOf(token);
      owners.add(range.shard);
      token = range.end;
    }
  return [...owners];
}

/**
 * The shard snapshots of a shared cluster snapshot. Each one is bound to this transaction when it is first
 * used.
 */
export class BoundStates extends ShardStates {
  readonly #bind: (shard: number, state: ShardSnapshot) => ShardSnapshot;
  readonly #bound = new Map<number, ShardSnapshot>();

  constructor(of: ShardStates, bind: (shard: number, state: ShardSnapshot) => ShardSnapshot) {
    super(of.map, of.states, of.outages);
    this.#bind = bind;
  }

  override at(shard: number): ShardSnapshot {
    let state = this.#bound.get(shard);
    if (state === undefined) this.#bound.set(shard, (state = this.#bind(shard, super.at(shard))));
    return state;
  }
}
