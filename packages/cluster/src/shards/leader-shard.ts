import { andThen, hasCode, merge, orElse, rejecting, type Awaitable } from '@themisdb/base';
import type { ReadOptions } from '@themisdb/replication';
import {
  advisoryGraceMs,
  emptyWriteSet,
  type DecideRequest,
  type Freshness,
  type LockRequest,
  type LockResult,
  type Outcome,
  type ReadRequest,
  type ReadResult,
  type SchemaVersions,
  type Shard,
  type ShardSnapshot,
  type ShardStore,
  type ShardWriteSet,
  type SnapshotHead,
  type Timestamp,
  type SampleRequest,
  type ShardSample,
  type WaitReport,
  type IdCounter,
  keyText,
  pinLost,
} from '@themisdb/storage';
import type { Leadership } from '../leadership/leadership.ts';

const notYet: LockResult = {
  status: 'waiting',
  grant: 0,
  blockers: [],
  waitedMs: 250,
  skipped: [],
};

/** A reader waits this long for its own replica to catch up, and then reads at the leader. */
const copyWaitMs = 1000;

type Participant = ShardStore['participant'];

/**
 * Wraps this node's replica of a shard with the leadership checks that the store cannot perform itself. A
 * deposed leader may not know that it has been deposed. Therefore every result that is not backed by a
 * committed log entry is confirmed with ReadIndex, in the term in which it was computed.
 */
export class LeaderShard implements Shard {
  /** The number of point reads and commits served. Snapshots of all shards are not counted. */
  requests = 0;
  /** The number of transaction steps of any kind that this replica has served. */
  calls = 0;
  /** The number of leadership checks. Concurrent checks share a ReadIndex round. */
  leadershipChecks = 0;
  readonly #participant: Participant;
  readonly #leadership: Leadership;
  readonly #options: ReadOptions;

  constructor(participant: Participant, leadership: Leadership, options: ReadOptions) {
    this.#participant = participant;
    this.#leadership = leadership;
    this.#options = options;
  }

  get id(): number {
    return this.#participant.id;
  }

  get readLimitRaises(): number {
    return this.#participant.readLimitRaises;
  }

  get isLocal(): boolean {
    return this.#leadership.isLeading;
  }

  read(request: ReadRequest): Awaitable<ReadResult> {
    this.requests++;
    this.calls++;
    if (request.freshness !== undefined)
      return andThen(this.#awaitFresh(request.freshness), () => this.#participant.read(request));
    const reading = andThen(this.#begin(), (term) =>
      this.#participant.read(request, () => this.#confirmPin(term)),
    );
    const { keys, schema, validatesAt } = request;
    if (validatesAt === undefined) return reading;
    return andThen(reading, ({ state, values }) => {
      const after = state.timestamp > validatesAt ? state.timestamp : validatesAt;
      const reads = { keys: keys.map(keyText), ranges: [] };
      // After a failure, the caller validates as usual, and gets the error then.
      return this.validate(merge(emptyWriteSet, { since: state.index, reads, schema, after })).then(
        () => ({ state, values, isValidated: true }),
        () => ({ state, values }),
      );
    });
  }

  announceCommit(nodeId: number): void {
    this.#leadership.replica.announceCommit(nodeId);
  }

  #confirmPin(term: number): Awaitable<void> {
    return orElse(
      () => this.#confirm(term),
      (error) => {
        if (!hasCode(error, 'NOT_LEADER')) throw error;
        // A handover is committed after every pin of its term.
        if (this.#participant.handover.loggedTerm !== term)
          throw pinLost(`the leader of shard ${this.id} changed`);
      },
    );
  }

  tryPin(schema: SchemaVersions): ShardSnapshot | undefined {
    const state = this.#leadership.replica.isAlone ? this.#participant.tryPin(schema) : undefined;
    if (state !== undefined) this.requests++;
    return state;
  }

  validate(reads: ShardWriteSet): Promise<void> {
    this.calls++;
    return this.#confirmed(() => this.#participant.validate(reads));
  }

  latest(): Promise<Timestamp> {
    this.calls++;
    return this.#confirmed(() => this.#participant.latest());
  }

  outcome(id: string): Promise<Outcome> {
    return this.#confirmed(() => this.#participant.outcome(id));
  }

  async open(readTimestamp: Timestamp, absent: readonly number[]): Promise<ShardSnapshot> {
    this.calls++;
    await this.#begin();
    return this.#participant.open(readTimestamp, absent);
  }

  pinCopy(head: SnapshotHead): ShardSnapshot | undefined {
    return this.#leadership.isMember ? this.#participant.pinCopy(head) : undefined;
  }

  recordStates(): void {
    this.#participant.recordStates();
  }

  async openCopy(readTimestamp: Timestamp, head: SnapshotHead): Promise<ShardSnapshot | undefined> {
    const { replica, hasCaughtUp } = this.#leadership;
    if (!hasCaughtUp) return undefined;
    try {
      if (replica.store.lastCommit < head.timestamp)
        await replica.awaitReadable({ type: 'strong' }, { timeoutMs: copyWaitMs });
      return this.#leadership.isMember
        ? await this.#participant.openCopy(readTimestamp, head)
        : undefined;
    } catch (error) {
      if (!hasCode(error, 'NO_LEADER')) throw error;
      return undefined;
    }
  }

  async changed(after: Timestamp): Promise<Timestamp> {
    await this.#begin();
    return this.#participant.changed(after);
  }

  commit(writeSet: ShardWriteSet): Promise<Timestamp> {
    this.requests++;
    this.calls++;
    return this.#participant.commit(writeSet);
  }

  expect(): Awaitable<string> {
    this.calls++;
    return this.#participant.expect();
  }

  prepare(id: string, primaryShard: number, writeSet: ShardWriteSet): Promise<Timestamp> {
    this.requests++;
    this.calls++;
    return this.#participant.prepare(id, primaryShard, writeSet);
  }

  decide(id: string, decision: DecideRequest): Promise<Timestamp> {
    this.requests++;
    this.calls++;
    return this.#participant.decide(id, decision);
  }

  /**
   * Commits a prepared write set. If this replica does not have the write set, it first confirms that it
   * still leads, because the write set may have been prepared on a newer leader.
   */
  async commitPrepared(id: string, version: Timestamp): Promise<boolean> {
    this.calls++;
    const term = await this.#begin();
    const wasPrepared = await this.#participant.commitPrepared(id, version);
    if (!wasPrepared) await this.#confirm(term);
    return wasPrepared;
  }

  abort(id: string): Promise<void> {
    return this.#participant.abort(id);
  }

  /** A deposed leader needs no check here, because the watcher's next poll goes to the new one. */
  readonly watch: Shard['watch'] = (request) => this.#participant.watch(request);

  readonly stage: Shard['stage'] = (call, argument) => this.#participant.stage(call, argument);

  /** A row lock needs no leadership check, because only the leader that granted it accepts the commit. */
  lock(request: LockRequest): Awaitable<LockResult> {
    this.calls++;
    // The advisory locks of the previous leader may still be in use.
    const isFirstLease =
      request.isConfirmed &&
      (request.grant ?? request.read) === undefined &&
      request.locks.length > 0;
    const participant = this.#participant;
    const mustWait =
      isFirstLease &&
      this.isLocal &&
      this.#leadership.sinceTakeoverMs < advisoryGraceMs &&
      !participant.handover.knowsAllLocks;
    if (mustWait) return this.#leadership.awaitChange(notYet.waitedMs).then(() => notYet);
    return request.isConfirmed && !this.#leadership.replica.isAlone
      ? this.#confirmed(participant.lock.bind(participant, request))
      : participant.lock(request);
  }

  unlock(holder: string): Promise<void> {
    return this.#participant.unlock(holder);
  }

  keepWrites(since: number): Promise<void> {
    return this.#participant.keepWrites(since);
  }

  reportWait(report: WaitReport): Promise<boolean> {
    return this.#participant.reportWait(report);
  }

  takeIds(of: IdCounter, count: number): Promise<number> {
    return this.#participant.takeIds(of, count);
  }

  sample(request: SampleRequest): Promise<ShardSample> {
    return this.#participant.sample(request);
  }

  forget(ids: readonly string[]): Promise<void> {
    return this.#participant.forget(ids);
  }

  /** Any member may serve a read, once it has applied the log far enough. */
  #awaitFresh({ maxLagMs, after }: Freshness): Awaitable<void> {
    const { replica, isMember } = this.#leadership;
    if (!isMember) throw this.#leadership.notLeader();
    if (replica.isAlone) return;
    // The client's commit token may be a timestamp from another shard. If this shard is idle, its last commit
    // may never reach that timestamp, so do a strong read instead of waiting.
    if (maxLagMs === 0 || replica.store.lastCommit < after) {
      this.leadershipChecks++;
      return replica.awaitReadable({ type: 'strong' }, this.#options);
    }
    if (maxLagMs !== Infinity)
      return replica.awaitReadable({ type: 'bounded', maxLagMs }, this.#options);
  }

  #confirmed<Result>(compute: () => Awaitable<Result>): Promise<Result> {
    const run = (term: number): Awaitable<Result> =>
      andThen(compute(), (result) => andThen(this.#confirm(term), () => result));
    return Promise.resolve(rejecting(() => andThen(this.#begin(), run)));
  }

  #begin(): Awaitable<number> {
    if (!this.#leadership.isLeading) throw this.#leadership.notLeader();
    return this.#leadership.begin(this.#options);
  }

  #confirm(term: number): Awaitable<void> {
    this.leadershipChecks++;
    return this.#leadership.confirm(term, this.#options);
  }
}
