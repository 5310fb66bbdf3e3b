import { andThen, hasCode, merge, orElse, rejecting, type Awaitable } from '@themisdb/base';
import type { ReadOptions } from '@themisdb/replication';
import {
  advisoryGraceMs,
  emptyWriteSet,
  keyText,
  pinLost,
  type DecideRequest,
  type Freshness,
  type LeadershipProof,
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
  type SequenceRequest,
  type SequenceResponse,
} from '@themisdb/storage';
import type { Leadership } from '../leadership/leadership.ts';

const notYet: LockResult = {
  status: 'waiting',
  grant: 0,
  blockers: [],
  waitedMs: 250,
  skipped: [],
};

/** A reader waits this long for its own replica to reach the leader's state, and then reads at the leader. */
const copyWaitMs = 500;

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
  /** The latest leadership check that has passed, by its place among `leadershipChecks`. */
  #passed = { check: 0, term: 0 };
  readonly #leadership: Leadership;
  readonly #options: ReadOptions;

  constructor(participant: Participant, leadership: Leadership, options: ReadOptions) {
    this.#participant = participant;
    this.#leadership = leadership;
    this.#options = options;
    leadership.onChange(() => {
      if (leadership.isLeading && !leadership.replica.isAlone) participant.expectFollowerReads();
    });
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
    const { keys, schema, freshness, validatesAt, proof } = request;
    const isConfirmed = this.#leadership.isProvenBy(proof);
    if (freshness !== undefined) {
      const waiting = isConfirmed ? this.#begin() : this.#awaitFresh(freshness);
      return andThen<unknown, ReadResult>(waiting, () => this.#participant.read(request));
    }
    const reading = andThen(this.#begin(), (term) =>
      this.#participant.read(request, () => this.#confirmPin(term)),
    );
    if (validatesAt === undefined)
      return isConfirmed ? andThen(reading, (read) => merge(read, { isConfirmed })) : reading;
    return andThen(reading, ({ state, values }) => {
      const after = state.timestamp > validatesAt ? state.timestamp : validatesAt;
      const reads = { keys: keys.map(keyText), ranges: [] };
      // After a failure, the caller validates as usual, and gets the error then.
      const writeSet = merge(emptyWriteSet, { since: state.index, reads, schema, after });
      return this.validate(writeSet, proof).then(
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

  catchUp(): Awaitable<boolean> {
    this.leadershipChecks++;
    return this.#leadership.catchUp();
  }

  pinOwn(schema: SchemaVersions, isCaughtUp: boolean): ShardSnapshot | undefined {
    const { isUpToDate, isLeading, servingTerm: term } = this.#leadership;
    const needsConfirmation = isLeading && !isCaughtUp;
    if (!isUpToDate || (needsConfirmation && term === undefined)) return undefined;
    if (isLeading) this.requests++;
    if (!needsConfirmation) return this.#participant.pinCurrent(schema, undefined);
    // Any check of the same term that begins after the pin confirms it, such as that of a sequence or of another client.
    const earlierChecks = this.leadershipChecks;
    return this.#participant.pinCurrent(schema, () =>
      this.#passed.term === term && this.#passed.check > earlierChecks
        ? undefined
        : this.#confirmPin(term!),
    );
  }

  validate(reads: ShardWriteSet, proof?: LeadershipProof): Promise<void> {
    this.calls++;
    return this.#confirmed(() => this.#participant.validate(reads), proof);
  }

  latest(proof?: LeadershipProof): Promise<Timestamp> {
    this.calls++;
    return this.#confirmed(() => this.#participant.latest(), proof);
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
    const { replica, isUpToDate } = this.#leadership;
    if (!isUpToDate) return undefined;
    try {
      const { timestamp } = head;
      await replica.awaitReadable({ type: 'atLeast', timestamp }, { timeoutMs: copyWaitMs });
      return this.#leadership.isMember
        ? await this.#participant.openCopy(readTimestamp, head)
        : undefined;
    } catch (error) {
      if (!hasCode(error, 'NO_LEADER')) throw error;
      this.#leadership.noteLag();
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
      ? this.#confirmed(participant.lock.bind(participant, request), request.proof)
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

  useSequence(request: SequenceRequest, proof?: LeadershipProof): Promise<SequenceResponse> {
    this.calls++;
    const serve = (): Promise<SequenceResponse> => this.#participant.useSequence(request);
    return request.type === 'give back' ? serve() : this.#confirmed(serve, proof);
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

  #confirmed<Result>(compute: () => Awaitable<Result>, proof?: LeadershipProof): Promise<Result> {
    const run = (term: number): Awaitable<Result> =>
      andThen(compute(), (result) =>
        this.#leadership.isProvenBy(proof) ? result : andThen(this.#confirm(term), () => result),
      );
    return Promise.resolve(rejecting(() => andThen(this.#begin(), run)));
  }

  #begin(): Awaitable<number> {
    if (!this.#leadership.isLeading) throw this.#leadership.notLeader();
    return this.#leadership.begin(this.#options);
  }

  #confirm(term: number): Awaitable<void> {
    const check = ++this.leadershipChecks;
    return andThen(this.#leadership.confirm(term, this.#options), () => {
      if (check > this.#passed.check) this.#passed = { check, term };
    });
  }
}
