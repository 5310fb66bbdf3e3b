import { themisError } from '@themisdb/protocol';
import { ShardMap, sizeOf, tokensEnd, type OwnedRange } from '@themisdb/sharding';
import { withoutRange, type OwnedRanges, type ShardSnapshot } from '@themisdb/storage';

/**
 * Puts together which shard had which tokens at a moment, from what each says of itself: ranges change their owner in one
 * transaction, so at any moment each token has exactly one.
 */
export class MapOfStates {
  readonly #initial: ShardMap | undefined;
  #known:
    { readonly owned: readonly (OwnedRanges | undefined)[]; readonly map: ShardMap } | undefined;

  /** `initial`: the map with which the database was created; undefined on a node that came later. */
  constructor(initial: ShardMap | undefined) {
    this.#initial = initial;
  }

  get initial(): ShardMap | undefined {
    return this.#initial;
  }

  /** NO_LEADER while this node does not know the owner of every token. */
  of(states: ReadonlyMap<number, ShardSnapshot>): ShardMap {
    const owned = [...states.values()].map((state) => state.owned);
    if (owned.every((ranges) => ranges === undefined)) return this.#mustKnow();
    const known = this.#known;
    if (
      known?.owned.length === owned.length &&
      owned.every((ranges, n) => isSame(ranges, known.owned[n]))
    )
      return known.map;
    const ranges = [...states].flatMap(([shard, state]) =>
      ofShard(shard, this.#knownToOwn(shard, state)),
    );
    if (this.#initial === undefined && sizeOf(ranges) < tokensEnd) throw notKnownYet();
    const next = mapOf(ranges, (known?.map.version ?? 1) + 1);
    this.#known = { owned, map: next };
    return next;
  }

  ownedBy(shard: number, { owned }: Pick<ShardSnapshot, 'owned'>): OwnedRanges {
    return owned ?? this.#mustKnow().rangesOf(shard);
  }

  /** A shard that was added later says nothing until it is taken into use, and owns nothing. */
  #knownToOwn(shard: number, { owned }: ShardSnapshot): OwnedRanges {
    return owned ?? this.#initial?.rangesOf(shard) ?? [];
  }

  #mustKnow(): ShardMap {
    if (this.#initial !== undefined) return this.#initial;
    throw notKnownYet();
  }

  /** A map that is right about one shard: `last`, or else one that gives all other tokens to an unknown shard. */
  seenFrom(last: ShardMap, shard: number, state: ShardSnapshot): ShardMap {
    if (this.agrees(last, shard, state)) return last;
    const own = this.#knownToOwn(shard, state);
    const others = own.reduce<OwnedRanges>(withoutRange, [{ start: 0n, end: tokensEnd }]);
    return mapOf([...ofShard(shard, own), ...ofShard(unknownShard, others)], last.version);
  }

  /** Whether the shard has the same tokens by the map. */
  agrees(map: ShardMap, shard: number, state: ShardSnapshot): boolean {
    return isSame(this.#knownToOwn(shard, state), map.rangesOf(shard));
  }
}

const unknownShard = 0xffff_ffff;

function ofShard(shard: number, ranges: OwnedRanges): OwnedRange[] {
  return ranges.map(({ start, end }) => ({ start, end, shard, epoch: 1 }));
}

function mapOf(ranges: OwnedRange[], version: number): ShardMap {
  return new ShardMap(
    ranges.sort((a, b) => (a.start < b.start ? -1 : 1)),
    version,
  );
}

function notKnownYet(): Error {
  return themisError('NO_LEADER', {
    message:
      'this node has just come, and the shards have not said yet which tokens they own: try again in a moment',
  });
}

function isSame(a: OwnedRanges | undefined, b: OwnedRanges | undefined): boolean {
  if (a === b) return true;
  if (a === undefined || b === undefined || a.length !== b.length) return false;
  return a.every(({ start, end }, n) => start === b[n]!.start && end === b[n]!.end);
}
