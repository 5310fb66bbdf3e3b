import { notLeading } from '../contract/errors.ts';
import type { SequenceRequest, SequenceResponse } from '../contract/sequences.ts';
import {
  andFinally,
  andThen,
  Cancellation,
  hasCode,
  merge,
  settle,
  type Awaitable,
} from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import { themisError } from '@themisdb/protocol';
import type { ChangeLog } from '../changes/change-log.ts';
import type { OwnedRanges, OwnershipChange } from '../contract/shard.ts';
import type { Timestamp } from '../contract/transaction.ts';
import { CommandWriter } from '../format/command.ts';
import type { KeyText } from '../format/keys.ts';
import { isWholeRing } from '../format/owned-ranges.ts';
import { formatTimestamp } from '../format/timestamp.ts';
import type { BuiltCommand, CommitPosition, Proposal } from '../mvcc/shard-state.ts';
import { sampleShard } from './sample.ts';
import { TransactionProposal } from '../commit/proposal.ts';
import type { Effects } from '../commit/validation.ts';
import { acquireLocks } from './acquire-locks.ts';
import { kindOfEffects } from './commit-kind.ts';
import type { ParticipantContext } from './context.ts';
import { DeadlockDetector } from './deadlock-detector.ts';
import { Handover } from './handover.ts';
import { affects, PinnedState } from './in-doubt.ts';
import { PendingTransactions } from './pending-transactions.ts';
import {
  mustMatchSchema,
  mustOwnKey,
  mustOwnRanges,
  ownedIn,
  schemaChanged,
} from './preconditions.ts';
import type { Prepared } from './prepared-transactions.ts';
import {
  commitProposal,
  endProposal,
  mustHaveReadHere,
  prepareProposal,
  validateWriteSet,
  type Deciding,
} from './proposals.ts';
import { ReadTimestampLimit } from './read-timestamp-limit.ts';
import { currentState } from './recent-states.ts';
import { outcomeOf } from './rules.ts';
import {
  type DecideRequest,
  type LockRequest,
  type LockResult,
  type Outcome,
  type ReadRequest,
  type ReadResult,
  type SchemaVersions,
  type Shard,
  type ShardSnapshot,
  type SnapshotHead,
  type SampleRequest,
  type ShardSample,
  type WaitReport,
} from './shard.ts';
import { StateReader, type FragmentHost } from './state-reader.ts';
import { headOfTransfer, rangeGivenBy, rangeSplitOffBy } from './transfer.ts';
import { sinceWithoutReads, writesAnything, type ShardWriteSet } from './write-set.ts';
import { ShardWatches } from '../watch/shard-watches.ts';
import type { IdCounter } from '../contract/id-source.ts';
import { type OwnedBytes } from './splits.ts';

/** The longest time that a schema change, or a refused one-phase commit, waits for locks. */
const lockWaitMsMax = 1000;
/** A wait for changes ends after this time, so that the caller notices a change of leader. */
const changeWaitMs = 2000;

/**
 * This node's replica of a shard, as a coordinator calls it. See `Shard` for the operations.
 *
 * This class does not verify that the replica is still the leader. `LeaderShard` in `@themisdb/cluster` adds
 * the leadership checks (ReadIndex) that reads need.
 */
export class Participant implements Shard {
  /** Only a database with a single replica calls it without `LeaderShard`. */
  readonly isAlone = true;
  readonly watches: ShardWatches;
  readonly handover: Handover;
  #fragments: FragmentHost | undefined;
  #askLeader: (() => void) | undefined;
  #sequences: Shard['useSequence'] | undefined;
  #checkTransfer: ((change: OwnershipChange) => void) | undefined;
  readonly #context: ParticipantContext;
  readonly #changes: ChangeLog;
  readonly #readLimit: ReadTimestampLimit;
  readonly #pending: PendingTransactions;
  readonly #deadlocks: DeadlockDetector;
  /**
   * The collections of a schema change that is waiting for locks. New prepares that use them are
   * refused.
   */
  #changing: SchemaVersions | undefined;
  /** Settles when a split that is waiting for locks has prepared or failed. New prepares wait for it. */
  #splitting: Promise<unknown> | undefined;

  constructor(context: ParticipantContext, changes: ChangeLog) {
    this.#context = context;
    this.#changes = changes;
    this.watches = new ShardWatches(context);
    context.prepared.onWait = () => (this.isLocal ? context.pipeline.hurry() : this.#askLeader?.());
    this.#readLimit = new ReadTimestampLimit(context);
    this.#pending = new PendingTransactions(context.env);
    this.handover = new Handover(context, this.#pending);
    this.#deadlocks = new DeadlockDetector(context.env.clock);
  }

  /**
   * Registers the call by which a follower makes its leader finish the commits that it is holding back. The coordinator
   * of this node provides it.
   */
  serveWaits(askLeader: () => void): void {
    this.#askLeader = askLeader;
  }

  get id(): number {
    return this.#context.keys.shard;
  }

  /** Runs query fragments on `host`, which is the coordinator of this node. */
  serveFragments(host: FragmentHost): void {
    this.#fragments = host;
  }

  /** Registers the holder of this node's blocks of sequence values. */
  serveSequences(serve: Shard['useSequence']): void {
    this.#sequences = serve;
  }

  /** Registers a check that throws to refuse a change of the ring ranges that this shard owns. */
  guardTransfers(check: (change: OwnershipChange) => void): void {
    this.#checkTransfer = check;
  }

  /** Ends the calls that wait for changes. */
  close(): void {
    this.#changes.close();
    this.watches.clear();
    this.#context.locks.clear();
    this.#context.staging.clear();
  }

  get readLimitRaises(): number {
    return this.#readLimit.raises;
  }

  get isLocal(): boolean {
    return this.#context.pipeline.isLeading;
  }

  /** The ring ranges that this replica owns in its current state. */
  get owned(): OwnedRanges {
    return ownedIn(this.#context, this.#context.views.current.catalog);
  }

  /** See `ShardSplits.ownedBytes`. */
  ownedBytes(): Promise<OwnedBytes> {
    return this.#context.splits.ownedBytes();
  }

  /** Discards the state that only a leader may rely on. */
  stepDown(): void {
    this.handover.stepDown();
    this.#pending.clear();
    this.watches.clear();
    this.#readLimit.clear();
    this.#context.locks.clear();
    this.#context.staging.clear();
    this.#context.recentStates.clear();
  }

  /** @param confirm Implements `ShardSnapshot.confirm`. Default: the leader needs no confirmation. */
  read(request: ReadRequest, confirm?: ShardSnapshot['confirm']): Awaitable<ReadResult> {
    const { keys, ringRanges, schema, freshness, isInteractive } = request;
    const context = this.#context;
    if (freshness === undefined) this.#mustLead();
    else context.pipeline.mustBeAlive();
    // Any transaction that is prepared now may already have been acknowledged to its client.
    // Transactions prepared later are concurrent with this read.
    const atArrival = context.prepared.all;
    if (atArrival.length > 0) {
      const isBlocking = (entry: Prepared): boolean =>
        (isInteractive === true && isEnding(entry)) ||
        affects(context, entry, { keys }, schema) ||
        (ringRanges.length > 0 && affects(context, entry, { ringRanges }, schema));
      if (atArrival.some(isBlocking))
        return this.#ended(atArrival.filter(isBlocking)).then(() =>
          this.#pin(request, atArrival, confirm),
        );
    }
    return this.#pin(request, atArrival, confirm);
  }

  #pin(
    { keys, bytesMax, ringRanges, schema, isPartOfSnapshot }: ReadRequest,
    atArrival: readonly Prepared[],
    confirm: ShardSnapshot['confirm'] | undefined,
  ): Awaitable<ReadResult> {
    const context = this.#context;
    const { owned } = this;
    if (!isWholeRing(owned)) {
      const owner = { owned, catalog: context.views.current.catalog, schema };
      for (const key of keys) mustOwnKey(owner, key);
      mustOwnRanges(owned, ringRanges);
    }
    const current = currentState(context.views);
    const pinned = new PinnedState(
      context,
      current,
      current.timestamp,
      (entry) => atArrival.includes(entry),
      confirm,
    );
    if (isPartOfSnapshot === true) pinned.mayLackDecision = () => true;
    const state = new StateReader(context, pinned, schema, this.#fragments);
    return settle(
      () => state.get(keys, false, bytesMax),
      (values) => ({ state, values }),
      (error) => {
        state.release();
        throw error;
      },
    );
  }

  tryPin(schema: SchemaVersions): ShardSnapshot | undefined {
    const context = this.#context;
    const isCurrent = context.pipeline.isLeading || context.isMirror;
    if (!isCurrent || !context.prepared.isEmpty) return undefined;
    return new StateReader(context, pinUndisputed(context), schema, this.#fragments);
  }

  /**
   * Pins the current state, unless a transaction is prepared.
   * @param confirm Given by a leader. One that has paused for a handover pins nothing, because the handover confirms all pins of its term.
   */
  pinCurrent(
    schema: SchemaVersions,
    confirm?: ShardSnapshot['confirm'],
  ): ShardSnapshot | undefined {
    const context = this.#context;
    const { prepared, pipeline, views } = context;
    pipeline.mustBeAlive();
    if (!prepared.isEmpty) return undefined;
    if (confirm !== undefined && !pipeline.isServing) return undefined;
    const pinned = new PinnedState(context, currentState(views), 0n, never, confirm);
    return new StateReader(context, pinned, schema, this.#fragments);
  }

  /** Makes a leader keep the writes against which it validates what was read from its followers. */
  expectFollowerReads(): void {
    this.#context.pipeline.hasRemoteWriters = true;
  }

  validate(reads: ShardWriteSet): Awaitable<void> {
    assert(!writesAnything(reads), 'only a read-only participant is validated without a log entry');
    this.#mustLead();
    this.#context.clock.observe(reads.after);
    return andThen<void, void>(this.#readLimit.reach(reads.after), () => {
      this.#mustLead();
      validateWriteSet(this.#context, reads);
    });
  }

  async keepWrites(since: number): Promise<void> {
    this.#mustLead();
    const { recent, env } = this.#context;
    recent.keepAfter(since, env.clock.monotonicMs() + keptWritesMs);
    return await Promise.resolve(this.handover.keepWrites(since));
  }

  async latest(): Promise<Timestamp> {
    const { prepared, views, recentStates, collectionVersions } = this.#context;
    this.#mustLead();
    // Wait only for metadata changes and for transactions that are ending. Each read later waits for
    // the other locks that affect it.
    if (!prepared.isEmpty)
      await this.#ended(prepared.all.filter((entry) => entry.changesMetadata || isEnding(entry)));
    this.#mustLead();
    recentStates.record();
    // Start tracking now, because more commands may be applied before a reader of the snapshot asks for
    // a collection version.
    collectionVersions.start(views.current.index);
    return views.current.timestamp;
  }

  async open(readTimestamp: Timestamp, absent: readonly number[]): Promise<ShardSnapshot> {
    const { clock, pipeline, prepared, recentStates } = this.#context;
    this.#mustLead();
    clock.observe(readTimestamp);
    await this.#readLimit.reach(readTimestamp);
    await pipeline.visibleUpTo(readTimestamp);
    await this.#ended(prepared.upTo(readTimestamp).filter(changesMetadata));
    this.#mustLead();
    const state = recentStates.at(readTimestamp);
    if (state === undefined)
      throw themisError('SNAPSHOT_TOO_OLD', {
        message: `shard ${this.id} no longer has its state at ${formatTimestamp(readTimestamp)}; take a new snapshot`,
      });
    // The read timestamp is at or above the last commit of every shard that responded in the snapshot's first
    // round. A transaction can therefore have been acknowledged at a higher timestamp only if its primary
    // shard did not respond.
    const pinned = new PinnedState(this.#context, state, readTimestamp, ({ primaryShard }) =>
      absent.includes(primaryShard),
    );
    if (absent.length > 0)
      pinned.mayLackDecision = ({ primaryShard }) => absent.includes(primaryShard);
    return new StateReader(this.#context, pinned, noSchema, this.#fragments);
  }

  pinCopy({
    index,
    timestamp,
    historyStart,
    isLogPrefix,
  }: SnapshotHead): ShardSnapshot | undefined {
    const context = this.#context;
    const { views, retained } = context;
    const isSame =
      views.current.index === index &&
      views.current.timestamp === timestamp &&
      retained.current.historyStart === historyStart;
    if (!isLogPrefix || !isSame) return undefined;
    // The leader has found nothing in doubt, so the copy waits for no transaction either.
    return new StateReader(context, pinUndisputed(context), noSchema, this.#fragments);
  }

  recordStates(): void {
    this.#context.recentStates.record();
  }

  async openCopy(readTimestamp: Timestamp, head: SnapshotHead): Promise<ShardSnapshot | undefined> {
    const context = this.#context;
    const { views, prepared, recentStates } = context;
    await this.#ended(prepared.upTo(readTimestamp).filter(changesMetadata), lockWaitMsMax);
    // Every later command that belongs to the state then ends a transaction that is prepared here.
    const state =
      views.current.timestamp < head.timestamp ? undefined : recentStates.at(readTimestamp);
    if (state === undefined) return undefined;
    const pinned = new PinnedState(context, state, readTimestamp, never);
    return new StateReader(context, pinned, noSchema, this.#fragments);
  }

  async changed(after: Timestamp): Promise<Timestamp> {
    this.#mustLead();
    const timeout = new Cancellation();
    timeout.after(this.#context.env.timers, changeWaitMs, () => undefined);
    try {
      await this.#changes.waitUntil(({ timestamp }) => timestamp > after, timeout.signal);
    } catch (error) {
      if (!timeout.signal.aborted) throw error;
    } finally {
      timeout.end();
    }
    return this.#changes.last.timestamp;
  }

  commit(writeSet: ShardWriteSet): Promise<Timestamp> {
    if (writeSet.since !== sinceWithoutReads && writeSet.locking === undefined)
      this.#context.pipeline.hasRemoteWriters = true;
    return this.#submit(writeSet, (checked) => commitProposal(this.#context, checked)).catch(
      async (error: unknown) => {
        // An immediate retry would hit the same lock. A one-phase commit holds no locks, so waiting
        // cannot deadlock.
        if (hasCode(error, 'WRITE_CONFLICT')) await this.#awaitLocksOn(writeSet);
        throw error;
      },
    );
  }

  /**
   * Commits a transaction whose keys already carry this shard's prefix, without converting it to a write
   * set. The shard must own the whole ring.
   */
  commitInPlace(
    effects: Effects,
    { schema, after, ringRanges }: Pick<ShardWriteSet, 'schema' | 'after' | 'ringRanges'>,
  ): Promise<Timestamp> {
    const context = this.#context;
    const { pipeline, clock } = context;
    const proposal = new TransactionProposal(context, effects);
    const build = (timestamp: Timestamp): BuiltCommand => {
      mustOwnRanges(ownedIn(context, pipeline.catalog), ringRanges);
      mustMatchSchema(pipeline.catalog, schema);
      return context.locks.releaseWith(proposal.build(timestamp), effects, timestamp);
    };
    clock.observe(after);
    return pipeline
      .submit({
        build,
        sizeHint: proposal.sizeHint,
        pace: context.locks.paceOf(effects.locking),
        kind: () => kindOfEffects(effects),
      })
      .then(timestampOf);
  }

  expect(): Awaitable<string> {
    this.#mustLead();
    return this.#pending.add();
  }

  async prepare(id: string, primaryShard: number, writeSet: ShardWriteSet): Promise<Timestamp> {
    for (const collection of this.#changing?.keys() ?? [])
      if (writeSet.schema.has(collection)) throw schemaChanged();
    const submit = (): Promise<Timestamp> =>
      this.#submit(writeSet, (checked) =>
        prepareProposal(this.#context, { id, primaryShard }, checked),
      );
    if (writeSet.transfer !== undefined && this.#context.staging.isInUse)
      await this.#context.staging.awaitEnd(writeSet.staged);
    if (rangeGivenBy(writeSet) === undefined || this.#context.locks.isEmpty)
      return await this.#prepare(writeSet, submit);
    // Locks do not move with their rows, so let their holders finish first.
    return await this.#context.locks.afterLocks(() => this.#prepare(writeSet, submit));
  }

  async #prepare(writeSet: ShardWriteSet, submit: () => Promise<Timestamp>): Promise<Timestamp> {
    const { prepared } = this.#context;
    if (rangeSplitOffBy(writeSet) !== undefined) {
      // A split locks half of the shard, so a steady stream of transactions would starve it.
      const preparing = this.#ended(prepared.all, lockWaitMsMax).then(submit, submit);
      this.#splitting = Promise.allSettled([preparing]).then(() => (this.#splitting = undefined));
      return await preparing;
    }
    // Waiting for a split cannot deadlock, because its other participant is a shard that has no transactions yet.
    if (this.#splitting !== undefined) await this.#splitting;
    if (prepared.all.some(isSplit))
      await this.#ended(prepared.all.filter(isSplit), lockWaitMsMax).catch(() => undefined);
    return await submit();
  }

  async decide(id: string, { others, own }: DecideRequest): Promise<Timestamp> {
    this.#mustLead();
    // A transaction that is no longer pending must not commit, because a participant may have been told
    // that it aborted.
    if (!this.#pending.begin(id)) throw notDecided();
    try {
      const deciding = { id, others };
      if (typeof own !== 'bigint')
        return await this.#submit(own, (checked) =>
          commitProposal(this.#context, checked, deciding),
        );
      const entry = this.#context.prepared.get(id);
      if (entry === undefined || entry.ending !== undefined) throw notDecided();
      await this.#end(entry, own, deciding);
      return own;
    } finally {
      this.#pending.end(id);
    }
  }

  async commitPrepared(id: string, version: Timestamp): Promise<boolean> {
    this.#mustLead();
    const { prepared, splits } = this.#context;
    const entry = prepared.get(id);
    const range = entry && rangeSplitOffBy(entry.writeSet);
    if (range !== undefined && entry!.leaving === undefined) {
      const counts = await splits.countsIn(range, id);
      // If another call has committed meanwhile, its counts were the correct ones.
      entry!.leaving ??= counts;
      return await this.commitPrepared(id, version);
    }
    if (entry !== undefined) await this.#end(entry, version);
    return entry !== undefined;
  }

  async abort(id: string): Promise<void> {
    this.#mustLead();
    this.#pending.giveUp(id);
    const entry = this.#context.prepared.get(id);
    if (entry !== undefined) await this.#end(entry, undefined);
  }

  async outcome(id: string): Promise<Outcome> {
    this.#mustLead();
    const version = this.#context.prepared.decisions.get(id)?.version;
    return await Promise.resolve(outcomeOf({ version, isPending: this.#pending.has(id) }));
  }

  async forget(ids: readonly string[]): Promise<void> {
    const { keys, prepared, pipeline } = this.#context;
    const known = ids.filter((id) => prepared.decisions.has(id));
    if (known.length === 0) return;
    const build = (timestamp: Timestamp): BuiltCommand => {
      const command = new CommandWriter(timestamp, known.length * 64);
      for (const id of known) command.delete(keys.transaction('decided', id));
      const applied = (): void => known.forEach((id) => prepared.decisions.delete(id));
      return { command: command.finish(), written: [], applied };
    };
    await pipeline.submit({ build, sizeHint: known.length * 64, pace: 'lazy' });
  }

  readonly watch: Shard['watch'] = (request) => this.watches.serve(request);

  /** Extends the leases of the locks and the staging areas of a process that is known to exist, although it does not run. */
  renewLeasesOf(process: number): void {
    this.#context.locks.renewAllOf(process);
    this.#context.staging.renewAll();
  }

  readonly stage: Shard['stage'] = (call, argument) => this.#context.staging.stage(call, argument);

  lock(request: LockRequest): Awaitable<LockResult> {
    this.#mustLead();
    return acquireLocks(this.#context, request);
  }

  async unlock(holder: string): Promise<void> {
    this.#mustLead();
    return await Promise.resolve(this.#context.locks.end(holder));
  }

  async reportWait(report: WaitReport): Promise<boolean> {
    this.#mustLead();
    return await Promise.resolve(this.#deadlocks.report(report));
  }

  async takeIds(of: IdCounter, count: number): Promise<number> {
    this.#mustLead();
    return await this.#context.ids.take(of, count);
  }

  async useSequence(request: SequenceRequest): Promise<SequenceResponse> {
    this.#mustLead();
    if (this.#sequences === undefined) throw notLeading(undefined);
    return await this.#sequences(request);
  }

  async sample(request: SampleRequest): Promise<ShardSample> {
    this.#mustLead();
    return await sampleShard(this.#context, request);
  }

  /** Whether some holder has a lock on the key at this replica. */
  isLocked(key: KeyText): boolean {
    return this.#context.locks.isLocked(key);
  }

  #submit(
    writeSet: ShardWriteSet,
    propose: (checked: ShardWriteSet) => Proposal,
  ): Promise<Timestamp> {
    const { clock, pipeline } = this.#context;
    clock.observe(writeSet.after);
    if (writeSet.absent !== undefined) return this.#submitIfAbsent(writeSet, propose);
    if ((writeSet.schemaStep ?? writeSet.transfer) !== undefined)
      return this.#submitMetadata(writeSet, propose(writeSet));
    return pipeline.submit(propose(writeSet)).then(timestampOf);
  }

  /** Reads the keys that the coordinator has not read. Validation then catches any write after this read. */
  async #submitIfAbsent(
    writeSet: ShardWriteSet,
    propose: (checked: ShardWriteSet) => Proposal,
  ): Promise<Timestamp> {
    this.#mustLead();
    mustHaveReadHere(this.#context, writeSet);
    const state = new StateReader(this.#context, pinUndisputed(this.#context), noSchema, undefined);
    try {
      const reading = state.get(writeSet.absent!);
      if (
        (reading instanceof Promise ? await reading : reading).some((value) => value !== undefined)
      )
        throw themisError('WRITE_CONFLICT', {
          message:
            'a unique value or the idempotency key of the transaction is already taken; run it again',
        });
      const since = Math.min(writeSet.since, state.index);
      return await this.#submit(merge(writeSet, { since, absent: undefined }), propose);
    } finally {
      state.release();
    }
  }

  async #submitMetadata(writeSet: ShardWriteSet, proposal: Proposal): Promise<Timestamp> {
    const { pipeline, prepared } = this.#context;
    if (writeSet.transfer !== undefined) this.#checkTransfer?.(headOfTransfer(writeSet.transfer));
    if (writeSet.schemaStep === undefined || prepared.isEmpty)
      return (await pipeline.submit(proposal)).timestamp;
    // A steady stream of transactions would starve a schema change, so it blocks new prepares and waits.
    const { schema } = writeSet;
    this.#changing = schema;
    try {
      const isInTheWay = (entry: Prepared): boolean =>
        entry.changesMetadata || [...schema.keys()].some((id) => entry.writeSet.schema.has(id));
      await this.#ended(prepared.all.filter(isInTheWay), lockWaitMsMax).catch(() => undefined);
      return (await pipeline.submit(proposal)).timestamp;
    } finally {
      if (this.#changing === schema) this.#changing = undefined;
    }
  }

  async #awaitLocksOn({ records, entries, schema }: ShardWriteSet): Promise<void> {
    const context = this.#context;
    const target = { keys: [...records, ...entries].map(({ key }) => key) };
    const holders = context.prepared.all.filter(
      (entry) => isSplit(entry) || affects(context, entry, target, schema),
    );
    await this.#ended(holders, lockWaitMsMax).catch(() => undefined);
  }

  #ended(entries: readonly Prepared[], timeoutMs?: number): Promise<unknown> {
    return Promise.all(entries.map((entry) => entry.ended(this.#context.env.timers, timeoutMs)));
  }

  #end(entry: Prepared, version: Timestamp | undefined, deciding?: Deciding): Promise<unknown> {
    const context = this.#context;
    if (version !== undefined) context.clock.observe(version);
    const submit = (): Promise<unknown> =>
      context.pipeline.submit(endProposal(context, entry, version, deciding));
    return (entry.ending ??= Promise.resolve(andFinally(submit, () => (entry.ending = undefined))));
  }

  #mustLead(): void {
    this.#context.pipeline.mustLead();
  }
}

/** A leader keeps the recent writes for this long after `keepWrites`. */
export const keptWritesMs = 8000;

const noSchema: SchemaVersions = new Map();

const timestampOf = ({ timestamp }: CommitPosition): Timestamp => timestamp;

const never = (): boolean => false;

/** Pins the current state, for a reader that no transaction in doubt can affect. */
function pinUndisputed(context: ParticipantContext): PinnedState {
  return new PinnedState(context, currentState(context.views), 0n, never);
}

function isSplit({ writeSet }: Prepared): boolean {
  return rangeSplitOffBy(writeSet) !== undefined;
}

function changesMetadata(entry: Prepared): boolean {
  return entry.changesMetadata;
}

/**
 * Whether this shard is already logging the commit or abort of a transaction. Reads wait for such a
 * transaction, which takes only one round of replication. Its client may already have been told of the
 * commit, and that client's next transaction would otherwise conflict with its own earlier writes.
 */
function isEnding(entry: Prepared): boolean {
  return entry.ending !== undefined;
}

function notDecided(): Error {
  return themisError('WRITE_CONFLICT', {
    message: 'the transaction took too long to commit, or the leader changed; run it again',
  });
}
