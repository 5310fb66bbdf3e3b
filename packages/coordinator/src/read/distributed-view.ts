import {
  allOrFirstError,
  andThen,
  assert,
  awaited,
  hasCode,
  perform,
  rejecting,
  settle,
  type Awaitable,
  type Task,
  type TimerHandle,
} from '@themisdb/base';
import {
  stalledCursor,
  type KvCursor,
  type KvEntry,
  type KvRange,
  type KvSpan,
} from '@themisdb/kv';
import { themisError, retryReasonOf, systemNamespace } from '@themisdb/protocol';
import { mayHold, ringRangeOfPrefix, type ShardMap, type TokenRange } from '@themisdb/sharding';
import {
  emptyWriteSet,
  wholeRing,
  type Freshness,
  type ReadRequest,
  type ReadResult,
  type Shard,
  type ShardSnapshot,
  type Timestamp,
  type TransactionOptions,
  keyText,
  type CatalogView,
} from '@themisdb/storage';
import {
  coversRanges,
  hasToken,
  isWholeRing,
  onShard,
  ownerOf,
  space,
  spaceOf,
  tokenOfKey,
  virtualShard,
  type KeyText,
} from '@themisdb/storage/format';
import { mustMatchSchema, sinceWithoutReads } from '@themisdb/storage/participant';
import { ReadSet } from '@themisdb/storage/commit';
import { type KeyRange } from '@themisdb/storage/indexes';
import { CatalogReads } from '@themisdb/catalog';
import { BoundStates, ownersOf, ShardStates } from './shard-states.ts';
import { highest, type ClusterSnapshot } from './snapshot-provider.ts';
import {
  collectionOfKey,
  leadsToSameShard,
  listsOf,
  mustReachBack,
  pinIsOutdated,
  recordRange,
  remindLeaders,
  type JoinedShard,
} from './shard-reads.ts';
import { ResumableState, Resumption, type ResumptionDeps } from './resumable-state.ts';
import { takeSnapshot } from './replica-snapshot.ts';
import { indexCursor, scanKeys, type ViewScanOptions } from './scans.ts';

/** A transaction that reads more keys than this from several shards takes a snapshot. */
const keysMax = 10_000;
/** The maximum number of times that a read is rerouted because its data has moved to another shard. */
const reroutesMax = 10;

export interface DistributedViewDeps extends ResumptionDeps {
  readonly shards: ReadonlyMap<number, Shard>;
  /** Returns this node's newest catalog. */
  catalog(): CatalogView;
  /** See `syncAtHome`. */
  syncCatalog(namespace?: string): Promise<void> | undefined;
  /** Notes a timestamp that a shard has reached. */
  observe(timestamp: Timestamp): void;
}

type Values = (Uint8Array | undefined)[];

/** The keys of a read that one shard owns, and their positions among all its keys. */
interface KeyGroup {
  readonly keys: Uint8Array[];
  readonly positions: number[];
}

/** Reads keys that carry the prefix `virtualShard`, wherever they are stored. */
export interface KeyReader {
  getOne(key: Uint8Array): Awaitable<Uint8Array | undefined>;
  /** Returns the values in the order of the keys. */
  get(keys: readonly Uint8Array[]): Awaitable<Values>;
  /** Returns a cursor that never waits, and stalls where it would have to. */
  cursor(range: KvSpan, reverse: boolean): KvCursor;
  scan(range: KvRange, options: ViewScanOptions): AsyncIterableIterator<KvEntry[]>;
}

const firstValue = ([value]: Values): Uint8Array | undefined => value;

/** Stands for a map until its first entry is added, because most transactions add none. */
const none = new Map<number, never>();

/**
 * The data that one transaction sees. Only the shards that the transaction touches are contacted.
 *
 * **Point reads.** The first read of a shard pins that shard's current state, and later reads use the same
 * state. The view records the keys and ranges that it reads, and tracks T, the highest timestamp of a
 * pinned state. The states of different shards are pinned at different times, so they must be validated:
 *
 * - One shard: its state is a consistent snapshot, and needs only one leadership check (ReadIndex). The
 *   first read of a read-only transaction includes that check, and a follower may serve it.
 * - Several shards: after the last read, each leader checks that the read set is unchanged and unlocked,
 *   promises to commit nothing more at or below T, and confirms its leadership. A commit performs the same
 *   checks, so it needs no separate validation. If the last read is the only remote one, it validates its own shard.
 *
 * If one shard owns all data and can be pinned without waiting, it is pinned when the transaction begins.
 *
 * **Snapshot reads.** A scan of several shards, a read as of an earlier time, `pin()`, and the third attempt
 * of a read-only transaction take a snapshot at or above T from `SnapshotProvider`. Earlier reads are
 * validated at its timestamp, and later reads need no validation.
 *
 * This node's shard map and catalog are only hints. Each shard checks that it owns the keys, and that its
 * definitions have the versions with which the transaction was planned. Nothing is persisted: if a pinned
 * state is lost with its node, the transaction continues from the history (`ResumableState`) or fails with a conflict.
 *
 * Invariants:
 *
 * 1. No row and no error reaches the client before `validate()` or a commit has succeeded after the last read.
 * 2. All validated values were current at one instant, between the last read and the first validation, and
 *    are the state at T.
 * 3. A read is recorded before it is sent, so a validation covers all reads that began before it.
 */
export class DistributedView implements KeyReader {
  /** The catalog without the transaction's own schema changes. */
  committedCatalog: CatalogView;
  /** Adds those changes (see `SchemaTransaction`), or records the reads of a watched transaction. */
  overlay: ((committed: CatalogView) => CatalogView) | undefined;
  /** The version of each definition that the transaction has used. */
  readonly schema: Map<number, number> = new Map<number, number>();
  /** The keys that were passed to `requireAbsent`. */
  absent: Uint8Array[] | undefined;
  readonly #deps: DistributedViewDeps;
  readonly #options: TransactionOptions;
  #joined: Map<number, JoinedShard> = none;
  #reads: Map<number, ReadSet> = none;
  #keyCount = 0;
  #timestamp: Timestamp = 0n;
  #hasUnvalidatedReads = false;
  #hasUncheckedDefinitions = false;
  /** Whether definitions that must be checked were first used after the last read. */
  #hasLateDefinitions = false;
  /** Whether a follower has served a read that only a commit can validate. */
  #hasSpeculated = false;
  /**
   * The shard that is pinned last, while nothing else has been read from it since it was asked to validate its own read.
   * Further reads of the other pinned states do not raise the timestamp, so they leave that validation intact.
   */
  #lastRead: number | undefined;
  /**
   * The shard snapshots that serve all further reads. They are either a snapshot of the whole cluster, or the
   * snapshot of a shard that owns all data.
   */
  #states: ShardStates | undefined;
  /** The state that `tryPin` has pinned. */
  #sole: ShardSnapshot | undefined;
  #snapshot: ClusterSnapshot | undefined;
  /** The states that `readOwnReplicas` has pinned. */
  #copies: Map<number, ShardSnapshot> = none;
  #resumption: Resumption | undefined;
  #reminder: Pick<TimerHandle, 'cancel'> | undefined;
  #upgrading: Promise<ShardStates> | undefined;
  #isReleased = false;
  /** The view that has pinned the states, if this one comes from `share`. */
  #origin: DistributedView | undefined;
  /** The number of open views that read the states which this one has pinned. */
  #readers = 1;
  /**
   * The first conflict that any read encountered. It is kept so that the commit fails even if a batch
   * operation reported it only as the error of one item.
   */
  #conflict: unknown;

  constructor(deps: DistributedViewDeps, options: TransactionOptions, catalog: CatalogView) {
    this.#deps = deps;
    this.#options = options;
    this.committedCatalog = catalog;
    if (options.isWatched === true) this.overlay = recordingOverlay(catalog);
    // At READ COMMITTED, each statement has a new view.
    if (this.isLongLived && options.readOnly !== true && options.isolation !== 'read committed')
      this.#reminder = remindLeaders(deps, this);
  }

  get catalog(): CatalogView {
    return this.overlay?.(this.committedCatalog) ?? this.committedCatalog;
  }

  /** Pins shard 1 if it owns all data and no wait is needed. Returns whether it has. */
  tryPin(): boolean {
    const { shards, snapshots } = this.#deps;
    if (this.#options.asOf !== undefined || snapshots.map.shards.length > 1) return false;
    const state = shards.get(virtualShard)!.tryPin?.(this.schema);
    if (state === undefined) return false;
    if (!isWholeRing(state.owned)) {
      state.release();
      return false;
    }
    this.#sole = state;
    this.committedCatalog = state.catalog!;
    this.#raise(state.timestamp);
    return true;
  }

  /** Directs all further reads to `snapshot`. The view becomes responsible for releasing it. */
  adopt(snapshot: ClusterSnapshot): ShardStates {
    this.#snapshot = snapshot;
    this.#raise(snapshot.timestamp);
    return (this.#states = this.#bound(snapshot));
  }

  #bound(states: ShardStates): ShardStates {
    return new BoundStates(states, (shard, state) =>
      this.#bind(shard, mustReachBack(state, shard, this.#options.asOf), this.#snapshot),
    );
  }

  /** Makes a state check the definitions of this transaction, and survive the node that holds it. */
  #bind(shard: number, state: ShardSnapshot, snapshot?: ClusterSnapshot): ShardSnapshot {
    // Otherwise the history cannot tell which transactions in doubt belong to the state.
    const isExact = snapshot?.isExact ?? state.isLogPrefix;
    if (state.node === undefined || !isExact) return state.withSchema(this.schema);
    const resumption = (this.#resumption ??= new Resumption(
      this.#deps,
      () => this.committedCatalog,
      this.isLongLived ? -Infinity : snapshot?.startedMs,
    ));
    const readTimestamp = (snapshot ?? state).timestamp;
    return new ResumableState(state, this.schema, { resumption, shard, readTimestamp });
  }

  /**
   * Directs all further reads to shard snapshots that the caller has validated. The caller remains
   * responsible for releasing them.
   */
  borrow(states: ShardStates): void {
    this.#states = states;
  }

  /**
   * Replaces the fixed states that other nodes hold by copies in this node's replicas. The originals stay pinned, so
   * that their leaders keep the writes against which a commit is validated.
   */
  async readOwnReplicas(): Promise<void> {
    const { fixed } = this;
    if (fixed === undefined || fixed.outages.size > 0) return;
    const copies = (this.#copies = new Map<number, ShardSnapshot>());
    await allOrFirstError(
      [...fixed.states].map(async ([shard, state]) => {
        if (state.node === undefined) return;
        const copy = await this.#deps.shards.get(shard)!.openCopy?.(this.#timestamp, state);
        if (copy !== undefined) copies.set(shard, copy);
      }),
    );
    const all = new ShardStates(fixed.map, new Map([...fixed.states, ...copies]));
    this.#states = this.#bound(all);
  }

  /** Returns another view of the same states, which must be fixed and validated. Either can be released first. */
  share(options: TransactionOptions): DistributedView {
    const { fixed } = this;
    assert(fixed !== undefined && !this.#isReleased, 'only an open, pinned view is shared');
    const view = new DistributedView(this.#deps, options, this.committedCatalog);
    if (this.#snapshot !== undefined) view.adopt(this.#snapshot.hold());
    if (this.#snapshot === undefined || (this.#origin ?? this).#copies.size > 0) {
      view.#origin = this.#origin ?? this;
      view.#origin.#readers++;
      view.#raise(this.#timestamp);
      view.borrow(view.#bound(fixed));
    }
    return view;
  }

  get timestamp(): Timestamp {
    return this.#timestamp;
  }

  /**
   * The shard snapshots that serve all reads. Undefined while the transaction still opens a snapshot of each
   * shard on first use.
   */
  get fixed(): ShardStates | undefined {
    return (this.#states ??= this.#sole && ShardStates.of(virtualShard, this.#sole));
  }

  get #isFixed(): boolean {
    return (this.#sole ?? this.#states) !== undefined;
  }

  /** Whether the transaction pinned the only shard when it began. */
  get isSole(): boolean {
    return this.#sole !== undefined;
  }

  /** The result of every `cover`, if the transaction pinned the only shard when it began. */
  get sole(): ShardStates | undefined {
    return this.#sole && this.fixed;
  }

  /** The state that serves all reads without further checks, if one shard owns all data. */
  get onlyShard(): ShardSnapshot | undefined {
    if (this.#sole !== undefined) return this.#sole;
    const states = this.#recordsFixedReads ? undefined : this.#states;
    const isAlone = states?.map.shards.length === 1 && states.map.shards[0] === virtualShard;
    return isAlone ? states.at(virtualShard) : undefined;
  }

  /** The reads recorded so far, by shard. While `fixed` is undefined, they include every read. */
  get reads(): ReadonlyMap<number, ReadSet> {
    return this.#reads;
  }

  get isLongLived(): boolean {
    return this.#options.isLongLived === true;
  }

  get isDistributed(): boolean {
    return this.#states !== undefined && this.#states.map.shards.length > 1;
  }

  /** Whether the view has a snapshot of several shards, and this node holds the state of a key's shard. */
  hasLocalSnapshotOf(key: Uint8Array): boolean {
    if (!this.isDistributed) return false;
    const state = this.#states!.states.get(this.shardOf(tokenOfKey(key)!));
    return state !== undefined && state.node === undefined;
  }

  /** Returns the log index at which the transaction read a shard. */
  since(shard: number): number {
    if (this.#sole !== undefined && shard === virtualShard) return this.#sole.index;
    const state = this.#states?.states.get(shard) ?? this.#joined.get(shard)?.state;
    return state?.index ?? sinceWithoutReads;
  }

  hasRead(shard: number): boolean {
    return this.since(shard) !== sinceWithoutReads;
  }

  /** Returns the shard that owns a ring token, as far as this view knows. */
  shardOf(token: bigint): number {
    if (this.#sole !== undefined) return virtualShard;
    if (this.fixed !== undefined) return this.fixed.map.shardOf(token);
    const hinted = this.#deps.snapshots.map.shardOf(token);
    const pinned = this.#joined.get(hinted)?.state;
    if (pinned !== undefined && hasToken(pinned.owned, token)) return hinted;
    for (const [shard, { state }] of this.#joined)
      if (state !== undefined && hasToken(state.owned, token)) return shard;
    return hinted;
  }

  /** Notes that the transaction depends on the definition of a collection. */
  use(collectionId: number | undefined): void {
    if (collectionId === undefined || this.schema.has(collectionId)) return;
    this.#snapshot?.mustBeComplete?.(collectionId);
    const entry = this.committedCatalog.entry(collectionId);
    if (entry?.isDropped === false) this.schema.set(collectionId, entry.info.schemaVersion);
  }

  useDefinitions(collections: readonly { readonly id: number }[], mustCheck: boolean): void {
    const { size } = this.schema;
    for (let i = 0; i < collections.length; i++) this.use(collections[i]!.id);
    this.#hasLateDefinitions ||= mustCheck && this.schema.size > size && this.#sole === undefined;
    this.#hasUncheckedDefinitions ||= mustCheck && (this.#options.maxLagMs ?? 0) === 0;
  }

  /** Notes that a confirmed leader has checked `schema`, as it does for a read. */
  noteDefinitionsChecked(): void {
    this.#hasUncheckedDefinitions = false;
  }

  /** Notes the collection to which a key belongs, and returns its id. */
  useKey(key: Uint8Array): number | undefined {
    const id = collectionOfKey(this.catalog, key);
    this.use(id);
    return id;
  }

  /** Returns the ring range that holds all data of a collection: the whole ring, unless it is co-located. */
  ringOf(collectionId: number | undefined): readonly TokenRange[] {
    const namespace =
      collectionId === undefined ? undefined : this.catalog.entry(collectionId)?.info.colocatedIn;
    return namespace === undefined ? wholeRing : [ringRangeOfPrefix(namespace)];
  }

  /** Returns the owners of `ringRanges` that can hold data of a collection, in ring order. */
  holdersOf(
    map: ShardMap,
    collectionId: number | undefined,
    ringRanges: readonly TokenRange[] = this.ringOf(collectionId),
  ): readonly number[] {
    const owners = ownersOf(map, ringRanges);
    if (collectionId === undefined || map.shards.length === 1) return owners;
    const info = this.catalog.entry(collectionId)?.info;
    return info === undefined ? owners : owners.filter((shard) => mayHold(map, shard, info));
  }

  /** Reads each key from the shard that owns its ring token. Returns the values in the order of the keys. */
  get(keys: readonly Uint8Array[]): Awaitable<Values> {
    if (keys.length === 0) return [];
    for (const key of keys) this.useKey(key);
    this.#hasLateDefinitions = false;
    return this.#sole?.get(keys, this.#options.readOnly) ?? perform(this.#route(keys));
  }

  getOne(key: Uint8Array): Awaitable<Uint8Array | undefined> {
    if (this.#sole?.getOne === undefined) return andThen(this.get([key]), firstValue);
    this.useKey(key);
    return this.#sole.getOne(key, this.#options.readOnly === true);
  }

  /** The first scan of several shards has to wait for their snapshot. Later ones have a cursor if this node holds all of them. */
  cursor(range: KvSpan, reverse: boolean): KvCursor {
    this.useKey(range.gte);
    const { onlyShard } = this;
    if (onlyShard !== undefined) return onlyShard.cursor?.(range, reverse) ?? stalledCursor;
    if (this.#snapshot === undefined || this.#recordsFixedReads) return stalledCursor;
    return indexCursor(this, this.#states!, range, reverse);
  }

  scan(range: KvRange, options: ViewScanOptions): AsyncIterableIterator<KvEntry[]> {
    return scanKeys(this, range, options);
  }

  /**
   * Makes the absence of a key, which the transaction writes, a precondition of the commit. Returns false if the
   * caller should read the key instead, because that needs no other node.
   */
  requireAbsent(key: Uint8Array): boolean {
    if (this.#sole !== undefined || this.#deps.shards.get(this.shardOf(tokenOfKey(key)!))!.isLocal)
      return false;
    (this.absent ??= []).push(key);
    return true;
  }

  *#route(keys: readonly Uint8Array[]): Task<Values> {
    for (let reroutes = 0; ; reroutes++) {
      try {
        if (!this.#isFixed && this.#needsSnapshot(keys.length)) yield this.#upgrade();
        return yield* this.#getByShard(keys);
      } catch (error) {
        yield this.#recoverRead(error, reroutes);
      }
    }
  }

  /**
   * Returns shard snapshots that together cover all of `ringRanges`: the snapshot of a single shard if
   * possible, and otherwise a snapshot of all shards.
   * @param read The key range that the caller will read on each owner.
   */
  async cover(ringRanges: readonly TokenRange[], read?: KeyRange): Promise<ShardStates> {
    this.#hasLateDefinitions = false;
    for (let reroutes = 0; ; reroutes++) {
      try {
        const states = this.fixed ?? (await this.#coverLazily(ringRanges, read));
        if (read !== undefined && this.#recordsFixedReads)
          for (const shard of this.holdersOf(states.map, this.useKey(read.gte), ringRanges))
            this.#recordRange(shard, read, ringRanges);
        return states;
      } catch (error) {
        await this.#recoverRead(error, reroutes);
      }
    }
  }

  /** Replaces the transaction's only read so far, a scan of records, with the part that it consumed. */
  narrowScan(read: KeyRange): void {
    if (this.fixed !== undefined) return;
    const shards = [...this.#reads.keys()];
    assert(shards.length <= 1, 'a scan without a snapshot reads one shard');
    this.#reads.clear();
    for (const shard of shards) this.#recordRange(shard, read, this.ringOf(ownerOf(read.gte)));
  }

  pin(ringRanges: readonly TokenRange[] = wholeRing): Promise<void> | undefined {
    if (this.#isFixed) return undefined;
    const isSpread = this.#joined.size > 1;
    return this.cover(isSpread ? wholeRing : ringRanges).then(() => undefined);
  }

  validate(): Promise<void> | undefined {
    if (this.#conflict !== undefined) return Promise.reject(this.#conflict as Error);
    if (this.#hasUncheckedDefinitions && !this.#isFixed && this.#joined.size === 0)
      return this.#checkDefinitions();
    if (this.#hasLateDefinitions) return this.#checkLateDefinitions();
    if (this.#hasSpeculated)
      return Promise.reject(
        themisError('WRITE_CONFLICT', { message: 'a read has to be repeated at the leader' }),
      );
    if (!this.#hasUnvalidatedReads) return undefined;
    if (this.#snapshot === undefined && this.#joined.size <= 1) {
      const [sole] = this.#joined.values();
      if (sole === undefined || (sole.isConfirmed && sole.state !== undefined)) return undefined;
    }
    return this.#validate();
  }

  refreshCatalog(hasWrites: boolean): void {
    const newest = this.#deps.catalog();
    if (newest.version !== this.committedCatalog.version) this.#tryAdopt(newest, hasWrites);
  }

  #tryAdopt(newest: CatalogView, hasWrites: boolean): void {
    // Keep the current definition once the transaction has read a shard, because a newer definition would
    // only cause a conflict there. Also keep it once the transaction has buffered writes. Those writes lack
    // the index entries and checks of a newer definition, so the commit must name the definition under which
    // they were made.
    const isPinned = hasWrites || this.fixed !== undefined || this.#joined.size > 0;
    const ids = isPinned
      ? newest.changesSince(this.committedCatalog).flatMap(({ before }) => before?.id ?? [])
      : [...this.schema.keys()];
    const versionIn = (catalog: CatalogView, id: number): unknown =>
      catalog.entry(id)?.info.schemaVersion;
    if (ids.every((id) => versionIn(newest, id) === versionIn(this.committedCatalog, id)))
      this.committedCatalog = newest;
  }

  /**
   * Refreshes the stale shard map or catalog that made a shard reject a call, so that a retry can
   * succeed.
   */
  async recover(error: unknown): Promise<void> {
    if (hasCode(error, 'WRITE_CONFLICT')) this.#conflict ??= error;
    const reason = retryReasonOf(error);
    if (reason === 'stale map') await this.#deps.snapshots.refreshMap();
    if (reason === 'stale catalog') await this.#deps.syncCatalog();
  }

  /**
   * @throws WRITE_CONFLICT if an earlier read failed with a conflict, in which case the transaction must
   * not commit.
   */
  mustBeIntact(): void {
    if (this.#conflict !== undefined) throw this.#conflict;
  }

  release(): void {
    if (this.#isReleased) return;
    this.#isReleased = true;
    this.#snapshot?.release();
    this.#resumption?.release();
    this.#reminder?.cancel();
    (this.#origin ?? this).#releaseStates();
  }

  #releaseStates(): void {
    if (--this.#readers > 0) return;
    this.#sole?.release();
    if (this.#copies.size > 0) for (const copy of this.#copies.values()) copy.release();
    if (this.#joined.size > 0) for (const { state } of this.#joined.values()) state?.release();
  }

  get #recordsFixedReads(): boolean {
    return this.#options.isStrict === true && this.#snapshot !== undefined;
  }

  #needsSnapshot(moreKeys: number): boolean {
    const { asOf, readOnly, attempt = 1, isStrict } = this.#options;
    if (this.#upgrading !== undefined || asOf !== undefined) return true;
    if (this.#deps.snapshots.map.shards.length === 1) return false;
    if (readOnly === true && attempt > 2 && isStrict !== true) return true;
    return this.#joined.size > 1 && this.#keyCount + moreKeys > keysMax;
  }

  async #recoverRead(error: unknown, reroutes: number): Promise<void> {
    if (
      retryReasonOf(error) === 'stale map' &&
      reroutes < reroutesMax &&
      this.#upgrading === undefined
    )
      return this.#deps.snapshots.refreshMap();
    await this.recover(error);
    throw error;
  }

  *#getByShard(keys: readonly Uint8Array[]): Task<Values> {
    if (keys.length === 1) {
      const shard = this.shardOf(tokenOfKey(keys[0]!)!);
      return yield* this.#getFrom(shard, [onShard(keys[0]!, shard)], true);
    }
    const groups = new Map<number, KeyGroup>();
    keys.forEach((key, position) => {
      const shard = this.shardOf(tokenOfKey(key)!);
      let group = groups.get(shard);
      if (group === undefined) groups.set(shard, (group = { keys: [], positions: [] }));
      group.keys.push(onShard(key, shard));
      group.positions.push(position);
    });
    const all = [...groups.keys()];
    const remote = all.filter((shard) => !this.#deps.shards.get(shard)!.isLocal);
    const last = all.length > 1 && remote.length === 1 ? remote[0] : undefined;
    const out: Values = keys.map(() => undefined);
    const read = (shard: number, isFinal: boolean): Awaitable<void> =>
      rejecting(() => perform(this.#getInto(out, shard, groups.get(shard)!, isFinal)));
    const reads = all
      .filter((shard) => shard !== last)
      .map((shard) => read(shard, all.length === 1));
    if (last !== undefined) reads.push(read(last, true));
    yield* awaited(allOrFirstError(reads));
    return out;
  }

  *#getInto(out: Values, shard: number, group: KeyGroup, isFinal: boolean): Task<void> {
    const values = yield* this.#getFrom(shard, group.keys, isFinal);
    for (const [i, position] of group.positions.entries()) out[position] = values[i];
  }

  *#getFrom(shard: number, keys: readonly Uint8Array[], isFinal: boolean): Task<Values> {
    const isRecorded = !this.#isFixed || this.#recordsFixedReads;
    const texts = isRecorded ? keys.map(keyText) : [];
    if (this.fixed !== undefined) {
      if (isRecorded) this.#recordKeys(shard, texts);
      return yield* awaited(this.fixed.at(shard).get(keys));
    }
    const joined = this.#joined.get(shard);
    if (joined === undefined) {
      // A lookup in a unique index is followed by a read of the entity that it finds, which is probably on
      // another shard. A read of the index entry can come in between.
      const where = spaceOf(keys[0]!);
      const isLast = isFinal && where !== space.placed && where !== space.index;
      this.#recordKeys(shard, texts);
      const { values } = yield* awaited(this.#join(shard, { keys, ringRanges: [] }, isLast));
      return values;
    }
    const { state } = yield* awaited(joined.result!);
    if (this.#upgrading !== undefined) {
      yield this.#upgrading;
      return yield* this.#getByShard(keys);
    }
    if (!keys.every((key) => hasToken(state.owned, tokenOfKey(key)!)))
      throw yield* awaited(pinIsOutdated(this.#deps.snapshots));
    this.#recordKeys(shard, texts);
    return yield* awaited(state.get(keys));
  }

  async #coverLazily(ringRanges: readonly TokenRange[], read?: KeyRange): Promise<ShardStates> {
    // Prefer a shard snapshot that is already open. It still contains the ranges even if they have moved
    // since.
    const pinned = [...this.#joined].find(
      ([, { state }]) => state !== undefined && coversRanges(state.owned, ringRanges),
    );
    const owners =
      pinned === undefined ? ownersOf(this.#deps.snapshots.map, ringRanges) : [pinned[0]];
    if (owners.length !== 1 || this.#needsSnapshot(0)) return this.#upgrade();
    const shard = owners[0]!;
    const joined = this.#joined.get(shard);
    // A lookup in a global index finds few entries, and their entities are probably on other shards.
    const isGlobal = read !== undefined && spaceOf(read.gte) === space.placed;
    const prefetch = isGlobal
      ? { gte: onShard(read.gte, shard), lt: onShard(read.lt, shard) }
      : undefined;
    const { state } = await (joined?.result ??
      this.#join(shard, { keys: [], ringRanges, prefetch }, !isGlobal));
    if (this.fixed !== undefined) return this.fixed;
    if (this.#upgrading !== undefined) return this.#upgrading;
    if (!coversRanges(state.owned, ringRanges)) throw await pinIsOutdated(this.#deps.snapshots);
    if (read !== undefined) this.#recordRange(shard, read, ringRanges);
    return ShardStates.of(shard, state);
  }

  /**
   * Opens a snapshot of a shard for this transaction. `isLast` indicates that the transaction is unlikely to
   * need another shard.
   */
  #join(
    shard: number,
    { keys, ringRanges, prefetch }: Pick<ReadRequest, 'keys' | 'ringRanges' | 'prefetch'>,
    isLast: boolean,
  ): Awaitable<ReadResult> {
    const { shards, snapshots } = this.#deps;
    if (this.#joined.size === 0) this.#options.beforeFirstRead?.(shard);
    const isOnly = this.#joined.size === 0 && (isLast || snapshots.map.shards.length === 1);
    if (isOnly && shards.get(shard)!.isRemote === true && leadsToSameShard(this.catalog, keys))
      this.#options.beforeRemoteRead?.(shard);
    const freshness = isOnly ? this.#freshness(shards.get(shard)!) : undefined;
    const isInteractive = this.#options.attempt === undefined;
    // Other transactions are validated by their commit.
    const validates =
      isLast &&
      keys.length > 0 &&
      this.#joined.size > 0 &&
      (isInteractive || this.#options.readOnly === true) &&
      !shards.get(shard)!.isLocal &&
      [...this.#joined].every(([id, { state }]) => state !== undefined && shards.get(id)!.isLocal);
    this.#lastRead = validates ? shard : undefined;
    const validatesAt = validates ? this.#timestamp : undefined;
    const request = {
      keys,
      ringRanges,
      schema: this.schema,
      freshness,
      isInteractive,
      prefetch,
      validatesAt,
    };
    const joined: JoinedShard = { state: undefined, isConfirmed: freshness !== undefined };
    if (this.#joined === none) this.#joined = new Map();
    this.#joined.set(shard, joined);
    this.#hasUnvalidatedReads = true;
    return (joined.result = settle(
      () => shards.get(shard)!.read(request),
      ({ state: pinned, values, isValidated }) => {
        if (isValidated !== true) this.#lastRead = undefined;
        if (this.#isReleased) pinned.release();
        const state = (joined.state = this.#bind(shard, pinned));
        this.#raise(state.timestamp);
        const isWhole = isWholeRing(state.owned) && this.#joined.size === 1;
        if (isWhole && this.#upgrading === undefined) this.#states = ShardStates.of(shard, state);
        return (joined.result = { state, values });
      },
      (error: unknown) => {
        this.#joined.delete(shard);
        this.#reads.delete(shard);
        throw error;
      },
    ));
  }

  /**
   * Returns the freshness that a read requires. Read-write transactions skip the leadership check on
   * reads, because their commit confirms leadership anyway.
   */
  #freshness({ isLocal, isRemote }: Shard): Freshness | undefined {
    const { readOnly, maxLagMs, after = 0n, attempt = 1 } = this.#options;
    if (readOnly !== true) {
      if (attempt > 1 || isLocal || isRemote !== false || this.#options.isSpeculative?.() !== true)
        return undefined;
      this.#hasSpeculated = true;
      return { maxLagMs: Infinity, after: 0n, prefersLocal: true };
    }
    const prefersLocal = maxLagMs !== undefined && attempt === 1;
    return { maxLagMs: prefersLocal ? maxLagMs : 0, after, prefersLocal };
  }

  #upgrade(): Promise<ShardStates> {
    return (this.#upgrading ??= this.#takeSnapshot());
  }

  async #takeSnapshot(): Promise<ShardStates> {
    await this.#pinsSettled();
    const { asOf = 0n, after = 0n, maxLagMs = 0, attempt = 1, arrivedMs } = this.#options;
    const isFirstRead = attempt === 1 && this.#joined.size === 0;
    const sinceMs = isFirstRead && arrivedMs !== undefined ? arrivedMs - maxLagMs : undefined;
    const atLeast = highest([this.#timestamp, asOf, after]);
    const acceptsUnchanged = this.#options.attempt === 1 && this.#options.readOnly === true;
    const request = { atLeast, sinceMs, acceptsUnchanged };
    const snapshot = await takeSnapshot(this.#deps, request, this.#options);
    try {
      for (const id of this.schema.keys()) snapshot.mustBeComplete?.(id);
      await this.#validateAt(snapshot.timestamp);
      if (this.#isReleased)
        throw themisError('TRANSACTION_ENDED', { message: 'the transaction has ended' });
    } catch (error) {
      snapshot.release();
      throw error;
    }
    this.#hasUnvalidatedReads = false;
    return this.adopt(snapshot);
  }

  #checkDefinitions(): Promise<void> | undefined {
    const namespace = [...this.schema.keys()]
      .map((id) => this.catalog.byId(id)?.namespace)
      .find((each) => each !== systemNamespace);
    return this.#deps.syncCatalog(namespace)?.then(() => {
      mustMatchSchema(this.#deps.catalog(), this.schema);
      this.#hasUncheckedDefinitions = false;
    });
  }

  /** An empty read compares the definitions with those of a state. One state of a consistent snapshot stands for all. */
  async #checkLateDefinitions(): Promise<void> {
    this.#hasLateDefinitions = false;
    await this.#pinsSettled();
    const states = this.fixed
      ? [...this.fixed.states.keys()].slice(0, 1).map((shard) => this.fixed!.at(shard))
      : [...this.#joined.values()].map(({ state }) => state!);
    try {
      await allOrFirstError(states.map((state) => rejecting(() => state.get([]))));
    } catch (error) {
      await this.recover(error);
      throw error;
    }
    await this.validate();
  }

  async #validate(): Promise<void> {
    await this.#pinsSettled();
    this.#hasUnvalidatedReads = false;
    try {
      if (this.#snapshot !== undefined || this.#joined.size > 1)
        return await this.#validateAt(
          this.#timestamp,
          this.#snapshot === undefined ? this.#lastRead : undefined,
        );
      for (const joined of this.#joined.values()) {
        if (!joined.isConfirmed) await joined.state!.confirm();
        joined.isConfirmed = true;
      }
    } catch (error) {
      this.#hasUnvalidatedReads = true;
      await this.recover(error);
      throw error;
    }
  }

  async #validateAt(timestamp: Timestamp, except?: number): Promise<void> {
    const validations = [...this.#reads]
      .filter(([shard]) => shard !== except)
      .map(([shard, reads]) =>
        rejecting(() =>
          this.#deps.shards.get(shard)!.validate({
            ...emptyWriteSet,
            since: this.since(shard),
            reads: listsOf(reads),
            schema: this.schema,
            after: timestamp,
          }),
        ),
      );
    await allOrFirstError(validations);
  }

  #pinsSettled(): Promise<unknown> | undefined {
    const pinning = [...this.#joined.values()]
      .map(({ result }) => result)
      .filter((result) => result instanceof Promise);
    return pinning.length === 0 ? undefined : Promise.allSettled(pinning);
  }

  #readsOf(shard: number): ReadSet {
    if (shard === this.#lastRead) this.#lastRead = undefined;
    this.#hasUnvalidatedReads = true;
    if (this.#reads === none) this.#reads = new Map();
    let reads = this.#reads.get(shard);
    if (reads === undefined) this.#reads.set(shard, (reads = new ReadSet()));
    return reads;
  }

  #recordKeys(shard: number, texts: readonly KeyText[]): void {
    const reads = this.#readsOf(shard);
    for (const text of texts) reads.addKey(text);
    this.#keyCount += texts.length;
  }

  #recordRange(shard: number, read: KeyRange, ringRanges: readonly TokenRange[]): void {
    recordRange(this.#readsOf(shard), read, { shard, ringRanges, fixedMap: this.fixed?.map });
  }

  #raise(timestamp: Timestamp): void {
    if (timestamp <= this.#timestamp) return;
    this.#timestamp = timestamp;
    this.#deps.observe(timestamp);
  }
}

function recordingOverlay(first: CatalogView): (committed: CatalogView) => CatalogView {
  const reads = new CatalogReads(first);
  let copy = first.recordingInto(reads);
  return (committed) => {
    if (committed.version !== copy.version) copy = committed.recordingInto(reads);
    return copy;
  };
}
