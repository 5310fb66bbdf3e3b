import { objectFrom, Serial, type TimerHandle, type ValueObject } from '@themisdb/base';
import { prepareFiles, type KvBatch, type KvOperation } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import { sizeOf, type TokenRange } from '@themisdb/sharding';
import { type CollectionInfo } from '@themisdb/catalog';
import type { OwnedRanges } from '../contract/shard.ts';
import type { Timestamp } from '../contract/transaction.ts';
import { metaName, ownerOf, rangeOf, space, spaceOf, type Space } from '../format/keys.ts';
import { coversRanges, type Ownership } from '../format/owned-ranges.ts';
import { openValue, sealValue } from '../format/sealed-value.ts';
import { IndexStatisticsCache } from '../index/statistics.ts';
import type { ShardContext } from '../commit/context.ts';
import { DisownedEntries } from './disowned-entries.ts';
import type { PreparedTransactions } from './prepared-transactions.ts';
import { copiedSpaces, SplitCopy } from './split-copy.ts';
import { keyRangesOf } from './transfer.ts';

/** Asks one node to continue copying a ring range from its replica of a shard to its replica of a new shard. */
export interface CopyRequest {
  readonly range: TokenRange;
  /** The call returns after it has copied about this many bytes. */
  readonly bytes: number;
  /** The prepared transaction that has locked the range. If given, the node completes its copy and makes it durable. */
  readonly sealFor?: { readonly id: string; readonly timestamp: Timestamp } | undefined;
}

export type EntityCounts = readonly (readonly [collectionId: number, count: number])[];

export type CopyReport =
  | { readonly type: 'impossible'; readonly reason: string }
  | {
      readonly type: 'copying' | 'caught-up';
      /** The bytes and entities that this call has copied. */
      readonly bytes: number;
      readonly entities: number;
      /** The estimated share of the copy that is complete. */
      readonly share: number;
    }
  | { readonly type: 'sealed'; readonly checksum: number; readonly counts: EntityCounts };

/** Describes a complete copy. It is stored in the target shard under the meta key `stagedCopy`. */
interface Seal {
  readonly transaction: string;
  readonly checksum: number;
  readonly source: number;
  readonly range: TokenRange;
}

/** A copy in progress, known to its source and to its target. */
interface Staging {
  readonly copy: SplitCopy;
  readonly source: ShardSplits;
  readonly target: ShardSplits;
  isCancelled: boolean;
  isFlushed: boolean;
  sealedFor: string | undefined;
  timer: TimerHandle | undefined;
}

type SplitContext = ShardContext & {
  readonly prepared: PreparedTransactions;
  readonly initialRanges: OwnedRanges;
};

/** A copy with at most this many keys left can be completed while the range is locked. */
const backlogMax = 2000;
/** A copy that falls behind by this many keys starts again, which bounds its memory. */
const rememberedMax = 2_000_000;
/** A copy is deleted if it is not continued for this long, because its job was cancelled or paused. */
const idleMsMax = 300_000;
const prepareWaitMsMax = 2000;
/** With more entities in text and vector indexes, searches would time out while the new shard loads them. */
const searchedEntitiesMax = 200_000;

/**
 * One replica's part in splitting a shard in place. `InPlaceSplit` in `@themisdb/coordinator` describes the
 * protocol.
 *
 * The copy is written directly to the engine, under the prefix of the target shard and outside its log. That
 * is safe only while the target owns no ring tokens, because nothing reads its data until then.
 *
 * Invariants:
 * 1. Nothing is copied into a replica after it has begun to apply a gain of ring tokens or a Raft snapshot.
 * 2. A sealed copy does not change until its transaction is known to have aborted.
 * 3. A replica applies the split command only to a sealed copy with the checksum that the command names. Any other
 *    command that gives the shard its first ring tokens finds no copy.
 */
export class ShardSplits {
  readonly disowned: DisownedEntries;
  readonly #context: SplitContext;
  readonly #calls = new Serial();
  #staging: Staging | undefined;
  /** The counts of the last copy from this replica that was sealed. They outlive the copy, which the target adopts. */
  #lastSealed: { readonly id: string; readonly counts: EntityCounts } | undefined;
  /** Set while the replica applies a change of ownership or a Raft snapshot, and once it is closed. */
  #isChanging = false;

  constructor(context: SplitContext) {
    this.#context = context;
    this.disowned = new DisownedEntries(context);
  }

  /**
   * Continues the copy from this replica to `target`, which is on the same node.
   * @throws WRITE_CONFLICT if the call should be repeated later; DISK_FULL.
   */
  copyTo(target: ShardSplits, request: CopyRequest): Promise<CopyReport> {
    return this.#calls.run(async () => {
      const reason = await this.#obstacle(target, request.range);
      if (reason !== undefined) return { type: 'impossible', reason };
      const staging = await this.#stagingFor(target, request);
      staging.timer?.cancel();
      try {
        return await (request.sealFor === undefined
          ? this.#advance(staging, request.bytes)
          : this.#seal(staging, request.sealFor));
      } catch (error) {
        // The copy may lack the batch that failed.
        if (staging.sealedFor === undefined) this.#discard(staging);
        throw error;
      } finally {
        const { timers } = this.#context.env;
        if (!staging.isCancelled)
          staging.timer = timers.after(idleMsMax, () => this.#discard(staging));
      }
    });
  }

  /** Returns the number of entities in a range that the prepared transaction `id` has locked. */
  async countsIn(range: TokenRange, id: string): Promise<EntityCounts> {
    if (this.#lastSealed?.id === id) return this.#lastSealed.counts;
    const { engine, keys, views } = this.#context;
    const counts = new Map<number, number>();
    for (const records of keyRangesOf(keys, views.current.catalog, range)) {
      if (spaceOf(records.gte) !== space.record) continue;
      const collection = ownerOf(records.gte);
      for await (const batch of engine.scan(records, { keysOnly: true }))
        counts.set(collection, (counts.get(collection) ?? 0) + batch.length);
    }
    return countsOf(counts);
  }

  /**
   * Estimates the bytes that the owned ring ranges take on disk, without local index entries. The whole shard cannot
   * be measured instead, because data that it gave away counts until the engine has compacted it.
   */
  async ownedBytes(): Promise<OwnedBytes> {
    const { engine, keys, views } = this.#context;
    const { catalog } = views.current;
    const byTable = new Map<CollectionInfo, number>();
    let total = 0;
    for (const range of this.#owned.flatMap((each) => keyRangesOf(keys, catalog, each))) {
      const bytes = await engine.approximateSize(range);
      const table = catalog.collectionOf(range.gte);
      total += bytes;
      if (table?.home !== undefined) byTable.set(table, (byTable.get(table) ?? 0) + bytes);
    }
    return { total, byTable };
  }

  /** Records a batch that the pipeline has written to the engine. */
  note(batch: KvBatch): void {
    const staging = this.#staging;
    if (staging?.source !== this) return;
    staging.copy.note(batch);
    if (staging.copy.remembered > rememberedMax) this.#discard(staging);
  }

  /**
   * Prepares the replica for a command that changes its ring ranges.
   * @throws DATA_CORRUPT if this replica lacks the copy that a split command adopts. It must then be rebuilt.
   */
  async beforeOwnership({ owned, split }: Ownership): Promise<void> {
    const before = this.#owned;
    const gains = sizeOf(owned) > sizeOf(before);
    this.#isChanging = true;
    this.#cancel();
    if (gains || split !== undefined) await this.disowned.pending;
    if (!gains || before.length > 0) return;
    const seal = await this.#readSeal();
    if (split === undefined) return seal === 'no copy' ? undefined : this.#wipe();
    if (typeof seal === 'object' && seal.checksum === split.checksum) return;
    throw themisError('DATA_CORRUPT', {
      message: `this replica of shard ${this.#context.keys.shard} lacks the data that it received in a split`,
    });
  }

  /** Call this once the command is visible. `before` are the ring ranges that the shard owned until then. */
  afterOwnership({ owned, split }: Ownership, before: OwnedRanges): void {
    this.#isChanging = false;
    if (split !== undefined && sizeOf(owned) < sizeOf(before)) this.disowned.start();
  }

  /** Stops all work, because the store is closing or a Raft snapshot is replacing its state. */
  async suspend(): Promise<void> {
    this.#isChanging = true;
    this.#cancel();
    await Promise.all([this.disowned.stop(), this.#calls.run(() => Promise.resolve())]);
  }

  /** Call this when the state was read from the engine. `hasDisowned` is whether it has the meta key `disowned`. */
  resume(hasDisowned: boolean): void {
    this.#isChanging = false;
    if (hasDisowned) this.disowned.start();
  }

  get #owned(): OwnedRanges {
    return this.#context.views.current.catalog.owned ?? this.#context.initialRanges;
  }

  /** Returns the reason why the range cannot be split in place, if there is one. */
  async #obstacle(target: ShardSplits, range: TokenRange): Promise<string | undefined> {
    const { views, counters, indexKinds, keys } = this.#context;
    const { catalog } = target.#context.views.current;
    if (target.#owned.length > 0 || catalog.owned !== undefined) return 'the target is not new';
    const seal = await target.#readSeal();
    if (typeof seal === 'object' && (seal.source !== keys.shard || !isSame(seal.range, range)))
      return 'the target holds the copy of another split';
    const searched = views.current.catalog
      .all()
      .filter(({ indexes }) => indexes.some((index) => indexKinds.isSearched(index)));
    if (searched.reduce((sum, { id }) => sum + counters.get(id), 0) > searchedEntitiesMax)
      return 'the shard has large text or vector indexes';
    return undefined;
  }

  /** Returns the copy that the request continues, or starts a new one. */
  async #stagingFor(target: ShardSplits, { range, sealFor }: CopyRequest): Promise<Staging> {
    const seal = await target.#readSeal();
    const { prepared } = this.#context;
    const id = typeof seal === 'object' ? seal.transaction : undefined;
    // The source applied the prepare before the copy was sealed. So if the transaction has ended and the source
    // still owns the range, the transaction has aborted (invariant 2).
    const isInDoubt = id !== undefined && prepared.get(id) !== undefined;
    if (isInDoubt && (id !== sealFor?.id || id !== this.#staging?.sealedFor))
      throw notNow('the outcome of an earlier attempt is not known yet');
    if (this.#isChanging || target.#isChanging || target.#owned.length > 0)
      throw notNow('a replica is changing');
    // A new replica is about to receive a Raft snapshot, which would replace the copy.
    const { views, pipeline } = target.#context;
    if (views.current.index === 0 && !pipeline.isLeading)
      throw notNow('a replica has not started yet');
    if (!coversRanges(this.#owned, [range])) throw notNow('this replica does not own the range');
    if (this.disowned.pending !== undefined)
      throw notNow('this replica is still cleaning up after its last split');
    const known = this.#staging;
    if (known?.target === target && isSame(known.copy.range, range) && !known.copy.isOutdated)
      return known;
    if (sealFor !== undefined) throw notNow('this node has lost its copy');
    this.#cancel();
    target.#cancel();
    const copy = new SplitCopy(this.#context, target.#context, range, this.#owned);
    const flags = { isCancelled: false, isFlushed: false, sealedFor: undefined, timer: undefined };
    const staging = (this.#staging = target.#staging = { copy, source: this, target, ...flags });
    await target.#wipe([target.#sealOperation(undefined)]).catch((error: unknown) => {
      this.#cancel();
      throw error;
    });
    return staging;
  }

  async #advance(staging: Staging, bytesMax: number): Promise<CopyReport> {
    const { copy } = staging;
    const copied = await this.#copyRound(staging, bytesMax);
    const isNearEnd = copy.backlog <= backlogMax;
    // Flushing the bulk of the copy now shortens the flush during which the range is locked.
    const isCaughtUp = isNearEnd && staging.isFlushed;
    if (isNearEnd && !staging.isFlushed) await this.#context.engine.flush();
    staging.isFlushed ||= isNearEnd;
    return { type: isCaughtUp ? 'caught-up' : 'copying', ...copied, share: copy.share };
  }

  async #seal(
    staging: Staging,
    { id, timestamp }: NonNullable<CopyRequest['sealFor']>,
  ): Promise<CopyReport> {
    const { copy, target } = staging;
    const { env, engine, views, prepared, keys } = this.#context;
    if (staging.sealedFor !== id) {
      for (let waitedMs = 0; views.current.timestamp < timestamp; waitedMs += 2) {
        if (waitedMs > prepareWaitMsMax) throw notNow('this replica lags behind its leader');
        await env.timers.sleep(2);
      }
      // A round that is already running reads a snapshot from before the prepare.
      if (copy.backlog === Infinity) await this.#copyRound(staging, Infinity);
      await this.#copyRound(staging, Infinity);
      if (prepared.get(id) === undefined) throw notNow('the attempt was aborted');
      if (copy.isOutdated) throw notNow('a table has changed its home');
      const { checksum, range } = copy;
      const seal = { transaction: id, checksum, source: keys.shard, range };
      staging.sealedFor = id;
      this.#lastSealed = { id, counts: countsOf(copy.counts) };
      await write(staging, engine, [target.#sealOperation(seal)]);
    }
    await engine.flush();
    return { type: 'sealed', checksum: copy.checksum, counts: countsOf(copy.counts) };
  }

  /** Continues the current round until it ends, or until about `bytesMax` bytes are copied. */
  async #copyRound(
    staging: Staging,
    bytesMax: number,
  ): Promise<{ readonly bytes: number; readonly entities: number }> {
    const { engine } = this.#context;
    if (staging.sealedFor !== undefined) {
      staging.sealedFor = undefined;
      await write(staging, engine, [staging.target.#sealOperation(undefined)]);
    }
    let [bytes, entities] = [0, 0];
    // A batch of index entries that all stay on the source has no bytes, but reading it takes time too.
    for (let work = 0; work < bytesMax; work += 1024) {
      const batch = await staging.copy.next(bytesMax - work);
      if (batch === undefined) break;
      await prepareFiles(engine, batch.operations);
      await write(staging, engine, batch.operations);
      work += batch.work ?? batch.bytes;
      bytes += batch.bytes;
      entities += batch.entities;
    }
    return { bytes, entities };
  }

  /** Stops the copy in which this replica takes part. The copied data stays. */
  #cancel(): void {
    const staging = this.#staging;
    if (staging === undefined) return;
    const { source, target, copy } = staging;
    staging.isCancelled = true;
    staging.timer?.cancel();
    source.#staging = target.#staging = undefined;
    source.#inBackground(source.#calls.run(() => copy.close()));
  }

  /** Stops a copy, and deletes its data unless it is sealed. */
  #discard(staging: Staging): void {
    if (staging.isCancelled) return;
    this.#cancel();
    if (staging.sealedFor === undefined) this.#inBackground(staging.target.#wipe());
  }

  /** Leftovers of a copy are harmless, because they are deleted before the target shard gains ring tokens. */
  #inBackground(work: Promise<void>): void {
    work.catch((error: unknown) => {
      const fields = { reason: String(error) };
      this.#context.env.log.write(
        'warn',
        'could not delete the copy of an abandoned split',
        fields,
      );
    });
  }

  /** Deletes all copied data from this replica, which owns no ring tokens, and then performs `more`. */
  #wipe(more: readonly KvOperation[] = []): Promise<void> {
    const { engine, keys, statistics } = this.#context;
    statistics.replace(new IndexStatisticsCache());
    const prefixes = [
      ...[...copiedSpaces].map((each) => keys.whole(each as Space)),
      keys.meta(metaName.inheritedHistory),
      keys.meta(metaName.stagedCopy),
    ];
    const deletes = prefixes.map((each): KvOperation => ({
      type: 'deleteRange',
      ...rangeOf(each),
    }));
    return Promise.resolve(engine.write([...deletes, ...more]));
  }

  /** Marks the replica as holding a copy, which is incomplete if `seal` is undefined. */
  #sealOperation(seal: Seal | undefined): KvOperation {
    const stored =
      seal && objectFrom({ ...seal, range: [seal.range.start, seal.range.end].map(String) });
    const key = this.#context.keys.meta(metaName.stagedCopy);
    return { type: 'put', key, value: sealValue(stored ?? null) };
  }

  async #readSeal(): Promise<Seal | 'incomplete' | 'no copy'> {
    const { engine, keys } = this.#context;
    const bytes = await engine.get(keys.meta(metaName.stagedCopy));
    if (bytes === undefined) return 'no copy';
    const stored = openValue(bytes, 'the seal of a split') as ValueObject | null;
    if (stored === null) return 'incomplete';
    const [start, end] = (stored['range'] as readonly string[]).map(BigInt);
    return { ...(stored as unknown as Seal), range: { start: start!, end: end! } };
  }
}

/** The engine applies writes in call order, so checking in the same turn as the call upholds invariant 1. */
async function write(
  { isCancelled }: Staging,
  engine: ShardContext['engine'],
  operations: KvBatch,
): Promise<void> {
  if (isCancelled) throw notNow('the copy was cancelled');
  if (operations.length > 0) await engine.write(operations);
}

function countsOf(counts: ReadonlyMap<number, number>): EntityCounts {
  return [...counts].filter(([, count]) => count > 0).sort(([a], [b]) => a - b);
}

function isSame(a: TokenRange, b: TokenRange): boolean {
  return a.start === b.start && a.end === b.end;
}

function notNow(why: string): Error {
  return themisError('WRITE_CONFLICT', {
    message: `the split cannot continue now, because ${why}`,
  });
}

export interface OwnedBytes {
  readonly total: number;
  /** The share of each collection that has a home, also of a dropped one. */
  readonly byTable: ReadonlyMap<CollectionInfo, number>;
}
