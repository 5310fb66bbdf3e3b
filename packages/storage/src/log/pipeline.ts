import {
  awaited,
  hasCode,
  perform,
  type Awaitable,
  type Env,
  type Log,
  type Task,
} from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import { prepareFiles, type BatchOrigin, type KvBatch } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import type { CatalogView } from '../catalog/catalog.ts';
import type { LastChange } from '../changes/change-log.ts';
import type { AppliedPosition, CommandLog, LogEntry, Pace } from '../contract/command-log.ts';
import { closingError, notLeading, unknownOutcome } from '../contract/errors.ts';
import type { Timestamp } from '../contract/transaction.ts';
import { isWholeRing } from '../format/owned-ranges.ts';
import { ReadView } from '../mvcc/read-views.ts';
import type { CommandObserver, CommitPosition, Proposal, Proposer } from '../mvcc/shard-state.ts';
import { ownedIn } from '../participant/preconditions.ts';
import { appliedCommand } from '../participant/recent-states.ts';
import { ApplyStep } from './apply-step.ts';
import type { StoreContext } from './context.ts';
import { entriesNeeded, entriesOf, partBytesDefault, PartCollector } from './entries.ts';
import { originOf } from './mirrored-entries.ts';
import { Proposals, type Proposed } from './proposals.ts';
import { VisibilityWaits } from './visibility-waits.ts';
import type { SearchIndexes } from '../index/segments/search-indexes.ts';
import { noteLinks } from './replicated-effects.ts';

export interface Waiting {
  readonly proposal: Proposal;
  readonly resolve: (position: CommitPosition) => void;
  readonly reject: (reason: unknown) => void;
}

/** The limits of one batch. Further commits wait for the next log sync. */
const batchCommandsMax = 4096;
const batchBytesMax: number = 48 * 1024 * 1024;
/** A generous estimate of the bytes that the log adds to an entry. */
const entryOverheadBytes = 80;
const applyRetryMs = 200;
const paces: readonly Pace[] = ['lazy', 'batched', 'eager'];

/**
 * The commit pipeline of a shard: state machine replication with group commit.
 *
 * 1. Submit. The commit is queued, provided that this replica leads.
 * 2. Build. Queued commits are timestamped, validated and encoded as commands, one at a time. Memory is
 * updated at once, so that later commits are validated against earlier ones that are still in flight.
 * 3. Propose. The batch is appended to the log. The log decides when the next batch is built, so
 * commits accumulate during a round of replication.
 * 4. Commit. The log commits the entries on a majority. This is the commit point.
 * 5. Apply. Committed entries are written to the engine in one atomic batch with the applied index, and
 * published as a new `ReadView`. Followers perform only this step, decoding the commands from their
 * bytes.
 *
 * A crash before step 3 loses the commit without a trace. Between steps 3 and 4, the next leader either
 * commits or discards the entry. After step 4, recovery replays the log from the applied index in the
 * engine.
 *
 * Invariants (tests cite them by number):
 * 1. A commit resolves only after its command is committed in the log and visible in the engine.
 * 2. The changes to memory (counters, recent writes) of a dropped proposal or a deposed leader are
 * undone before the next command is built.
 * 3. A rejected commit (conflict, DISK_FULL, NOT_LEADER) has no effect and never will. A commit that
 * ends with UNKNOWN_OUTCOME may have one.
 * 4. After a fatal error, every call rejects with STORE_FAILED. Commits that are already in the log end
 * with UNKNOWN_OUTCOME, because recovery may apply them.
 * 5. Each entry is applied once, in log order, and the log is truncated only up to the applied index.
 */
export class CommitPipeline implements Proposer {
  hasRemoteWriters = false;
  observer: CommandObserver | undefined;
  /** The state that a leader has logged for its successor, while that is the last command; see `Handover`. */
  received: Uint8Array | undefined;
  readonly #context: StoreContext;
  readonly #env: Env;
  readonly #log: Log;
  readonly #proposals = new Proposals();
  readonly #parts = new PartCollector();

  #commandLog: CommandLog | undefined;
  #waiting: Waiting[] = [];
  #idlers: (() => void)[] = [];
  /** How the next batch has been requested from the log, if it has. */
  #scheduled: Pace | undefined;
  #isReserving = false;
  #isWriting = false;
  #applyStalled: unknown;
  #failure: unknown;
  #closing = false;
  #hasGivenUp = false;
  /** This replica's commits that are being applied. */
  #ownInFlight: readonly Proposed[] = [];
  readonly #visibilityWaits = new VisibilityWaits();
  #isLeading = false;
  #isPaused = false;
  #leader: number | undefined;
  #applied: AppliedPosition;
  /** The catalogs produced by commands that are built but not yet applied, in log order. */
  #catalogs: { readonly index: number; readonly catalog: CatalogView }[] = [];
  readonly #partBytesMax: number;
  membership: Uint8Array | undefined;
  bytesLogged = 0;
  commits = 0;
  /** Applied indexes of about one and two seconds ago. See `#forgetOldWrites`. */
  #marks = { newer: 0, older: 0, atMs: 0 };
  /** Notified after each applied batch, with the position of its last change, if any. */
  readonly #listeners: ((lastChange: LastChange | undefined) => void)[] = [];

  constructor(
    context: StoreContext,
    at: { applied: AppliedPosition; membership?: Uint8Array | undefined },
    partBytesMax: number = partBytesDefault,
  ) {
    this.#context = context;

    this.#env = context.env;
    this.#log = context.env.log;
    this.#applied = at.applied;
    this.membership = at.membership;
    this.#partBytesMax = partBytesMax;
  }

  onApplied(listener: (lastChange: LastChange | undefined) => void): void {
    this.#listeners.push(listener);
  }

  attach(log: CommandLog): void {
    this.#commandLog = log;
  }

  /** The catalog after the last command that was built, whether or not it is applied. */
  get catalog(): CatalogView {
    const { index, catalog } = this.#context.views.current;
    while (this.#catalogs.length > 0 && this.#catalogs[0]!.index <= index) this.#catalogs.shift();
    return this.#catalogs.at(-1)?.catalog ?? catalog;
  }

  get applied(): AppliedPosition {
    return this.#applied;
  }

  get failure(): unknown {
    return this.#failure;
  }

  get isLeading(): boolean {
    return this.#isLeading;
  }

  get isServing(): boolean {
    return !this.#isPaused && this.#refusal() === undefined;
  }

  get isWaitingForEngine(): boolean {
    return this.#isWriting && this.#applyStalled === undefined;
  }

  /** Allows the log to be truncated up to `index`, which must be durable in the engine. */
  async release(index: number): Promise<void> {
    assert(index <= this.#applied.index, 'invariant 5: only applied entries are released');
    await this.#commandLog?.release(index);
  }

  submit(proposal: Proposal): Promise<CommitPosition> {
    return this.#isPaused ? Promise.reject(notLeading(undefined)) : this.submitPaused(proposal);
  }

  /** Like `submit`, but also during a pause. */
  submitPaused(proposal: Proposal): Promise<CommitPosition> {
    return new Promise((resolve, reject) => {
      const { kind, sizeHint } = proposal;
      const refusal =
        this.#refusal() ?? (kind && this.#context.diskAdmission?.admit(sizeHint, kind));
      if (refusal !== undefined) {
        reject(refusal);
        return;
      }
      this.#waiting.push({ proposal, resolve, reject });
      this.#schedule(proposal.pace ?? 'batched');
    });
  }

  hurry(): void {
    if (this.#waiting.length > 0) this.#schedule('batched');
  }

  mustBeAlive(): void {
    if (this.#failure !== undefined) throw this.#failedError();
  }

  /** Rejects new work once the store is closing. Work in flight may still finish. */
  mustAcceptWork(): void {
    this.mustBeAlive();
    if (this.#closing) throw closingError();
  }

  lead(): void {
    this.#isLeading = true;
    this.#isPaused = false;
  }

  /** Rejects new work like a follower, until `lead` or `follow`. Work in flight still commits. */
  pause(): void {
    this.#isPaused = true;
  }

  /** @throws NOT_LEADER, STORE_FAILED, SHUTTING_DOWN */
  mustLead(): void {
    this.mustAcceptWork();
    if (!this.#isLeading) throw notLeading(this.#leader);
    if (this.#isPaused) throw notLeading(undefined);
  }

  /**
   * Resets the pipeline after a Raft snapshot was installed. Commits of this replica that are still waiting,
   * up to the snapshot's index, resolve successfully. `follow` has already rejected those not known to be
   * committed, so the snapshot contains the rest.
   */
  restart(applied: AppliedPosition, membership: Uint8Array | undefined): void {
    this.#applied = applied;
    this.membership = membership;
    this.#catalogs = [];
    this.#parts.clear();

    for (const { index, timestamp, resolve } of this.#proposals.cutUpTo(applied.index))
      resolve({ index, timestamp });
    this.#wakeIdlers();
  }

  follow(leader: number | undefined, committedIndex: number): void {
    this.#isLeading = this.#isPaused = false;
    this.#context.recent.keepUntil(0);
    this.#leader = leader;
    this.#visibilityWaits.end(notLeading(leader));
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const each of waiting) each.reject(notLeading(leader));
    const lost = this.#proposals.cutAfter(committedIndex);
    this.#undo(lost);
    for (const each of lost) each.reject(unknownOutcome());
    this.#wakeIdlers();
  }

  /** Stops the shard after an error that may have left memory and disk inconsistent. */
  fail(cause: unknown): void {
    // Ignore a second failure, and failures after the store has stopped applying entries.
    if (this.#failure !== undefined || this.#hasGivenUp) return;
    this.#failure = cause;
    this.#log.write('error', 'the store stopped after a fatal error', { error: String(cause) });
    this.#visibilityWaits.end(this.#failedError());
    for (const each of this.#waiting.splice(0)) each.reject(this.#failedError());
    // Proposed commits have an unknown outcome: another leader may commit them, or recovery may apply them.
    for (const each of this.#proposals.cutAfter(0)) each.reject(stoppedBefore());
    this.#wakeIdlers();
    this.#commandLog?.failed(cause);
  }

  /** Resolves when every submitted commit has been applied or rejected. */
  async idle(): Promise<void> {
    this.hurry();
    while (this.#waiting.length > 0 || this.#ownInFlight.length > 0 || !this.#proposals.isEmpty) {
      if (this.#failure !== undefined) return;
      await new Promise<void>((resolve) => this.#idlers.push(resolve));
    }
  }

  /** Resolves when all commits have ended. From now on, nothing waits for disk space. */
  async close(): Promise<void> {
    this.#closing = true;
    await this.idle();
  }

  apply(entries: readonly LogEntry[]): Awaitable<void> {
    return perform(this.#applyInSteps(entries));
  }

  *#applyInSteps(entries: readonly LogEntry[]): Task<void> {
    let remaining = entries;
    do {
      this.mustBeAlive();
      if (this.#hasGivenUp) throw closingError();
      const step = new ApplyStep(this.#context, this.#applied);
      try {
        remaining = remaining.slice(yield* this.#apply(step, remaining));
      } catch (error) {
        this.fail(error);
        const reason = this.#hasGivenUp ? closedBefore() : stoppedBefore();
        for (const each of step.own) each.reject(reason);
        throw this.#hasGivenUp ? error : this.#failedError();
      } finally {
        this.#endStep();
      }
    } while (remaining.length > 0);
  }

  #endStep(): void {
    this.#ownInFlight = [];
    this.#isWriting = false;
    this.#wakeIdlers();
  }

  /**
   * Resolves when all commits with a timestamp up to `readTimestamp` are visible. Returns undefined if
   * they already are. The clock must have observed `readTimestamp`, so that no later commit gets a lower
   * timestamp.
   * @throws NOT_LEADER if leadership is lost while waiting; STORE_FAILED.
   */
  visibleUpTo(readTimestamp: Timestamp): Promise<void> | undefined {
    const oldest = this.#oldestPending();
    return oldest === undefined || oldest > readTimestamp
      ? undefined
      : this.#visibilityWaits.add(readTimestamp);
  }

  #oldestPending(): Timestamp | undefined {
    return (this.#ownInFlight[0] ?? this.#proposals.first)?.timestamp;
  }

  /** Called whenever commits may have ended. */
  #wakeIdlers(): void {
    while (this.#idlers.length > 0) this.#idlers.shift()!();
    this.#visibilityWaits.settle(this.#oldestPending());
  }

  #refusal(): unknown {
    if (this.#failure !== undefined) return this.#failedError();
    if (this.#closing) return closingError();
    if (!this.#isLeading) return notLeading(this.#leader);
    return this.#applyStalled;
  }

  #failedError(): Error {
    return themisError('STORE_FAILED', {
      message: `the store stopped after a fatal error: ${String(this.#failure)}`,
      cause: this.#failure,
    });
  }

  #schedule(pace: Pace): void {
    if (this.#scheduled !== undefined && paces.indexOf(pace) <= paces.indexOf(this.#scheduled))
      return;
    this.#scheduled = pace;
    this.#commandLog!.schedule(this.#proposeQueued, pace);
  }

  readonly #proposeQueued = (): void => {
    this.#scheduled = undefined;
    if (this.#waiting.length === 0 || this.#isReserving) return;
    void perform(this.#reserveAndPropose(this.#commandLog!));
  };

  *#reserveAndPropose(log: CommandLog): Task<void> {
    this.#isReserving = true;
    try {
      yield* awaited(log.reserve(this.#bytesWaiting()));
    } catch (error) {
      if (!hasCode(error, 'DISK_FULL')) this.fail(error);
      for (const each of this.#waiting.splice(0)) each.reject(error);
    }
    this.#isReserving = false;
    this.#proposeBatch(log);
    this.hurry();
    this.#wakeIdlers();
  }

  #proposeBatch(log: CommandLog): void {
    const firstIndex = log.nextIndex;
    const { batch, entries } = this.#buildBatch(firstIndex);
    if (batch.length === 0) return;
    const outcome = log.propose(entries, batch.some(isUrgent));
    if (outcome.type === 'dropped') {
      this.#undo(batch);
      for (const each of batch) each.reject(outcome.error);
      return;
    }
    const { term } = outcome;
    assert(log.nextIndex === firstIndex + entries.length, 'the log appends exactly what it took');
    for (const each of batch) each.term = term;
    this.#proposals.add(batch);
  }

  #bytesWaiting(): number {
    let bytes = 0;
    for (let i = 0; i < this.#waiting.length && i < batchCommandsMax && bytes < batchBytesMax; i++)
      bytes += this.#bytesInLog(this.#waiting[i]!.proposal.sizeHint);
    return bytes;
  }

  #bytesInLog(commandBytes: number): number {
    return commandBytes + entriesNeeded(commandBytes, this.#partBytesMax) * entryOverheadBytes;
  }

  #buildBatch(firstIndex: number): { batch: Proposed[]; entries: Uint8Array[] } {
    const batch: Proposed[] = [];
    const entries: Uint8Array[] = [];
    let bytes = 0;
    let taken = 0;
    for (; taken < this.#waiting.length && taken < batchCommandsMax; taken++) {
      const waiting = this.#waiting[taken]!;
      if (batch.length > 0 && bytes + waiting.proposal.sizeHint > batchBytesMax) break;
      try {
        const built = this.#build(waiting, firstIndex + entries.length);
        const { payload } = built.built.command;
        for (const entry of entriesOf(payload, this.#partBytesMax)) entries.push(entry);
        bytes += payload.length;
        batch.push(built);
      } catch (error) {
        waiting.reject(error);
      }
    }
    this.#waiting.splice(0, taken);
    this.bytesLogged += bytes;
    return { batch, entries };
  }

  #build({ proposal, resolve, reject }: Waiting, firstIndex: number): Proposed {
    const { clock, recent } = this.#context;
    const timestamp = clock.next();
    const built = proposal.build(timestamp);
    const { payload } = built.command;
    const index = firstIndex + entriesNeeded(payload.length, this.#partBytesMax) - 1;
    this.#context.staging.noteBuilt(built.command.operations);
    recent.record(index, built.written, built.ranges ?? []);
    if (built.catalog !== undefined) this.#catalogs.push({ index, catalog: built.catalog });
    return { proposal, resolve, reject, built, firstIndex, index, timestamp, term: 0 };
  }

  #undo(batch: readonly Proposed[]): void {
    const first = batch[0];
    if (first === undefined) return;
    for (const { built } of [...batch].reverse()) built.undo?.();
    this.#context.staging.noteUndone();
    this.#context.recent.undo(first.firstIndex);
    this.#catalogs = this.#catalogs.filter(({ index }) => index < first.firstIndex);
  }

  #recordStates({ own, decoded }: ApplyStep): void {
    const { recentStates, keys } = this.#context;
    if (!recentStates.isRecording) return;
    const commands = [...own.map((each) => appliedCommand(keys, each.built, each)), ...decoded];
    recentStates.note(commands.sort((a, b) => a.index - b.index));
  }

  /**
   * Discards the recent writes that validation no longer needs. With several shards or remote writers, they are kept for at
   * least a second. The leader also validates transactions that read from a follower, and it cannot tell
   * which of those are still open.
   */
  #forgetOldWrites(index: number): void {
    const { views, recent, env, engine, keys } = this.#context;
    const onMirrors = engine.mirrors?.oldestIndex(keys.shard) ?? Infinity;
    const oldest = Math.min(views.oldestIndex(), recent.keptIndex(env.clock), onMirrors);
    const isSole =
      !this.hasRemoteWriters && isWholeRing(ownedIn(this.#context, views.current.catalog));
    if (!this.#isLeading || isSole) return recent.forget(oldest);
    const atMs = env.clock.monotonicMs();
    if (atMs - this.#marks.atMs >= 1000)
      this.#marks = { newer: index, older: this.#marks.newer, atMs };
    recent.forget(Math.min(oldest, this.#marks.older));
  }

  /** Applies entries up to the first change of ownership, and returns their number. */
  *#apply(step: ApplyStep, entries: readonly LogEntry[]): Task<number> {
    const { views, engine, keys, searchIndexes, splits } = this.#context;
    let count = 0;
    while (count < entries.length && step.ownership === undefined)
      step.add(entries[count++]!, this.#proposals, this.#parts);
    step.finish();
    this.#ownInFlight = step.own;
    const splitting = step.ownership && splits.beforeOwnership(step.ownership);
    const preparing = prepareFiles(engine, step.operations);
    if (preparing !== undefined || splitting !== undefined)
      yield Promise.all([preparing, splitting]);
    const throttling = searchIndexes.throttle();
    if (throttling !== undefined) yield throttling;

    if (preparing !== undefined) noteLinks(this.#context, step.operations);
    const indexed = searchIndexes.journal(step.operations, step.applied.index, step.catalog);
    const origin = step.mirrored && originOf(keys.shard, step.mirrored, step.operations.length);
    views.freeze();
    this.#isWriting = true;
    try {
      yield* awaited(engine.write(indexed.operations, origin));
    } catch (error) {
      yield* awaited(this.#retryWrite(indexed.operations, origin, error));
    }
    this.#publish(step, indexed);
    return count;
  }

  #publish(step: ApplyStep, indexed: ReturnType<SearchIndexes['journal']>): void {
    const { views, engine, searchIndexes, collectionVersions, catalogs, splits } = this.#context;
    const { ownership } = step;
    const { index, timestamp } = step.applied;
    const owned = ownedIn(this.#context, views.current.catalog);
    splits.note(step.operations);
    searchIndexes.note(indexed, index, step.catalog);
    collectionVersions.note(step.operations, index);
    for (const each of step.catalogs) catalogs.note(each.index, each.catalog);
    views.publish(new ReadView(engine, { index, timestamp, catalog: step.catalog }));
    if (ownership !== undefined) splits.afterOwnership(ownership, owned);
    // The records that a split has copied did not pass through the log.
    if (ownership?.split !== undefined && owned.length === 0)
      this.#context.keyFilters.restartPeriods(timestamp);
    searchIndexes.follow();
    this.#recordStates(step);
    this.#applied = step.applied;
    if (step.commands > 0) this.received = step.handover;
    if (step.membership !== undefined) this.membership = step.membership;
    this.commits += step.commands;
    this.bytesLogged += step.bytes;
    step.publish();
    assert(views.current.index === index, 'invariant 1: a commit is visible before it resolves');
    for (const each of step.own) each.resolve({ index: each.index, timestamp: each.timestamp });
    this.#forgetOldWrites(index);
    if (ownership !== undefined || step.own.length < step.commands) this.observer?.clear();
    else this.observer?.applied(step.own);
    for (const listener of this.#listeners) listener(step.lastChange);
  }

  /**
   * Handles a failed engine write. Committed entries must be applied, so a full disk is retried until the
   * store closes, and new commits are rejected in the meantime. Any other error is fatal. In both cases,
   * reopening the store replays the log.
   */
  async #retryWrite(
    operations: KvBatch,
    origin: BatchOrigin | undefined,
    firstError: unknown,
  ): Promise<void> {
    for (let error = firstError; ;) {
      if (!hasCode(error, 'DISK_FULL')) throw error;
      if (this.#closing) {
        this.#giveUp();
        throw closingError();
      }
      this.#applyStalled = error;
      this.#log.write('warn', 'the storage engine is out of disk space; retrying', {});
      await this.#env.timers.sleep(applyRetryMs);
      if (this.#failure !== undefined) throw error;
      try {
        await this.#context.engine.write(operations, origin);
        this.#applyStalled = undefined;
        return;
      } catch (next) {
        error = next;
      }
    }
  }

  /** Stops applying entries, because the store is closing with a full disk. */
  #giveUp(): void {
    this.#hasGivenUp = true;
    this.#log.write(
      'warn',
      'closing with a full disk; the remaining log entries will be applied at the next start',
      {},
    );
    this.#visibilityWaits.end(closingError());
    for (const each of this.#waiting.splice(0)) each.reject(closingError());
    for (const each of this.#proposals.cutAfter(0)) each.reject(closedBefore());
    this.#wakeIdlers();
  }
}

function isUrgent({ built }: Proposed): boolean {
  return built.catalog !== undefined || built.command.isUrgent;
}

function closedBefore(): Error {
  return unknownOutcome('the store closed with a full disk');
}

function stoppedBefore(): Error {
  return unknownOutcome('the store stopped after a fatal error');
}
