import { hasCode, isThemisError, type Env } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { ReadMode } from '@themisdb/replication';
import { formatTimestamp } from '@themisdb/storage';
import type { Leadership } from '../leadership/leadership.ts';
import {
  inconclusiveCodes,
  mayHaveTakenEffect,
  listsCommits,
  revealsState,
  unknownOutcome,
  wasRefusedOnArrival,
} from './outcome.ts';
import type { OwnedIds } from './owned-ids.ts';
import { readOptionsOf, type ClusterAnswer, type ClusterRequest } from './request.ts';

export interface RequestRouterOptions {
  readonly clock: Env['clock'];
  readonly leadership: Leadership;
  readonly ids: OwnedIds;
  /** Whether nodes commit by way of the leaders of shards, and not only while they lead. Default: no. */
  readonly isSharded?: (() => boolean) | undefined;
  /** The longest time a request waits for a leader, or for this node to catch up. */
  readonly leaderWaitMs: number;
}

/** A request that names a transaction or a cursor, which live on one node only. */
export interface Owned<Answer> {
  readonly of: 'transaction' | 'cursor';
  readonly id: string;
  /** True for a commit: if its answer is lost, its outcome is unknown. */
  readonly commits?: boolean | undefined;
  /**
   * Resolves with the stored answer of an earlier request with the same idempotency key; rejects with
   * `otherwise` when there is none.
   */
  findAnswer(otherwise: Error): Promise<Answer>;
  /**
   * Resolves with that answer too. Where there is none it makes sure that no commit under the key can
   * succeed any more, and then rejects with TRANSACTION_LOST.
   */
  fence(): Promise<Answer>;
}

/** Pause between attempts; a change of leader ends it early. */
const retryMs = 20;

/**
 * Runs each request on the node that has to run it. A forwarded request is never forwarded again: if
 * this node is the wrong one it answers NOT_LEADER, and the node that received the request from the
 * client retries, as long as the request certainly had no effect.
 */
export class RequestRouter {
  readonly #options: RequestRouterOptions;

  constructor(options: RequestRouterOptions) {
    this.#options = options;
  }

  /**
   * Waits until reads on this node satisfy all `modes`. Returns undefined when there is nothing to wait
   * for, which saves a point read on a single node an `await`. NO_LEADER; INVALID_FIELD for a token
   * that a single node never issued.
   */
  awaitFresh(
    request: Pick<ClusterRequest<never>, 'remainingMs' | 'presence'>,
    modes: readonly ReadMode[],
  ): Promise<unknown> | undefined {
    const { replica } = this.#options.leadership;
    if (replica.isAlone) {
      for (const mode of modes) mustHaveIssued(mode, replica.store.lastCommit);
      return undefined;
    }
    if (modes.length === 0) return undefined;
    const options = readOptionsOf(request, this.#options.leaderWaitMs);
    return Promise.all(modes.map((mode) => replica.awaitReadable(mode, options)));
  }

  /**
   * Runs the request on the leader. Waits for an election if necessary, and retries until the outcome
   * is known. NO_LEADER, UNKNOWN_OUTCOME, and whatever `run` rejects with.
   */
  async atLeader<Answer extends ClusterAnswer>(request: ClusterRequest<Answer>): Promise<Answer> {
    const { leadership } = this.#options;
    if (request.forwardedBy !== undefined) {
      if (!leadership.isLeading) throw leadership.notLeader();
      return this.#asLeader(request);
    }
    const before: Attempts = { unknown: undefined };
    try {
      return await this.#untilKnown(request, before);
    } catch (error) {
      throw hasCode(error, ...inconclusiveCodes) ? (before.unknown ?? error) : error;
    }
  }

  /**
   * Runs the request on this node, as any node can where the database has several shards: only changes of the
   * catalogue go to the leader of shard 1. Like `atLeader` it tries again what was certainly not done.
   */
  async anywhere<Answer extends ClusterAnswer>(request: ClusterRequest<Answer>): Promise<Answer> {
    const { clock, leadership, leaderWaitMs } = this.#options;
    const endMs = clock.monotonicMs() + Math.min(request.remainingMs(), leaderWaitMs);
    for (;;) {
      try {
        return await request.run();
      } catch (error) {
        if (!hasCode(error, 'NOT_LEADER') || !request.isRepeatable) throw error;
        if (request.forwardedBy !== undefined || clock.monotonicMs() >= endMs) throw error;
      }
      const isElsewhere = leadership.leader !== undefined && !leadership.isLeading;
      if (isElsewhere) return this.atLeader(request);
      await leadership.awaitChange(retryMs, request.signal);
    }
  }

  /**
   * Runs the request on the node that holds its transaction or cursor. A commit with an idempotency key
   * may repeat one that succeeded, so its stored answer is looked up before the transaction is reported
   * as lost. TRANSACTION_LOST, CURSOR_LOST, UNKNOWN_OUTCOME.
   */
  async atOwner<Answer extends ClusterAnswer>(
    request: ClusterRequest<Answer>,
    owned: Owned<Answer>,
  ): Promise<Answer> {
    try {
      return await this.#askOwner(request, owned);
    } catch (error) {
      const isKeyedCommit = owned.commits === true && request.isKeyed;
      const isInDoubt = hasCode(
        error,
        'TRANSACTION_LOST',
        'TRANSACTION_NOT_FOUND',
        'UNKNOWN_OUTCOME',
      );
      if (!isKeyedCommit || !isInDoubt) throw error;
      return this.#findAnswer(request, owned, error);
    }
  }

  async #untilKnown<Answer extends ClusterAnswer>(
    request: ClusterRequest<Answer>,
    before: Attempts,
  ): Promise<Answer> {
    const { clock, leadership, leaderWaitMs } = this.#options;
    const endMs = clock.monotonicMs() + Math.min(request.remainingMs(), leaderWaitMs);
    for (;;) {
      const leader = await leadership.awaitLeader(
        endMs - clock.monotonicMs(),
        () => request.signal,
      );
      if (leader === undefined) throw this.#noLeader();
      const outcome = await (leader === leadership.replica.nodeId
        ? this.#tryLocally(request)
        : this.#tryRemotely(request, leader));
      if (outcome.type === 'answer') return outcome.answer;
      if (outcome.type === 'refused') {
        const { answer, error } = outcome;
        if (before.unknown !== undefined && hasCode(error, ...inconclusiveCodes)) throw error;
        return answer;
      }
      if (outcome.type === 'unknown') {
        if (!request.isKeyed) throw outcome.error;
        // With an idempotency key it is safe to retry.
        before.unknown = outcome.error;
      }
      if (!request.isRepeatable) throw unknownOutcome(outcome.error);
      if (clock.monotonicMs() >= endMs) throw before.unknown ?? outcome.error;
      await leadership.awaitChange(retryMs, request.signal);
    }
  }

  async #tryLocally<Answer extends ClusterAnswer>(
    request: ClusterRequest<Answer>,
  ): Promise<Outcome<Answer>> {
    try {
      return { type: 'answer', answer: await this.#asLeader(request) };
    } catch (error) {
      if (hasCode(error, 'UNKNOWN_OUTCOME')) return { type: 'unknown', error };
      if (!hasCode(error, 'NOT_LEADER')) throw error;
      return { type: 'not-done', error };
    }
  }

  /**
   * A new leader first applies everything committed before its term. An answer that did not come from a
   * commit is returned only after leadership is confirmed.
   */
  async #asLeader<Answer extends ClusterAnswer>(request: ClusterRequest<Answer>): Promise<Answer> {
    const { leadership, leaderWaitMs } = this.#options;
    if (leadership.replica.isAlone) return await request.run();
    const term = await leadership.begin(readOptionsOf(request, leaderWaitMs));
    const confirm = (): Promise<void> =>
      leadership.confirm(term, readOptionsOf(request, leaderWaitMs));
    let answer: Answer;
    try {
      answer = await request.run();
    } catch (error) {
      if (revealsState(error) && !listsCommits(error)) await confirm();
      throw error;
    }
    if (answer.isProven !== true) await confirm();
    return answer;
  }

  async #tryRemotely<Answer extends ClusterAnswer>(
    request: ClusterRequest<Answer>,
    leader: number,
  ): Promise<Outcome<Answer>> {
    try {
      const { answer, refusal } = await request.forward(leader);
      if (refusal === undefined) return { type: 'answer', answer };
      if (refusal.code === 'UNKNOWN_OUTCOME') return { type: 'unknown', error: refusal };
      const isNotDone = refusal.code === 'NOT_LEADER' || wasRefusedOnArrival(refusal);
      return isNotDone
        ? { type: 'not-done', error: refusal }
        : { type: 'refused', answer, error: refusal };
    } catch (error) {
      if (hasCode(error, 'NOT_LEADER')) return { type: 'not-done', error };
      if (request.isClientGone) throw error;
      if (mayHaveTakenEffect(error)) return { type: 'unknown', error: unknownOutcome(error) };
      if (!hasCode(error, 'CONNECTION_FAILED', 'REQUEST_TIMEOUT', 'REQUEST_CANCELLED')) throw error;
      return { type: 'not-done', error: this.#noLeader(error) };
    }
  }

  async #askOwner<Answer extends ClusterAnswer>(
    request: ClusterRequest<Answer>,
    owned: Owned<Answer>,
  ): Promise<Answer> {
    const owner = this.#options.ids.find(owned.id);
    if (owner.type === 'lost') throw lost(owned, 'its node was restarted');
    if (owner.type !== 'node' || request.forwardedBy !== undefined) return request.run();
    try {
      return (await request.forward(owner.node)).answer;
    } catch (error) {
      if (hasCode(error, 'NOT_LEADER', 'NO_LEADER')) throw lost(owned, error.message);
      if (owned.commits === true && mayHaveTakenEffect(error)) throw unknownOutcome(error);
      throw hasCode(error, 'CONNECTION_FAILED') ? lost(owned, error.message) : error;
    }
  }

  /**
   * Resolves with the stored answer; rejects with `error`, or with UNKNOWN_OUTCOME when the commit may
   * still succeed.
   */
  async #findAnswer<Answer extends ClusterAnswer>(
    request: ClusterRequest<Answer>,
    owned: Owned<Answer>,
    error: Error,
  ): Promise<Answer> {
    const { leadership, leaderWaitMs, ids, isSharded } = this.#options;
    const unknown = hasCode(error, 'UNKNOWN_OUTCOME') ? error : unknownOutcome(error);
    // A commit that outlives its request still holds the key, and looking the answer up would wait for
    // it.
    if (request.remainingMs() <= 0) throw unknown;
    try {
      const options = readOptionsOf(request, leaderWaitMs);
      await leadership.replica.awaitReadable({ type: 'strong' }, options);
    } catch (failure) {
      throw isThemisError(failure) ? unknown : failure;
    }
    if (isSharded?.() === true) {
      if (hasCode(error, 'TRANSACTION_NOT_FOUND')) return owned.findAnswer(error);
      // The commit may be on the way to the leader of a shard even after its owner has died.
      return owned.fence().catch((failure: unknown) => {
        const isSettled = hasCode(failure, 'TRANSACTION_LOST', 'IDEMPOTENCY_MISMATCH');
        throw isSettled || !isThemisError(failure) ? failure : unknown;
      });
    }
    const owner = ids.find(owned.id);
    // The owner may still be committing if it leads. If it no longer leads, any commit it made is
    // visible here by now.
    const mayCommitStill = owner.type === 'node' && owner.node === leadership.leader;
    return owned.findAnswer(mayCommitStill ? unknown : error);
  }

  #noLeader(cause?: Error): Error {
    const why = cause === undefined ? 'no node leads' : cause.message;
    return themisError('NO_LEADER', {
      message: `${why}; waited as long as X-Request-Timeout and cluster.leaderWaitMs (${this.#options.leaderWaitMs} ms) let`,
      ...(cause === undefined ? {} : { cause }),
    });
  }
}

interface Attempts {
  /** The error of an attempt that may have taken effect. */
  unknown: Error | undefined;
}

type Outcome<Answer> =
  | { readonly type: 'answer'; readonly answer: Answer }
  /** The other node answered that it could not serve the request, or not in time. */
  | { readonly type: 'refused'; readonly answer: Answer; readonly error: Error }
  /** The request certainly had no effect. */
  | { readonly type: 'not-done'; readonly error: Error }
  | { readonly type: 'unknown'; readonly error: Error };

function lost({ of }: Pick<Owned<never>, 'of'>, why: string): Error {
  return of === 'cursor'
    ? themisError('CURSOR_LOST', { message: `the cursor is lost: ${why}; run the query again` })
    : themisError('TRANSACTION_LOST', {
        message: `the transaction is lost and will not commit: ${why}; begin it again`,
      });
}

/** On a single node a token ahead of the last commit can never be reached, so it is refused at once. */
function mustHaveIssued(mode: ReadMode, lastCommit: bigint): void {
  if (mode.type === 'atLeast' && mode.timestamp > lastCommit)
    throw tokenAhead(mode.timestamp, lastCommit);
}

/** The error for a token that this database cannot have given. */
export function tokenAhead(timestamp: bigint, lastCommit: bigint): Error {
  const token = formatTimestamp(timestamp);
  return themisError('INVALID_FIELD', {
    message: `the token ${token} is ahead of this database, whose last commit is ${formatTimestamp(lastCommit)}`,
    details: { token },
  });
}
