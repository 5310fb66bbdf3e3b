import { assert, hasCode, isThemisError, type Awaitable, type Env } from '@themisdb/base';
import { staysUnknown, themisError } from '@themisdb/protocol';
import { formatTimestamp, revealsState } from '@themisdb/storage';
import { catalogShardId } from '@themisdb/sharding';
import type { Leadership } from '../leadership/leadership.ts';
import {
  inconclusiveCodes,
  listsCommits,
  mayHaveTakenEffect,
  unknownOutcome,
  wasRefusedOnArrival,
} from './outcome.ts';
import type { OwnedIds } from './owned-ids.ts';
import { readOptionsOf, type ClusterRequest, type ClusterResponse } from './request.ts';

export interface RequestRouterOptions {
  readonly clock: Env['clock'];
  /** The leadership of each shard. */
  readonly shards: ReadonlyMap<number, Leadership>;
  readonly ids: OwnedIds;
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
   * Like `findStoredResponse`, but if no response is stored, first makes sure that no commit with this
   * idempotency key can still succeed, and then rejects with TRANSACTION_LOST.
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
   * Runs the request on the leader of shard 1, which confirms its leadership before it responds. Waits for an
   * election if necessary, and retries until the outcome is known.
   * @throws NO_LEADER, UNKNOWN_OUTCOME, or the error of `request.run`.
   */
  async atLeader<Response extends ClusterResponse>(
    request: ClusterRequest<Response>,
  ): Promise<Response> {
    const leadership = this.#options.shards.get(catalogShardId)!;
    const run = (): Promise<Response> => this.#asLeader(request);
    if (request.forwardedBy === undefined) return await this.#routed(request, { leadership, run });
    if (!leadership.isLeading) throw leadership.notLeader();
    return await run();
  }

  /**
   * Runs a request that reads and writes through the coordinator, on the leader of `shard`. The choice of
   * node only saves RPCs: any node could run the request, because its transactions perform their own
   * leadership checks. Failed attempts are retried as in `atLeader`.
   *
   * @param shard If undefined, the request runs on this node.
   */
  nearShard<Response extends ClusterResponse>(
    request: ClusterRequest<Response>,
    shard: number | undefined,
  ): Promise<Response> {
    if (request.forwardedBy !== undefined) return request.run();
    const leadership = shard === undefined ? undefined : this.#options.shards.get(shard);
    const replica = leadership?.localReplica;
    if (replica?.isAlone === true || replica?.isMirror === true) return request.run();
    return this.#routed(request, { leadership, run: () => request.run() });
  }

  #routed<Response extends ClusterResponse>(
    request: ClusterRequest<Response>,
    target: Target<Response>,
  ): Promise<Response> {
    const before: Attempts = { unknown: undefined };
    return this.#untilKnown(request, target, before).catch((error: unknown) => {
      throw hasCode(error, ...inconclusiveCodes) ? (before.unknown ?? error) : error;
    });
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
    { leadership, run }: Target<Response>,
    before: Attempts,
  ): Promise<Response> {
    const { clock, shards, leaderWaitMs } = this.#options;
    const first = shards.get(catalogShardId)!;
    const { nodeId } = first.replica;
    const endMs = clock.monotonicMs() + Math.min(request.remainingMs(), leaderWaitMs);
    for (;;) {
      assert(
        before.unknown === undefined || request.isKeyed,
        'invariant 2: an unknown outcome is retried only with an idempotency key',
      );
      const leader =
        leadership === undefined
          ? nodeId
          : (leadership.knownLeader ??
            (await leadership.awaitLeader(endMs - clock.monotonicMs(), () => request.signal)));
      if (leader === undefined) throw this.#noLeader(leadership!);
      let outcome: Outcome<Response>;
      if (leader !== nodeId) outcome = await this.#tryRemotely(request, leader, leadership!);
      else {
        try {
          return await run();
        } catch (error) {
          if (hasCode(error, 'UNKNOWN_OUTCOME')) outcome = { type: 'unknown', error };
          else if (hasCode(error, 'NOT_LEADER')) outcome = { type: 'not-done', error };
          else throw error;
        }
      }
      if (outcome.type === 'response') return outcome.response;
      if (outcome.type === 'refused') {
        const { response, error } = outcome;
        if (before.unknown !== undefined && hasCode(error, ...inconclusiveCodes)) throw error;
        return response;
      }
      if (outcome.type === 'unknown') {
        if (!request.isKeyed) throw outcome.error;
        if (hasCode(outcome.error, 'UNKNOWN_OUTCOME') && staysUnknown(outcome.error.details))
          throw outcome.error;
        // With an idempotency key it is safe to retry.
        before.unknown = outcome.error;
      }
      if (!request.isRepeatable) throw unknownOutcome(outcome.error);
      if (clock.monotonicMs() >= endMs) throw before.unknown ?? outcome.error;
      leadership?.setLeaderHint(undefined);
      await (leadership ?? first).awaitChange(retryMs, request.signal);
    }
  }

  /**
   * Runs the request on this node, as the leader. Unless the request commits, the node confirms that it still
   * leads before it responds (invariant 3).
   */
  async #asLeader<Response extends ClusterResponse>(
    request: ClusterRequest<Response>,
  ): Promise<Response> {
    const { shards, leaderWaitMs } = this.#options;
    const leadership = shards.get(catalogShardId)!;
    if (leadership.replica.isAlone) return await request.run();
    const term = await leadership.begin(readOptionsOf(request, leaderWaitMs));
    const confirm = (): Awaitable<void> =>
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
    leadership: Leadership,
  ): Promise<Outcome<Response>> {
    assert(request.forwardedBy === undefined, 'invariant 1: a request is forwarded at most once');
    const inDoubt = (error: Error, cause = error): Outcome<Response> =>
      request.isSafe === true
        ? { type: 'not-done', error: this.#noLeader(leadership, cause) }
        : { type: 'unknown', error };
    try {
      const { response, refusal } = await request.forward(leader);
      if (refusal === undefined) return { type: 'response', response };
      if (refusal.code === 'UNKNOWN_OUTCOME') return inDoubt(refusal);
      const isNotDone = refusal.code === 'NOT_LEADER' || wasRefusedOnArrival(refusal);
      return isNotDone
        ? { type: 'not-done', error: refusal }
        : { type: 'refused', response, error: refusal };
    } catch (error) {
      if (hasCode(error, 'NOT_LEADER')) return { type: 'not-done', error };
      if (request.isClientGone) throw error;
      if (mayHaveTakenEffect(error)) return inDoubt(unknownOutcome(error), error);
      if (!hasCode(error, 'CONNECTION_FAILED', 'REQUEST_TIMEOUT', 'REQUEST_CANCELLED')) throw error;
      return { type: 'not-done', error: this.#noLeader(leadership, error) };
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
   * Resolves with the response stored under the request's idempotency key. If there is none, rejects with
   * `error`, or with UNKNOWN_OUTCOME if the commit may still succeed.
   */
  async #findStoredResponse<Response extends ClusterResponse>(
    request: ClusterRequest<Response>,
    owned: Owned<Response>,
    error: Error,
  ): Promise<Response> {
    const unknown = hasCode(error, 'UNKNOWN_OUTCOME') ? error : unknownOutcome(error);
    // Skip the lookup after the deadline. A commit that is still running locks the idempotency key, so
    // the lookup would block.
    if (request.remainingMs() <= 0) throw unknown;
    // Even if the transaction's node has failed, its commit may still be on the way to a shard leader. That
    // commit must be blocked before the transaction is reported as lost.
    const isEnded = hasCode(error, 'TRANSACTION_NOT_FOUND');
    return (isEnded ? owned.findStoredResponse(error) : owned.fence()).catch((failure: unknown) => {
      const isSettled =
        failure === error || hasCode(failure, 'TRANSACTION_LOST', 'IDEMPOTENCY_MISMATCH');
      throw isSettled || !isThemisError(failure) ? failure : unknown;
    });
  }

  #noLeader({ shard }: Leadership, cause?: Error): Error {
    const why = cause === undefined ? '' : ` (${cause.message})`;
    return themisError('NO_LEADER', {
      message: `no leader of shard ${shard} could be reached${why} within X-Request-Timeout and cluster.leaderWaitMs (${this.#options.leaderWaitMs} ms); see themisdb topology`,
      details: { shard },
      ...(cause === undefined ? {} : { cause }),
    });
  }
}

/** Determines where and how a request runs. If `leadership` is absent, the request runs on this node. */
interface Target<Response> {
  readonly leadership: Leadership | undefined;
  readonly run: () => Promise<Response>;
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

/** The error for a commit token that this database cannot have issued. */
export function tokenAhead(timestamp: bigint, lastCommit: bigint): Error {
  const token = formatTimestamp(timestamp);
  return themisError('INVALID_FIELD', {
    message: `the token ${token} is ahead of this database, whose last commit is ${formatTimestamp(lastCommit)}`,
    details: { token },
  });
}
