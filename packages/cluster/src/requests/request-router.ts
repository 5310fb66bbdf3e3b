import { assert, hasCode, isThemisError, type Env } from '@themisdb/base';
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
import { readOptionsOf, type ClusterResponse, type ClusterRequest } from './request.ts';

export interface RequestRouterOptions {
  readonly clock: Env['clock'];
  readonly leadership: Leadership;
  readonly ids: OwnedIds;
  /**
   * Whether any node can commit, through the shard leaders. Otherwise only the leader commits. Default
   * false.
   */
  readonly isSharded?: (() => boolean) | undefined;
  /** The longest time a request waits for a leader, or for this node to catch up. */
  readonly leaderWaitMs: number;
}

/** A request that names a transaction or a cursor, which live on one node only. */
export interface Owned<Response> {
  readonly of: 'transaction' | 'cursor';
  readonly id: string;
  /** True for a commit, whose outcome is unknown if the response is lost. */
  readonly commits?: boolean | undefined;
  /**
   * Resolves with the stored response of an earlier request with the same idempotency key, or rejects
   * with `otherwise`.
   */
  findStoredResponse(otherwise: Error): Promise<Response>;
  /**
   * Like `findStoredResponse`, but if there is no stored response, prevents any commit with the key from
   * succeeding later and rejects with TRANSACTION_LOST.
   */
  fence(): Promise<Response>;
}

/** Pause between attempts; a change of leader ends it early. */
const retryMs = 20;

/**
 * Request forwarding: runs each request on the leader, or on the node that owns its transaction or
 * cursor. For a request that needs the leader:
 *
 * 1. The node that received the request from the client waits until it knows a leader.
 * 2. It forwards the request, unless it is the leader itself.
 * 3. The leader applies all committed entries and runs the request. The commit point is the request's
 * own commit, if it has one. Otherwise the leader performs a leadership check before it responds.
 * 4. If the attempt failed, the first node decides whether to retry from step 1.
 *
 * If the leader fails before the request is sent, the request had no effect and is retried. If it fails
 * later, the outcome is unknown: the request is retried only if it has an idempotency key, and otherwise
 * fails with UNKNOWN_OUTCOME. If the first node fails, the client faces the same choice.
 *
 * Invariants:
 * 1. A request is forwarded at most once. A node that receives a forwarded request but does not lead
 * responds with NOT_LEADER.
 * 2. A request is retried only if its earlier attempts certainly had no effect, or if it has an
 * idempotency key.
 * 3. A result or error that reveals data is returned only after a commit or a leadership check.
 * 4. After an attempt with an unknown outcome, a timeout or missing leader is reported as UNKNOWN_OUTCOME.
 */
export class RequestRouter {
  readonly #options: RequestRouterOptions;

  constructor(options: RequestRouterOptions) {
    this.#options = options;
  }

  /**
   * Waits until reads on this node satisfy all `modes`. Returns undefined if there is nothing to wait
   * for, which saves an `await` for point reads on a single node.
   * @throws NO_LEADER; INVALID_FIELD for a commit token that a single node never issued.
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
   * Runs the request on the leader, waiting for an election and retrying where that is safe.
   * @throws NO_LEADER, UNKNOWN_OUTCOME, or the error of `request.run`.
   */
  async atLeader<Response extends ClusterResponse>(
    request: ClusterRequest<Response>,
  ): Promise<Response> {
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
   * Runs the request on this node, which any node can do in a sharded database. Only catalog changes are
   * forwarded, to the leader of shard 1. Like `atLeader`, retries attempts that certainly had no effect.
   */
  async anywhere<Response extends ClusterResponse>(
    request: ClusterRequest<Response>,
  ): Promise<Response> {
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
   * may be a retry of one that succeeded, so its stored response is looked up before the transaction is
   * reported as lost.
   * @throws TRANSACTION_LOST, CURSOR_LOST, UNKNOWN_OUTCOME
   */
  async atOwner<Response extends ClusterResponse>(
    request: ClusterRequest<Response>,
    owned: Owned<Response>,
  ): Promise<Response> {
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
      return this.#findStoredResponse(request, owned, error);
    }
  }

  async #untilKnown<Response extends ClusterResponse>(
    request: ClusterRequest<Response>,
    before: Attempts,
  ): Promise<Response> {
    const { clock, leadership, leaderWaitMs } = this.#options;
    const endMs = clock.monotonicMs() + Math.min(request.remainingMs(), leaderWaitMs);
    for (;;) {
      assert(
        before.unknown === undefined || request.isKeyed,
        'invariant 2: an unknown outcome is retried only with an idempotency key',
      );
      const leader = await leadership.awaitLeader(
        endMs - clock.monotonicMs(),
        () => request.signal,
      );
      if (leader === undefined) throw this.#noLeader();
      const outcome = await (leader === leadership.replica.nodeId
        ? this.#tryLocally(request)
        : this.#tryRemotely(request, leader));
      if (outcome.type === 'response') return outcome.response;
      if (outcome.type === 'refused') {
        const { response, error } = outcome;
        if (before.unknown !== undefined && hasCode(error, ...inconclusiveCodes)) throw error;
        return response;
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

  async #tryLocally<Response extends ClusterResponse>(
    request: ClusterRequest<Response>,
  ): Promise<Outcome<Response>> {
    try {
      return { type: 'response', response: await this.#asLeader(request) };
    } catch (error) {
      if (hasCode(error, 'UNKNOWN_OUTCOME')) return { type: 'unknown', error };
      if (!hasCode(error, 'NOT_LEADER')) throw error;
      return { type: 'not-done', error };
    }
  }

  /** Runs the request as the leader, with the leadership check of invariant 3. */
  async #asLeader<Response extends ClusterResponse>(
    request: ClusterRequest<Response>,
  ): Promise<Response> {
    const { leadership, leaderWaitMs } = this.#options;
    if (leadership.replica.isAlone) return await request.run();
    const term = await leadership.begin(readOptionsOf(request, leaderWaitMs));
    const confirm = (): Promise<void> =>
      leadership.confirm(term, readOptionsOf(request, leaderWaitMs));
    let response: Response;
    try {
      response = await request.run();
    } catch (error) {
      if (revealsState(error) && !listsCommits(error)) await confirm();
      throw error;
    }
    if (response.isLeadershipConfirmed !== true) await confirm();
    return response;
  }

  async #tryRemotely<Response extends ClusterResponse>(
    request: ClusterRequest<Response>,
    leader: number,
  ): Promise<Outcome<Response>> {
    assert(request.forwardedBy === undefined, 'invariant 1: a request is forwarded at most once');
    try {
      const { response, refusal } = await request.forward(leader);
      if (refusal === undefined) return { type: 'response', response };
      if (refusal.code === 'UNKNOWN_OUTCOME') return { type: 'unknown', error: refusal };
      const isNotDone = refusal.code === 'NOT_LEADER' || wasRefusedOnArrival(refusal);
      return isNotDone
        ? { type: 'not-done', error: refusal }
        : { type: 'refused', response, error: refusal };
    } catch (error) {
      if (hasCode(error, 'NOT_LEADER')) return { type: 'not-done', error };
      if (request.isClientGone) throw error;
      if (mayHaveTakenEffect(error)) return { type: 'unknown', error: unknownOutcome(error) };
      if (!hasCode(error, 'CONNECTION_FAILED', 'REQUEST_TIMEOUT', 'REQUEST_CANCELLED')) throw error;
      return { type: 'not-done', error: this.#noLeader(error) };
    }
  }

  async #askOwner<Response extends ClusterResponse>(
    request: ClusterRequest<Response>,
    owned: Owned<Response>,
  ): Promise<Response> {
    const owner = this.#options.ids.find(owned.id);
    if (owner.type === 'lost') throw lost(owned, 'its node was restarted');
    if (owner.type !== 'node' || request.forwardedBy !== undefined) return request.run();
    try {
      return (await request.forward(owner.node)).response;
    } catch (error) {
      if (hasCode(error, 'NOT_LEADER', 'NO_LEADER')) throw lost(owned, error.message);
      if (owned.commits === true && mayHaveTakenEffect(error)) throw unknownOutcome(error);
      throw hasCode(error, 'CONNECTION_FAILED') ? lost(owned, error.message) : error;
    }
  }

  /**
   * Resolves with the stored response. Otherwise rejects with `error`, or with UNKNOWN_OUTCOME if the
   * commit may still succeed.
   */
  async #findStoredResponse<Response extends ClusterResponse>(
    request: ClusterRequest<Response>,
    owned: Owned<Response>,
    error: Error,
  ): Promise<Response> {
    const { leadership, leaderWaitMs, ids, isSharded } = this.#options;
    const unknown = hasCode(error, 'UNKNOWN_OUTCOME') ? error : unknownOutcome(error);
    // A commit that outlives its request still locks the key, so the lookup would block.
    if (request.remainingMs() <= 0) throw unknown;
    try {
      const options = readOptionsOf(request, leaderWaitMs);
      await leadership.replica.awaitReadable({ type: 'strong' }, options);
    } catch (failure) {
      throw isThemisError(failure) ? unknown : failure;
    }
    if (isSharded?.() === true) {
      if (hasCode(error, 'TRANSACTION_NOT_FOUND')) return owned.findStoredResponse(error);
      // The commit may still be in flight to a shard leader even though its owner has crashed.
      return owned.fence().catch((failure: unknown) => {
        const isSettled = hasCode(failure, 'TRANSACTION_LOST', 'IDEMPOTENCY_MISMATCH');
        throw isSettled || !isThemisError(failure) ? failure : unknown;
      });
    }
    const owner = ids.find(owned.id);
    // The owner may still be committing if it leads. If it no longer leads, any commit it made is
    // visible here by now.
    const mayCommitStill = owner.type === 'node' && owner.node === leadership.leader;
    return owned.findStoredResponse(mayCommitStill ? unknown : error);
  }

  #noLeader(cause?: Error): Error {
    const why = cause === undefined ? 'no node leads' : cause.message;
    return themisError('NO_LEADER', {
      message: `${why}; gave up waiting at the limit set by X-Request-Timeout and cluster.leaderWaitMs (${this.#options.leaderWaitMs} ms)`,
      ...(cause === undefined ? {} : { cause }),
    });
  }
}

interface Attempts {
  /** The error of an attempt that may have taken effect. */
  unknown: Error | undefined;
}

type Outcome<Response> =
  | { readonly type: 'response'; readonly response: Response }
  /** The other node responded that it could not serve the request, or timed out. */
  | { readonly type: 'refused'; readonly response: Response; readonly error: Error }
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

/**
 * A single node can never catch up with a commit token beyond its last commit, so it rejects the token
 * immediately.
 */
function mustHaveIssued(mode: ReadMode, lastCommit: bigint): void {
  if (mode.type === 'atLeast' && mode.timestamp > lastCommit)
    throw tokenAhead(mode.timestamp, lastCommit);
}

/** The error for a commit token that this database cannot have issued. */
export function tokenAhead(timestamp: bigint, lastCommit: bigint): Error {
  const token = formatTimestamp(timestamp);
  return themisError('INVALID_FIELD', {
    message: `the token ${token} is ahead of this database, whose last commit is ${formatTimestamp(lastCommit)}`,
    details: { token },
  });
}
