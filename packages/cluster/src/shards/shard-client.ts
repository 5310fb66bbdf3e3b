import {
  andThen,
  hasCode,
  isThemisError,
  merge,
  orElse,
  type Awaitable,
  type Env,
  type Tracer,
} from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import {
  watchKeepAliveMs,
  type DecideRequest,
  type Freshness,
  type LeadershipProof,
  type LockRequest,
  type LockResult,
  type Outcome,
  type ReadRequest,
  type ReadResult,
  type SampleRequest,
  type SchemaVersions,
  type Shard,
  type ShardSample,
  type ShardSnapshot,
  type ShardWriteSet,
  type SnapshotHead,
  type Timestamp,
  type WaitReport,
  type IdCounter,
  type SequenceRequest,
  type SequenceResponse,
} from '@themisdb/storage';
import type { Leadership } from '../leadership/leadership.ts';
import { mayHaveTakenEffect, unknownOutcome } from '../requests/outcome.ts';
import type { NodeCalls } from './node-calls.ts';
import { RemoteState, type RemotePin, type SnapshotLender } from './remote-state.ts';
import type { ArgumentOf, Method, ResultOf, StateHandle } from './shard-rpc.ts';
import { decodeResult } from './staging-rpc.ts';

export interface ShardClientOptions {
  readonly clock: Env['clock'];
  readonly tracer?: Env['tracer'];
  readonly calls: NodeCalls;
  readonly lender: SnapshotLender;
  readonly leadership: Leadership;
  /** This node's replicas. The shard is among them whenever the node is one of its members. */
  readonly locals: ReadonlyMap<number, Shard>;
  /** The longest time that a call looks for a leader. */
  readonly leaderWaitMs: number;
}

interface Call<Name extends Method, Result> {
  readonly method: Name;
  readonly argument: ArgumentOf<Name>;
  readonly locally: (shard: Shard, argument: ArgumentOf<Name>) => Awaitable<Result>;
  readonly fromRemote: (result: ResultOf<Name>, node: number) => Result;
  /** The monotonic time until which a leader is looked for. */
  readonly endMs: number;
}

/** Lets a replica serve a read without any check. */
export const asItIs: Freshness = { maxLagMs: Infinity, after: 0n, prefersLocal: true };

const retryMs = 20;
const callMsMin = 100;
const replicaCallMs = 1000;
/** How long a replica in this region is avoided after a failure. */
const nearAvoidMs = 5000;
/** These methods are not sent again if their outcome is unknown. */
const notIdempotent: ReadonlySet<Method> = new Set(['commit', 'prepare', 'decide']);

/**
 * Sends each call to the leader of a shard, wherever that is. A call that certainly had no effect is retried,
 * also at a new leader. After `leaderWaitMs` it fails with a NO_LEADER that names the shard.
 */
export class ShardClient implements Shard {
  readonly #options: ShardClientOptions;
  #outage: Error | undefined;
  /** The node that last responded to `pinReplica`. */
  #survivor: number | undefined;
  #nearRetryMs = -Infinity;

  constructor(options: ShardClientOptions) {
    this.#options = options;
  }

  get id(): number {
    return this.#options.leadership.shard;
  }

  get isLocal(): boolean {
    return this.#options.leadership.isLeading;
  }

  get isAlone(): boolean {
    return this.isLocal && this.#options.leadership.replica.isAlone;
  }

  get isRemote(): boolean {
    return !this.#options.leadership.isMember;
  }

  get remoteLeader(): number | undefined {
    const { knownLeader, nodeId } = this.#options.leadership;
    return knownLeader === nodeId ? undefined : knownLeader;
  }

  get outage(): Error | undefined {
    return this.#options.leadership.leader === undefined ? this.#outage : undefined;
  }

  read(request: ReadRequest): Awaitable<ReadResult> {
    const { leadership } = this.#options;
    const fromRemote = (
      { handle, values, prefetched: chunk, isValidated, isConfirmed }: ResultOf<'read'>,
      node: number,
    ): ReadResult => ({
      isValidated,
      isConfirmed,
      state: this.#remote(node, handle, {
        prefetched: chunk && { ...request.prefetch!, chunk },
      }),
      values: values as ReadResult['values'],
    });
    const atLeader = (): Awaitable<ReadResult> => {
      // A check that fails after the read would leave its state pinned.
      const proof = leadership.proof();
      const argument = proof?.isCheckedBySender === false ? merge(request, { proof }) : request;
      return this.#attempt('read', argument, (shard) => shard.read(request), fromRemote);
    };
    const { freshness } = request;
    if (freshness?.prefersLocal !== true) return atLeader();
    if (!leadership.isMember) {
      const { nearReplica: node } = leadership;
      const { calls, clock } = this.#options;
      if (node === undefined || freshness.maxLagMs === 0 || clock.monotonicMs() < this.#nearRetryMs)
        return atLeader();
      return calls.call({ node, shard: this.id }, 'read', request, replicaCallMs).then(
        (result) => fromRemote(result, node),
        (error: unknown) => {
          if (!isThemisError(error)) throw error;
          if (error.code !== 'WRITE_CONFLICT')
            this.#nearRetryMs = clock.monotonicMs() + nearAvoidMs;
          return atLeader();
        },
      );
    }
    if (freshness.maxLagMs > 0) return this.#readOwn(request, atLeader);
    if (leadership.isLeading) return atLeader();
    return andThen(this.catchUp(), (isCaughtUp) =>
      isCaughtUp ? this.#readOwn(merge(request, { freshness: asItIs }), atLeader) : atLeader(),
    );
  }

  #readOwn(request: ReadRequest, atLeader: () => Awaitable<ReadResult>): Awaitable<ReadResult> {
    return orElse(
      () => this.#local.read(request),
      (error) => {
        if (hasCode(error, 'NOT_LEADER')) return atLeader();
        throw hasCode(error, 'NO_LEADER') && error.details['shard'] === undefined
          ? this.#noLeader(error)
          : error;
      },
    );
  }

  async pinReplica(freshness: Freshness): Promise<ShardSnapshot | undefined> {
    const { leadership, calls } = this.#options;
    const { nodeId, isMember, memberHints } = leadership;
    const request = {
      keys: [],
      ringRanges: [],
      schema: new Map<number, number>(),
      freshness,
      isPartOfSnapshot: true,
    };
    const others = memberHints.filter((node) => node !== nodeId);
    others.sort((a, b) => Number(b === this.#survivor) - Number(a === this.#survivor));
    for (const node of isMember ? [nodeId] : others)
      try {
        if (node === nodeId) return (await this.#local.read(request)).state;
        const { handle } = await calls.call(
          { node, shard: this.id },
          'read',
          request,
          replicaCallMs,
        );
        this.#survivor = node;
        return this.#remote(node, handle, {});
      } catch (error) {
        if (!isThemisError(error)) throw error;
      }
    return undefined;
  }

  tryPin(schema: SchemaVersions): ShardSnapshot | undefined {
    return this.isLocal ? this.#local.tryPin?.(schema) : undefined;
  }

  catchUp(): Awaitable<boolean> {
    return this.isRemote ? false : this.#local.catchUp!();
  }

  pinOwn(schema: SchemaVersions, isCaughtUp: boolean): ShardSnapshot | undefined {
    return this.isRemote ? undefined : this.#local.pinOwn!(schema, isCaughtUp);
  }

  /** The leader's state serves fragments and searches, and a copy in this node's replica all other reads. */
  async open(readTimestamp: Timestamp, absent: readonly number[]): Promise<ShardSnapshot> {
    const withCopy = async (handle: StateHandle, node: number): Promise<ShardSnapshot> => {
      const copy =
        this.#options.locals.get(this.id)?.pinCopy?.(handle) ??
        (absent.length > 0 ? undefined : await this.openCopy(readTimestamp, handle));
      return this.#remote(node, handle, { copy });
    };
    return await this.#call<'open', Awaitable<ShardSnapshot>>(
      'open',
      { readTimestamp, absent },
      (shard) => shard.open(readTimestamp, absent),
      withCopy,
    );
  }

  recordStates(): void {
    if (!this.isRemote) this.#local.recordStates?.();
  }

  async openCopy(readTimestamp: Timestamp, head: SnapshotHead): Promise<ShardSnapshot | undefined> {
    return this.isRemote ? undefined : await this.#local.openCopy?.(readTimestamp, head);
  }

  async validate(reads: ShardWriteSet): Promise<void> {
    await this.#withProof((proof) =>
      this.#attempt('validate', { reads, proof }, (shard) => shard.validate(reads), same),
    );
  }

  async latest(): Promise<Timestamp> {
    // The second round asks for the state at a timestamp from now on.
    if (!this.isLocal) this.recordStates();
    return await this.#withProof((proof) =>
      this.#attempt('latest', proof, (shard) => shard.latest(), same),
    );
  }

  changed(after: Timestamp): Promise<Timestamp> {
    return this.#call('changed', after, (shard) => shard.changed(after), same);
  }

  commit(writeSet: ShardWriteSet): Promise<Timestamp> {
    return this.#call('commit', writeSet, (shard) => shard.commit(writeSet), same);
  }

  expect(): Awaitable<string> {
    return this.#attempt('expect', undefined, (shard) => shard.expect(), same);
  }

  prepare(id: string, primaryShard: number, writeSet: ShardWriteSet): Promise<Timestamp> {
    const argument = { id, primaryShard, writeSet };
    return this.#call(
      'prepare',
      argument,
      (shard) => shard.prepare(id, primaryShard, writeSet),
      same,
    );
  }

  decide(id: string, decision: DecideRequest): Promise<Timestamp> {
    return this.#call('decide', { id, ...decision }, (shard) => shard.decide(id, decision), same);
  }

  commitPrepared(id: string, version: Timestamp): Promise<boolean> {
    return this.#call(
      'commitPrepared',
      { id, version },
      (shard) => shard.commitPrepared(id, version),
      same,
    );
  }

  abort(id: string): Promise<void> {
    return this.#call('abort', id, (shard) => shard.abort(id), same);
  }

  outcome(id: string): Promise<Outcome> {
    return this.#call('outcome', id, (shard) => shard.outcome(id), same);
  }

  lock(request: LockRequest): Awaitable<LockResult> {
    if (!request.isConfirmed || this.isLocal) return this.#attempt('lock', request, lockAt, same);
    return this.#withProof((proof) =>
      this.#attempt('lock', merge(request, { proof }), lockAt, same),
    );
  }

  unlock(holder: string): Promise<void> {
    return this.#call('unlock', holder, (shard) => shard.unlock(holder), same);
  }

  keepWrites(since: number): Promise<void> {
    return this.#call('keepWrites', since, (shard) => shard.keepWrites(since), same);
  }

  reportWait(report: WaitReport): Promise<boolean> {
    return this.#call('reportWait', report, (shard) => shard.reportWait(report), same);
  }

  takeIds(of: IdCounter, count: number): Promise<number> {
    return this.#call('takeIds', { of, count }, (shard) => shard.takeIds(of, count), same);
  }

  async useSequence(request: SequenceRequest): Promise<SequenceResponse> {
    const call = (proof?: LeadershipProof): Awaitable<SequenceResponse> =>
      this.#attempt('useSequence', { request, proof }, (shard) => shard.useSequence(request), same);
    return await (request.type === 'give back' ? call() : this.#withProof(call));
  }

  sample(request: SampleRequest): Promise<ShardSample> {
    return this.#call('sample', request, (shard) => shard.sample(request), same);
  }

  forget(ids: readonly string[]): Promise<void> {
    return this.#call('forget', ids, (shard) => shard.forget(ids), same);
  }

  readonly watch: Shard['watch'] = async (argument) => {
    const { clock, leaderWaitMs } = this.#options;
    // A poll lasts until the next one, and an attempt gets half of the time.
    const endMs = clock.monotonicMs() + leaderWaitMs + (argument.isPoll ? 4 * watchKeepAliveMs : 0);
    return await this.#send({
      method: 'watch',
      argument,
      locally: (shard) => shard.watch(argument),
      fromRemote: same,
      endMs,
    });
  };

  readonly stage: Shard['stage'] = (call, argument) =>
    this.#call(
      'stage',
      { call, argument },
      (shard) => shard.stage(call, argument),
      (result) => decodeResult(call, result),
    );

  /** Makes an idempotent call that the leader must confirm, in one round trip if this node has a follower. */
  #withProof<Result>(call: (proof?: LeadershipProof) => Awaitable<Result>): Awaitable<Result> {
    const { leadership } = this.#options;
    const proof = leadership.proof();
    if (proof?.isCheckedBySender !== true) return call(proof);
    return Promise.all([call(proof), leadership.catchUp()]).then(([result, isConfirmed]) =>
      isConfirmed && leadership.replica.term === proof.term ? result : call(),
    );
  }

  #call<Name extends Method, Result>(
    method: Name,
    argument: ArgumentOf<Name>,
    locally: (shard: Shard) => Awaitable<Result>,
    fromRemote: (result: ResultOf<Name>, node: number) => Result,
  ): Promise<Result> {
    return Promise.resolve(this.#attempt(method, argument, locally, fromRemote));
  }

  /** A call to a leader on this node is a plain function call. Errors are always rejections. */
  #attempt<Name extends Method, Result>(
    method: Name,
    argument: ArgumentOf<Name>,
    locally: (shard: Shard, argument: ArgumentOf<Name>) => Awaitable<Result>,
    fromRemote: (result: ResultOf<Name>, node: number) => Result,
  ): Awaitable<Result> {
    const endMs = this.#options.clock.monotonicMs() + this.#options.leaderWaitMs;
    return this.#send({ method, argument, locally, fromRemote, endMs });
  }

  #send<Name extends Method, Result>(call: Call<Name, Result>): Awaitable<Result> {
    const { knownLeader: node, nodeId } = this.#options.leadership;
    if (node === undefined) return this.#retry(undefined, call);
    this.#outage = undefined;
    return node === nodeId
      ? orElse(this.#callLocal<Name, Result>, this.#retry<Name, Result>, call)
      : this.#callRemote(call, node);
  }

  readonly #callLocal = <Name extends Method, Result>(
    call: Call<Name, Result>,
  ): Awaitable<Result> => {
    const { tracer } = this.#options;
    return tracer === undefined
      ? call.locally(this.#local, call.argument)
      : this.#traced(tracer, call);
  };

  readonly #retry = <Name extends Method, Result>(
    error: unknown,
    call: Call<Name, Result>,
  ): Promise<Result> =>
    this.#awaitRetry(call.method, error, call.endMs).then(() => this.#send(call));

  #callRemote<Name extends Method, Result>(
    call: Call<Name, Result>,
    node: number,
  ): Promise<Result> {
    const { clock, calls } = this.#options;
    const { method, argument, fromRemote, endMs } = call;
    // A leader that is removed during the call may never respond, so reserve half of the time for a retry.
    const leftMs = endMs - clock.monotonicMs();
    const callMs = Math.max(notIdempotent.has(method) ? leftMs : leftMs / 2, callMsMin);
    return calls.call({ node, shard: this.id }, method, argument, callMs).then(
      (result) => fromRemote(result, node),
      (error: unknown) => this.#retry(error, call),
    );
  }

  /** Waits until a leader is known. After an error, throws unless another attempt is safe and may help. */
  async #awaitRetry(method: Method, error: unknown, endMs: number): Promise<void> {
    const { clock, leadership } = this.#options;
    if (error !== undefined) {
      // This NO_LEADER error is about a different shard: the primary shard of an in-doubt transaction that
      // blocks the call. Retrying here would not help.
      if (hasCode(error, 'NO_LEADER') && error.details['shard'] !== undefined) throw error;
      if (hasCode(error, 'UNKNOWN_OUTCOME') && error.details['expired'] === true) throw error;
      const hadNoEffect = hasCode(error, 'NOT_LEADER', 'NO_LEADER');
      if (!hadNoEffect && notIdempotent.has(method) && mayHaveTakenEffect(error))
        throw unknownOutcome(error);
      if (!hadNoEffect && !hasCode(error, 'CONNECTION_FAILED', 'REQUEST_TIMEOUT')) throw error;
      if (clock.monotonicMs() >= endMs) throw this.#noLeader(error as Error);
      const named = hasCode(error, 'NOT_LEADER') ? error.details['leader'] : undefined;
      leadership.setLeaderHint(typeof named === 'number' ? named : undefined);
      await leadership.awaitChange(retryMs);
    }
    if ((await leadership.awaitLeader(endMs - clock.monotonicMs())) === undefined)
      throw (this.#outage = this.#noLeader());
  }

  #traced<Name extends Method, Result>(
    tracer: Tracer,
    { method, argument, locally }: Call<Name, Result>,
  ): Promise<Result> {
    return tracer.span(`shard.${method}`, { 'themisdb.shard': this.id }, async () =>
      locally(this.#local, argument),
    );
  }

  get #local(): Shard {
    return this.#options.locals.get(this.id)!;
  }

  #remote(
    node: number,
    handle: StateHandle,
    local: Pick<RemotePin, 'prefetched' | 'copy'>,
  ): ShardSnapshot {
    this.#options.calls.retain(node, handle.state);
    return new RemoteState({
      calls: this.#options.calls,
      lender: this.#options.lender,
      node,
      shard: this.id,
      handle,
      ...local,
    });
  }

  #noLeader(cause?: Error): Error {
    const why = cause === undefined ? '' : ` (${cause.message})`;
    return themisError('NO_LEADER', {
      message: `no leader of shard ${this.id} could be reached within ${this.#options.leaderWaitMs} ms${why}; a majority of its replicas must be running and connected and have disk space, see themisdb topology`,
      details: { shard: this.id },
      ...(cause && { cause }),
    });
  }
}

function same<Result>(result: Result): Result {
  return result;
}

const lockAt = (shard: Shard, request: LockRequest): Awaitable<LockResult> => shard.lock(request);
