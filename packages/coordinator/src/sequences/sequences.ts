import { fromInteger, isThemisError, type Awaitable, type Numeric } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import { retryReasonOf } from '@themisdb/protocol';
import { ringTokenOf, type ShardMap } from '@themisdb/sharding';
import {
  incrementOf,
  overwriteSequence,
  validatedError,
  type DrawnValues,
  type SequenceCall,
  type SequencePosition,
  type SequenceResponse,
  type Sequences,
  type SequenceWaiter,
  type Shard,
  type Store,
} from '@themisdb/storage';
import { tokenOfKey } from '@themisdb/storage/format';
import { currentIn, stepsOf, type RunTransaction, type SequenceBlocks } from './blocks.ts';

const batchMax = 8192;
/** A sequence with fewer values gives out none in advance, because a gap could make it end or cycle early. */
const batchedValuesMin = 10_000_000n;
const reroutesMax = 10;

export interface LeaderSequencesDeps {
  readonly store: Store & { readonly shardMap: ShardMap; refreshMap(): Promise<void> };
  readonly shards: ReadonlyMap<number, Shard>;
  readonly blocks: SequenceBlocks;
}

/** What the running statement of a session has drawn from one sequence. */
interface Draws {
  count: number;
  /** The `codeDepth` of the statement that has made the first of these draws. */
  depth: number;
  /** The shard whose leadership this node has confirmed for the statement. */
  confirmedShard: number | undefined;
  /** The values that it has received and not used, and the definition to which they belong. */
  unused: DrawnValues | undefined;
  readonly sequence: CollectionInfo;
}

/**
 * The sequences as the sessions of one process use them. Every value comes from the leader (see `SequenceBlocks`). From
 * another node, a statement with several rows takes them in batches, and gives back the rest at its end. A connection
 * keeps the values of a declared CACHE, as in PostgreSQL.
 */
export class LeaderSequences implements Sequences {
  readonly #deps: LeaderSequencesDeps;
  /** By the id of the sequence. */
  readonly #draws = new WeakMap<SequenceWaiter, Map<number, Draws>>();
  readonly #isAlone = (shard: number): boolean => this.#deps.shards.get(shard)!.isAlone === true;

  constructor(deps: LeaderSequencesDeps) {
    this.#deps = deps;
  }

  next(planned: CollectionInfo, waiter: SequenceWaiter): Awaitable<Numeric> {
    const { store, shards, blocks } = this.#deps;
    const sequence = currentIn(store.catalog(), planned);
    const alone = blocks.tryDraw(sequence, this.#isAlone);
    if (alone !== undefined) return fromInteger(alone);
    const draws = this.#drawsOf(sequence, waiter);
    if (draws.count++ === 0) draws.depth = waiter.codeDepth?.() ?? 0;
    const value =
      takeUnused(draws) ??
      blocks.tryDraw(
        sequence,
        // A declared CACHE gives up the order, and a value that was logged ahead is unique even on a deposed leader.
        (shard) =>
          (shard === draws.confirmedShard || declaredCache(sequence) > 1) &&
          shards.get(shard)!.isLocal,
      );
    return value === undefined ? this.#draw(draws, waiter) : fromInteger(value);
  }

  endStatement(waiter: SequenceWaiter): void {
    const all = this.#draws.get(waiter);
    if (all === undefined || all.size === 0) return;
    const depth = waiter.codeDepth?.() ?? 0;
    for (const [id, draws] of all) {
      // The batch of an enclosing statement lasts as long as that one.
      if (draws.depth < depth) continue;
      draws.count = 0;
      if (depth === 0) draws.confirmedShard = undefined;
      if (draws.unused !== undefined && cacheOf(draws.sequence, waiter) > 1) continue;
      this.#giveBack(draws);
      draws.unused = undefined;
      if (depth === 0) all.delete(id);
    }
  }

  dropCache(oid: number, drawn: Numeric, waiter: SequenceWaiter): void {
    for (const draws of this.#draws.get(waiter)?.values() ?? []) {
      const { sequence, unused } = draws;
      if (sequence.oid !== oid || unused === undefined) continue;
      if ((BigInt(drawn) - unused.first) * incrementOf(sequence) > 0n) draws.unused = undefined;
    }
  }

  discard(waiter: SequenceWaiter): void {
    this.#draws.delete(waiter);
  }

  release(): Promise<void> {
    return this.#deps.blocks.release();
  }

  async position(sequence: CollectionInfo): Promise<SequencePosition> {
    return (await this.#ask(sequence, { type: 'position' })).position!;
  }

  async reclaim({ id }: CollectionInfo): Promise<SequencePosition | undefined> {
    const sequence = this.#deps.store.catalog().byId(id);
    return sequence && (await this.#ask(sequence, { type: 'reclaim' })).position;
  }

  async set(
    sequence: CollectionInfo,
    position: SequencePosition,
    waiter: SequenceWaiter,
  ): Promise<void> {
    this.#draws.get(waiter)?.delete(sequence.id);
    await this.#locking(
      sequence,
      waiter,
    )((transaction) =>
      overwriteSequence(transaction, currentIn(transaction.catalog, sequence), position),
    );
  }

  /** A caller that does not report the ends of its statements keeps nothing. */
  #drawsOf(sequence: CollectionInfo, waiter: SequenceWaiter): Draws {
    let all = this.#draws.get(waiter);
    const known = all?.get(sequence.id);
    if (known?.sequence.schemaVersion === sequence.schemaVersion) return known;
    const draws = { count: 0, depth: 0, confirmedShard: undefined, unused: undefined, sequence };
    if (waiter.expectedDraws === undefined) return draws;
    if (all === undefined) this.#draws.set(waiter, (all = new Map()));
    all.set(sequence.id, draws);
    return draws;
  }

  async #draw(draws: Draws, waiter: SequenceWaiter): Promise<Numeric> {
    const { sequence } = draws;
    const hasDrawn = draws.count > 1 || waiter.expectedDraws === undefined;
    const shard = this.#shardOf(sequence);
    const expected = draws.depth === 0 ? (waiter.expectedDraws?.() ?? 1) : 1;
    const wanted = Math.min(
      expected >= draws.count ? expected - draws.count + 1 : draws.count - 1,
      batchMax,
    );
    // On the leader, single draws need no message.
    const count =
      shard.isLocal || isShort(sequence) ? 1 : Math.max(wanted, cacheOf(sequence, waiter));
    const asking = this.#ask(sequence, {
      type: 'draw',
      count,
      expected: isShort(sequence) ? 1 : wanted,
    });
    try {
      await waiter.wait(asking.then(() => true));
    } catch (error) {
      // Before its first value, a statement starts again on the new definitions, so that it skips none.
      if (retryReasonOf(error) !== 'stale catalog' || !hasDrawn) throw error;
      return await this.next(sequence, waiter);
    }
    const values =
      (await asking).values ??
      (await this.#deps.blocks.drawWith(this.#locking(sequence, waiter), sequence, count));
    draws.confirmedShard = shard.id;
    draws.unused = values;
    return fromInteger(takeUnused(draws)!);
  }

  #giveBack({ sequence, unused: values }: Draws): void {
    if (values === undefined) return;
    this.#ask(sequence, { type: 'give back', values }).catch((error: unknown) => {
      // That only leaves a gap.
      if (!isThemisError(error)) throw error;
    });
  }

  async #ask(sequence: CollectionInfo, call: SequenceCall): Promise<SequenceResponse> {
    const { store } = this.#deps;
    const { id, schemaVersion } = sequence;
    for (let reroutes = 0; ; reroutes++) {
      try {
        return await this.#shardOf(sequence).useSequence({ ...call, id, schemaVersion });
      } catch (error) {
        const reason = retryReasonOf(error);
        if (reroutes === reroutesMax || (reason !== 'stale map' && reason !== 'stale catalog'))
          throw error;
        await (reason === 'stale map' ? store.refreshMap() : store.syncCatalog());
        const isChanged = currentIn(store.catalog(), sequence).schemaVersion !== schemaVersion;
        if (isChanged && call.type === 'draw') throw error;
      }
    }
  }

  #shardOf(sequence: CollectionInfo): Shard {
    const { store, shards, blocks } = this.#deps;
    const token = ringTokenOf(sequence.home, tokenOfKey(blocks.keyOf(sequence))!);
    return shards.get(store.shardMap.shardOf(token))!;
  }

  /** Each session waits for a lock separately: within its own limits, and visibly to the deadlock detector. */
  #locking({ namespace }: CollectionInfo, waiter: SequenceWaiter): RunTransaction {
    return async (work) => {
      const lockSession = waiter.lockSession();
      const options = { isolation: 'read committed', lockSession, namespace } as const;
      const transaction = this.#deps.store.begin(options);
      try {
        const result = await transaction.locks!.runStatement(
          () => work(transaction),
          waiter.lockWait(),
        );
        await transaction.commit();
        return { result };
      } catch (thrown) {
        const error = await validatedError(transaction, thrown);
        transaction.rollback();
        throw error;
      }
    };
  }
}

function takeUnused(draws: Draws): bigint | undefined {
  const { unused, sequence } = draws;
  if (unused === undefined) return undefined;
  const { first, count } = unused;
  draws.unused =
    count === 1 ? undefined : { ...unused, first: first + incrementOf(sequence), count: count - 1 };
  return first;
}

function cacheOf(sequence: CollectionInfo, { keepsCache }: SequenceWaiter): number {
  return keepsCache === true ? Math.min(declaredCache(sequence), batchMax) : 1;
}

function declaredCache({ sql }: CollectionInfo): number {
  return Number(sql!.sequence!.cache ?? 1);
}

function isShort(sequence: CollectionInfo): boolean {
  return stepsOf(sequence) < batchedValuesMin;
}
