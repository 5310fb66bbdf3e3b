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
import {
  rangesOfUndivided,
  wholeHome,
  type Home,
  mayHold,
  type ShardMap,
  type TokenRange,
} from '@themisdb/sharding';
import {
  type OwnedRanges,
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
  unread,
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
  type TextRange,
} from '@themisdb/storage/format';
import { mustMatchSchema, sinceWithoutReads } from '@themisdb/storage/participant';
import { ReadSet } from '@themisdb/storage/commit';
import { type KeyRange } from '@themisdb/storage/indexes';
import { hasOnlyWholeTables, CatalogReads } from '@themisdb/catalog';
import { collectionOfKey, homeOfKey, ringTokenOfKey } from '@themisdb/storage/catalog';
import { BoundStates, ownersOf, ShardStates } from './shard-states.ts';
import { highest, type ClusterSnapshot } from './snapshot-provider.ts';
import {
  leadsToSameShard,
  listsOf,
  mustReachBack,
  pinIsOutdated,
  recordRange,
  rangesOf,
  remindLeaders,
  turnToShard,
  type JoinedShard,
} from './shard-reads.ts';
import { ResumableState, Resumption, type ResumptionDeps } from './resumable-state.ts';
import { takeSnapshot } from './replica-snapshot.ts';
import { UnconfirmedReads, UnconfirmedState } from './unconfirmed-state.ts';
import { restart } from './restart.ts';
import { indexCursor, scanKeys, type ViewScanOptions } from './scans.ts';
import { isOnFirstShard, ownsWholeHome, ringRangesOfFirstUse } from './whole-tables.ts';

/** A transaction that reads more keys than this from several shards takes a snapshot. */
const keysMax = 10_000;
/** Further attempts read all shards, whatever has made the earlier ones fail. */
const wholeAttemptsMax = 5;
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
  /** Returns the values in the order of the keys. @param bytesMax For each shard; see `ShardSnapshot.get`. */
  get(keys: readonly Uint8Array[], bytesMax?: number): Awaitable<Values>;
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
 * - One shard: its state is a consistent snapshot, and needs only one leadership check (ReadIndex). A follower on
 *   this node serves it after that check, unless it lags or the transaction has had a conflict.
 * - Several shards: after the last read, each leader checks that the read set is unchanged and unlocked,
 *   promises to commit nothing more at or below T, and confirms its leadership. A commit performs the same
 *   checks, so it needs no separate validation. If the last read is the only remote one, it validates its own shard.
 *
 * **The own replica.** If one shard owns all data, this node's replica is pinned when the transaction begins, provided that
 *
 * - it is the only one, or the caller has let it catch up. Its reads then need no check;
 * - or the transaction writes. Its reads are then *unconfirmed*: a leader confirms its leadership afterwards, and a follower
 *   has the leader check that they are unchanged. A commit or a request for locks includes that check.
 *
 * **Whole tables.** If shard 1 is one of several, it is pinned in the same way for a `TableScope` of whole tables. The first use
 * of another table then restarts the statement. Idempotency records and the server's own collections are independent of
 * the user's rows, so a second view reads them (`beside`).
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
  /** Whether a write has left the check of some definitions to its locks or its commit. */
  #hasDeferredDefinitions = false;
  /** Whether definitions that must be checked were first used after the last read. */
  #hasLateDefinitions = false;
  /** See `prepareDefinitionsCheck`. */
  #catalogSync: Promise<void> | undefined;
  /** Set while the state that `tryPin` has pinned may lack acknowledged commits. */
  #unconfirmed: UnconfirmedReads | undefined;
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
  /** The ring ranges of the pinned state, if it serves only the whole tables. */
  #pinnedRanges: OwnedRanges | undefined;
  #beside: DistributedView | undefined;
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
      this.#reminder = remindLeaders(deps, this, 'rarely');
  }

  get catalog(): CatalogView {
    return this.overlay?.(this.committedCatalog) ?? this.committedCatalog;
  }

  /** Pins shard 1 if it owns all data or all tables of the scope, and no wait is needed. Returns whether it has. */
  tryPin(): boolean {
    const { shards, snapshots } = this.#deps;
    const shard = shards.get(virtualShard)!;
    const isPartial = snapshots.map.shards.length > 1;
    if (this.#options.asOf !== undefined || (isPartial && !this.#mayPinWhole(shard))) return false;
    const state = shard.tryPin?.(this.schema) ?? this.#tryPinOwn(shard);
    if (state === undefined) return false;
    if (!(isPartial ? ownsWholeHome(state.owned) : isWholeRing(state.owned))) {
      state.release();
      this.#unconfirmed = undefined;
      return false;
    }
    if (isPartial) this.#pinnedRanges = state.owned;
    this.#sole = state;
    this.committedCatalog = state.catalog!;
    this.#raise(state.timestamp);
    return true;
  }

  #mayPinWhole({ isAlone }: Shard): boolean {
    const { scope, attempt = 1, isolation } = this.#options;
    // A snapshot that another session process imports must have all shards.
    if (isAlone === true && this.isLongLived && isolation !== 'read committed') return false;
    return attempt <= wholeAttemptsMax && isOnFirstShard(this.#deps, scope);
  }

  /** Whether the pinned state is one of several shards. */
  get isPartial(): boolean {
    return this.#pinnedRanges !== undefined;
  }

  /** The view of the server's own data, once a partial view has needed any. */
  get beside(): DistributedView | undefined {
    return this.#beside;
  }

  /** Returns the view that reads a collection. @throws WRITE_CONFLICT if the statement has to start again with all shards. */
  serving(collectionId: number | undefined): DistributedView {
    if (this.#pinnedRanges === undefined) return this;
    const info = collectionId === undefined ? undefined : this.catalog.entry(collectionId)?.info;
    if (info?.home === wholeHome) return this;
    if (info !== undefined && info.namespace !== systemNamespace) throw this.#leaveWholeTables();
    const { isolation, readOnly, attempt, isLongLived, after } = this.#options;
    const options = { isolation, readOnly, attempt, isLongLived, after };
    return (this.#beside ??= new DistributedView(this.#deps, options, this.#deps.catalog()));
  }

  #servingKey(key: Uint8Array): DistributedView {
    return this.#isAtHand(key) ? this : this.serving(collectionOfKey(this.catalog, key));
  }

  #isAtHand(key: Uint8Array): boolean {
    const ranges = this.#pinnedRanges;
    if (ranges === undefined) return true;
    return spaceOf(key) === space.dedup
      ? hasToken(ranges, tokenOfKey(key)!)
      : homeOfKey(this.catalog, key) === wholeHome;
  }

  #leaveWholeTables(): Error {
    const { scope } = this.#options;
    if (scope !== undefined) scope.isWhole = false;
    const error = restart('divided table');
    this.#conflict ??= error;
    return error;
  }

  /** Pins this node's replica in a group of several. */
  #tryPinOwn(shard: Shard): ShardSnapshot | undefined {
    const { isCaughtUp = false, readOnly, beforeFirstRead } = this.#options;
    const isOnFollower = !shard.isLocal;
    const mayPin = isCaughtUp || (isOnFollower ? this.#isSpeculative : readOnly !== true);
    const state =
      mayPin && beforeFirstRead === undefined ? shard.pinOwn?.(this.schema, isCaughtUp) : undefined;
    if (state === undefined) return undefined;
    if (isOnFollower) this.#keepLeaderWrites(state);
    if (isCaughtUp) return state;
    return new UnconfirmedState(state, (this.#unconfirmed = new UnconfirmedReads(isOnFollower)));
  }

  get #isSpeculative(): boolean {
    const { isSpeculative, readOnly, attempt = 1 } = this.#options;
    return isSpeculative === true && readOnly !== true && attempt === 1;
  }

  /** The leader does not know of a follower's state, but may have to check what was read from it. */
  #keepLeaderWrites({ owned }: ShardSnapshot): void {
    const { readOnly, isWatched } = this.#options;
    const isNeverChecked = readOnly === true && (!this.isLongLived || isWholeRing(owned));
    if (isNeverChecked && isWatched !== true) return;
    this.#reminder?.cancel();
    this.#reminder = remindLeaders(this.#deps, this, this.isLongLived ? 'at once' : 'soon');
  }

  /**
   * Returns what was read from a follower and not confirmed, for a request to the leader that reports changes in key ranges.
   * The caller calls `confirm` if there were none.
   */
  get unconfirmedRanges(): { readonly ranges: TextRange[]; confirm(): void } | undefined {
    const reads = this.#unconfirmed;
    if (reads?.set === undefined || reads.isEmpty || reads.isOpaque) return undefined;
    const { count } = reads;
    const confirm = (): void => {
      reads.confirm(count);
      this.#hasUncheckedDefinitions = false;
    };
    return { ranges: rangesOf(reads.set), confirm };
  }

  /** Confirms the reads of a state that may lack acknowledged commits. */
  confirmOwnReplica(): Promise<void> | undefined {
    const reads = this.#unconfirmed;
    const isDone = reads === undefined || (reads.isEmpty && !this.#hasUncheckedDefinitions);
    return isDone ? undefined : this.#confirmOwnReplica(reads);
  }

  async #confirmOwnReplica(reads: UnconfirmedReads): Promise<void> {
    const { count, set } = reads;
    try {
      if (set === undefined) {
        await this.#sole!.confirm();
        this.#unconfirmed = undefined;
      } else {
        if (reads.isOpaque) throw restart('row changed');
        const { schema } = this;
        const writeSet = {
          ...emptyWriteSet,
          since: this.#sole!.index,
          reads: listsOf(set),
          schema,
        };
        await this.#deps.shards.get(virtualShard)!.validate(writeSet);
        reads.confirm(count);
      }
      this.#hasUncheckedDefinitions = false;
    } catch (error) {
      // Another attempt needs no pause, only a replica that has caught up.
      const isBehind = set && hasCode(error, 'WRITE_CONFLICT') && !retryReasonOf(error);
      const reported = isBehind ? restart('row changed') : error;
      await this.recover(reported);
      throw reported;
    }
  }

  /** Directs all further reads to `snapshot`. The view becomes responsible for releasing it. */
  adopt(snapshot: ClusterSnapshot): ShardStates {
    this.#snapshot = snapshot;
    this.#options.confirmedShards?.clear();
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
      view.#pinnedRanges = this.#pinnedRanges;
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

  /** Whether the transaction pinned shard 1 when it began, and reads all its tables there. */
  get isSole(): boolean {
    return this.#sole !== undefined;
  }

  /** Whether that shard has no other replica, so that no commit which its leader has proposed can be lost. */
  get isOnOnlyReplica(): boolean {
    return this.isSole && !this.isPartial && this.#deps.shards.get(virtualShard)!.isAlone === true;
  }

  /** The result of every `cover`, if `isSole`. The caller must have asked `serving`. */
  get sole(): ShardStates | undefined {
    return this.#sole && this.fixed;
  }

  /** The state that serves all reads of a collection without further checks, if one shard owns all data or all whole tables. */
  onlyShardOf(collectionId: number | undefined): ShardSnapshot | undefined {
    if (this.isPartial && this.homeOf(collectionId) !== wholeHome) return undefined;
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
    const state = this.#states!.states.get(this.shardOfKey(key));
    return state !== undefined && state.node === undefined;
  }

  /** Returns the log index at which the transaction read a shard. */
  since(shard: number): number {
    if (this.#sole !== undefined && shard === virtualShard) return this.#sole.index;
    const state = this.#states?.states.get(shard) ?? this.#joined.get(shard)?.state;
    return state?.index ?? this.#beside?.since(shard) ?? sinceWithoutReads;
  }

  hasRead(shard: number): boolean {
    return this.since(shard) !== sinceWithoutReads;
  }

  /** Returns the shard that owns a ring token, as far as this view knows. */
  shardOf(token: bigint): number {
    if (this.#pinnedRanges !== undefined)
      return hasToken(this.#pinnedRanges, token)
        ? virtualShard
        : this.serving(undefined).shardOf(token);
    if (this.#sole !== undefined) return virtualShard;
    if (this.fixed !== undefined) return this.fixed.map.shardOf(token);
    const hinted = this.#deps.snapshots.map.shardOf(token);
    const pinned = this.#joined.get(hinted)?.state;
    if (pinned !== undefined && hasToken(pinned.owned, token)) return hinted;
    for (const [shard, { state }] of this.#joined)
      if (state !== undefined && hasToken(state.owned, token)) return shard;
    return hinted;
  }

  /** Like `shardOf`, for a key that has a token. */
  shardOfKey(key: Uint8Array): number {
    const view = this.#servingKey(key);
    if (view !== this) return view.shardOfKey(key);
    return this.#sole === undefined
      ? this.shardOf(ringTokenOfKey(this.catalog, key)!)
      : virtualShard;
  }

  homeOf(collectionId: number | undefined): Home {
    return collectionId === undefined ? undefined : this.catalog.entry(collectionId)?.info.home;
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
    this.#hasDeferredDefinitions ||= !mustCheck && this.schema.size > size;
  }

  /** Like `validate`, in the middle of a write. */
  confirmReads(): Promise<void> | undefined {
    this.#hasUncheckedDefinitions ||= this.#hasDeferredDefinitions;
    this.#hasDeferredDefinitions = false;
    return this.validate();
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

  /** Returns the ring ranges that hold all data of a collection. */
  ringOf(collectionId: number | undefined): readonly TokenRange[] {
    const info = collectionId === undefined ? undefined : this.catalog.entry(collectionId)?.info;
    return (info && rangesOfUndivided(info)) ?? wholeRing;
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
  get(keys: readonly Uint8Array[], bytesMax?: number): Awaitable<Values> {
    if (keys.length === 0) return [];
    for (let i = 0; i < keys.length; i++) this.useKey(keys[i]!);
    this.#hasLateDefinitions = false;
    if (this.isPartial && !keys.every((key) => this.#isAtHand(key)))
      return this.#getBeside(keys, bytesMax);
    return (
      this.#sole?.get(keys, this.#options.readOnly, bytesMax) ??
      perform(this.#route(keys, bytesMax))
    );
  }

  async #getBeside(keys: readonly Uint8Array[], bytesMax: number = Infinity): Promise<Values> {
    const values: Values = [];
    let bytes = 0;
    for (const key of keys) {
      const value = bytes < bytesMax ? await this.#servingKey(key).getOne(key) : unread;
      values.push(value);
      bytes += value?.length ?? 0;
    }
    return values;
  }

  getOne(key: Uint8Array): Awaitable<Uint8Array | undefined> {
    if (this.#sole?.getOne === undefined || !this.#isAtHand(key))
      return andThen(this.get([key]), firstValue);
    this.useKey(key);
    return this.#sole.getOne(key, this.#options.readOnly === true);
  }

  /** The first scan of several shards has to wait for their snapshot. Later ones have a cursor if this node holds all of them. */
  cursor(range: KvSpan, reverse: boolean): KvCursor {
    const onlyShard = this.onlyShardOf(this.useKey(range.gte));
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
    if (this.#sole !== undefined && this.#isAtHand(key)) return false;
    if (this.#deps.shards.get(this.shardOfKey(key))!.isLocal) return false;
    (this.absent ??= []).push(key);
    return true;
  }

  *#route(keys: readonly Uint8Array[], bytesMax?: number): Task<Values> {
    for (let reroutes = 0; ; reroutes++) {
      try {
        if (!this.#isFixed && this.#needsSnapshot(keys.length)) yield this.#upgrade();
        return yield* this.#getByShard(keys, bytesMax);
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
    const view = this.isPartial && read ? this.serving(this.useKey(read.gte)) : this;
    if (view !== this) return await view.cover(ringRanges, read);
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
    const { scope } = this.#options;
    // Once rows have been sent, it would be too late to find that a policy or a function needs a divided table.
    if (this.isPartial && scope && !hasOnlyWholeTables(this.committedCatalog, scope.namespace))
      return Promise.reject(this.#leaveWholeTables());
    if (this.#isFixed) return undefined;
    const isSpread = this.#joined.size > 1;
    return this.cover(isSpread ? wholeRing : ringRanges).then(() => undefined);
  }

  validate(): Promise<void> | undefined {
    const own = this.#validateOwn();
    const other = this.#beside?.validate();
    return own && other ? Promise.resolve(allOrFirstError([own, other])) : (own ?? other);
  }

  #validateOwn(): Promise<void> | undefined {
    if (this.#conflict !== undefined) return Promise.reject(this.#conflict as Error);
    if (this.#unconfirmed !== undefined) return this.confirmOwnReplica();
    if (this.#hasUncheckedDefinitions && !this.#isFixed && this.#joined.size === 0)
      return this.#checkDefinitions();
    if (this.#hasLateDefinitions) return this.#checkLateDefinitions();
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
    this.#beside?.mustBeIntact();
  }

  release(): void {
    if (this.#isReleased) return;
    this.#isReleased = true;
    this.#snapshot?.release();
    this.#beside?.release();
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

  *#getByShard(keys: readonly Uint8Array[], bytesMax?: number): Task<Values> {
    if (keys.length === 1) {
      const shard = this.shardOfKey(keys[0]!);
      return yield* this.#getFrom(shard, [onShard(keys[0]!, shard)], true);
    }
    const groups = new Map<number, KeyGroup>();
    keys.forEach((key, position) => {
      const shard = this.shardOfKey(key);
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
      rejecting(() => perform(this.#getInto(out, shard, groups.get(shard)!, isFinal, bytesMax)));
    const reads = all
      .filter((shard) => shard !== last)
      .map((shard) => read(shard, all.length === 1));
    if (last !== undefined) reads.push(read(last, true));
    yield* awaited(allOrFirstError(reads));
    return out;
  }

  *#getInto(
    out: Values,
    shard: number,
    group: KeyGroup,
    isFinal: boolean,
    bytesMax?: number,
  ): Task<void> {
    const values = yield* this.#getFrom(shard, group.keys, isFinal, bytesMax);
    for (const [i, position] of group.positions.entries()) out[position] = values[i];
  }

  *#getFrom(
    shard: number,
    keys: readonly Uint8Array[],
    isFinal: boolean,
    bytesMax?: number,
  ): Task<Values> {
    const isRecorded = !this.#isFixed || this.#recordsFixedReads;
    const texts = isRecorded ? keys.map(keyText) : [];
    if (this.fixed !== undefined) {
      if (isRecorded) this.#recordKeys(shard, texts);
      return yield* awaited(this.fixed.at(shard).get(keys, false, bytesMax));
    }
    const joined = this.#joined.get(shard);
    if (joined === undefined) {
      // A lookup in a unique index is followed by a read of the entity that it finds, which is probably on
      // another shard. A read of the index entry can come in between.
      const where = spaceOf(keys[0]!);
      const isLast = isFinal && where !== space.placed && where !== space.index;
      this.#recordKeys(shard, texts);
      const ringRanges = ringRangesOfFirstUse(this.catalog, keys);
      const { values } = yield* awaited(this.#join(shard, { keys, bytesMax, ringRanges }, isLast));
      return values;
    }
    const { state } = yield* awaited(joined.result!);
    if (this.#upgrading !== undefined) {
      yield this.#upgrading;
      return yield* this.#getByShard(keys, bytesMax);
    }
    if (!keys.every((key) => hasToken(state.owned, ringTokenOfKey(this.catalog, key)!)))
      throw yield* awaited(pinIsOutdated(this.#deps.snapshots));
    this.#recordKeys(shard, texts);
    return yield* awaited(state.get(keys, false, bytesMax));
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
    {
      keys,
      bytesMax,
      ringRanges,
      prefetch,
    }: Pick<ReadRequest, 'keys' | 'bytesMax' | 'ringRanges' | 'prefetch'>,
    isLast: boolean,
  ): Awaitable<ReadResult> {
    const { shards, snapshots } = this.#deps;
    const isOnly = this.#joined.size === 0 && (isLast || snapshots.map.shards.length === 1);
    const isOfTenant = isOnly && leadsToSameShard(this.catalog, keys);
    if (this.#joined.size === 0) this.#options.beforeFirstRead?.(shard, isOfTenant);
    if (isOfTenant && shards.get(shard)!.isRemote === true) this.#options.beforeRemoteRead?.(shard);
    const freshness = isOnly ? this.#freshness(shards.get(shard)!) : undefined;
    const isBehind = freshness?.maxLagMs === Infinity && this.#options.readOnly !== true;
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
      bytesMax,
      ringRanges,
      schema: this.schema,
      freshness,
      isInteractive,
      prefetch,
      validatesAt,
    };
    turnToShard(shard, this.#options.confirmedShards);
    const joined: JoinedShard = {
      state: undefined,
      isConfirmed:
        (freshness !== undefined && !isBehind) ||
        (shards.get(shard)!.isLocal && this.#options.confirmedShards?.has(shard) === true),
      isBehind,
    };
    if (this.#joined === none) this.#joined = new Map();
    this.#joined.set(shard, joined);
    this.#hasUnvalidatedReads = true;
    return (joined.result = settle(
      () => shards.get(shard)!.read(request),
      ({ state: pinned, values, isValidated, isConfirmed }) => {
        if (isValidated !== true) this.#lastRead = undefined;
        joined.isConfirmed ||= isConfirmed === true;
        if (this.#isReleased) pinned.release();
        else if (pinned.node === undefined && !shards.get(shard)!.isLocal)
          this.#keepLeaderWrites(pinned);
        const state = (joined.state = this.#bind(shard, pinned));
        this.#raise(state.timestamp);
        const isWhole = isWholeRing(state.owned) && this.#joined.size === 1 && !isBehind;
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
   * Returns the freshness that the first read requires. At the leader, a transaction that writes skips the leadership check,
   * because its commit includes one.
   */
  #freshness({ isLocal, isRemote, isAlone }: Shard): Freshness | undefined {
    const { readOnly, maxLagMs = 0, after = 0n, attempt = 1 } = this.#options;
    const prefersLocal = attempt === 1;
    if (readOnly === true) return { maxLagMs: prefersLocal ? maxLagMs : 0, after, prefersLocal };
    if (!prefersLocal || isLocal || isRemote !== false || isAlone === true) return undefined;
    // With one shard, `tryPin` has declined a speculative read already.
    const isSpeculative =
      this.#isSpeculative &&
      this.#options.isolation !== 'read committed' &&
      this.#deps.snapshots.map.shards.length > 1;
    return { maxLagMs: isSpeculative ? Infinity : 0, after: 0n, prefersLocal };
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

  /** Begins the wait of a later check of the definitions, so that it overlaps with the work of nested statements. */
  prepareDefinitionsCheck(): void {
    if (!this.#hasUncheckedDefinitions || this.#isFixed || this.#joined.size > 0) return;
    this.#catalogSync ??= this.#syncCatalog();
    // The check reports the error.
    this.#catalogSync?.catch(() => undefined);
  }

  #syncCatalog(): Promise<void> | undefined {
    const namespace = [...this.schema.keys()]
      .map((id) => this.catalog.byId(id)?.namespace)
      .find((each) => each !== systemNamespace);
    return this.#deps.syncCatalog(namespace);
  }

  #checkDefinitions(): Promise<void> | undefined {
    return (this.#catalogSync ?? this.#syncCatalog())?.then(() => {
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
      const isBehind = [...this.#joined.values()].some((joined) => joined.isBehind);
      if (this.#snapshot !== undefined || this.#joined.size > 1 || isBehind)
        return await this.#validateAt(
          this.#timestamp,
          this.#snapshot === undefined ? this.#lastRead : undefined,
        );
      for (const [shard, joined] of this.#joined) {
        if (!joined.isConfirmed) await joined.state!.confirm();
        if (!joined.isConfirmed && joined.state!.node === undefined)
          this.#options.confirmedShards?.add(shard);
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
    const home = homeOfKey(this.catalog, read.gte);
    recordRange(this.#readsOf(shard), read, { shard, ringRanges, fixedMap: this.fixed?.map, home });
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
