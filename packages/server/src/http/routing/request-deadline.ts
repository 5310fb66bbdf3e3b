import type { BugBoundary } from '@themisdb/base';
import { limitsOf } from '@themisdb/catalog';
import type { Owner, Permission } from '@themisdb/database';
import { themisError } from '@themisdb/protocol';
import type { Services } from '../../requests/services.ts';
import type { HttpResponse } from '../transport/response.ts';
import { commitTimedOut, CommitTimeout, type Describe } from './late-commit.ts';
import { requestTimeout, serverDeadlineHeader } from './request-timeouts.ts';

/** The part of a `RequestContext` that determines its deadline. */
interface TimedRequest extends Owner {
  readonly services: Services;
  readonly boundary: BugBoundary;
  readonly arrivedMs: number;
  readonly permission: Permission | undefined;
  readonly takesStream: boolean;
  readonly isLongRunning: boolean;
  header(name: string): string | undefined;
}

/** The time limits of an HTTP request and of its commits. */
export class RequestDeadline {
  readonly #request: TimedRequest;
  #givenTimeoutMs: number | undefined;
  #commit: CommitTimeout | undefined;

  constructor(request: TimedRequest) {
    this.#request = request;
  }

  /**
   * Returns the milliseconds until the deadline, which are negative once it has passed. The deadline
   * comes from X-Request-Timeout, capped by the server setting. A request with a streamed body is
   * limited only by the header, and the result is Infinity if the header is absent.
   */
  remainingMs(): number {
    this.#givenTimeoutMs ??= this.#readTimeout();
    const deadlineMs = this.#request.arrivedMs + Math.min(this.#givenTimeoutMs, this.#timeoutMsMax);
    return deadlineMs - this.#request.services.env.clock.monotonicMs();
  }

  /** Whether the deadline comes from `limits.requestTimeoutMs`, on this node or on one that forwarded the request. */
  get isServerLimit(): boolean {
    const givenMs = Number(this.#request.header('x-request-timeout') ?? Infinity);
    const isForwardedLimit = this.#request.header(serverDeadlineHeader) !== undefined;
    return isForwardedLimit || givenMs > this.#timeoutMsMax;
  }

  /** Call this before a commit. @throws REQUEST_TIMEOUT if the deadline has passed. */
  check(): void {
    const remainingMs = this.remainingMs();
    if (remainingMs <= 0) throw requestTimeout();
    this.#commitTimeout.beginUntilDeadline(remainingMs);
  }

  /**
   * Like `check`, for work that spans many commits and has no overall time limit. Each commit must finish
   * within the request timeout.
   *
   * @param describe Adds the progress made so far to the error.
   * @throws UNKNOWN_OUTCOME if the deadline has passed.
   */
  checkProgress(describe: Describe): void {
    this.awaitCommits(describe);
    if (this.remainingMs() <= 0) throw commitTimedOut();
  }

  /**
   * Restarts the timeout for the next commits. Unlike `checkProgress`, it does not throw if the deadline has passed.
   */
  awaitCommits(describe: Describe): void {
    const { requestTimeoutMs } = this.#request.services.config.limits;
    const remainingMs = Math.min(this.remainingMs(), requestTimeoutMs);
    this.#commitTimeout.begin(Math.max(0, remainingMs), describe);
  }

  /**
   * Suspends the server's timeout while the request waits for more of its body. A timeout set by the
   * client still applies.
   */
  awaitClient(): void {
    const remainingMs = this.remainingMs();
    if (Number.isFinite(remainingMs)) this.#commitTimeout.begin(Math.max(0, remainingMs));
    else this.#commitTimeout.pause();
  }

  /** Returns the handler's response. Rejects with UNKNOWN_OUTCOME if a commit that it started times out. */
  withCommitTimeout(
    work: Promise<HttpResponse> | HttpResponse,
  ): Promise<HttpResponse> | HttpResponse {
    return work instanceof Promise ? this.#commitTimeout.within(work) : work;
  }

  /** Fails the request with `error` if a commit is pending. */
  giveUpCommit(error: Error): void {
    this.#commit?.giveUp(error);
  }

  get #commitTimeout(): CommitTimeout {
    return (this.#commit ??= new CommitTimeout(this.#request.boundary));
  }

  /** Not cached, because a route may find only from the body that its request is long-running. */
  get #timeoutMsMax(): number {
    const request = this.#request;
    if (request.takesStream || request.isLongRunning) return Infinity;
    const { config, database } = request.services;
    // One request can run many statements in one transaction. A long poll of the change feed has none.
    const tokenLimits =
      request.permission === 'changes:read' ? undefined : database.tokenLimitsOf(request);
    // Queries apply the limit of their namespace themselves, to each statement.
    const limits =
      request.permission === 'entity:read'
        ? limitsOf(database.store.catalog(), request.namespace)
        : undefined;
    return Math.min(
      config.limits.requestTimeoutMs,
      tokenLimits?.tokenTransactionMs ?? Infinity,
      limits?.runtimeMsMax ?? Infinity,
    );
  }

  #readTimeout(): number {
    const given = this.#request.header('x-request-timeout');
    if (given === undefined) return Infinity;
    if (!/^[1-9]\d{0,9}$/.test(given)) {
      throw themisError('BAD_REQUEST', {
        message: `X-Request-Timeout must be a whole number of milliseconds from 1, not ${JSON.stringify(given.slice(0, 50))}`,
        details: { header: 'X-Request-Timeout' },
      });
    }
    return Number(given);
  }
}
