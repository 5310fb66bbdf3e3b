import { isThemisError, type ThemisError } from '@themisdb/base';

export interface RetryOptions {
  /** The total number of attempts, including the first. Default 5. */
  readonly attemptsMax?: number;
  /**
   * The upper bound of the first backoff delay, which doubles with each retry. Defaults to 20
   * ms.
   */
  readonly delayMsMin?: number;
  /** The cap on the backoff delay. Defaults to 2 s. */
  readonly delayMsMax?: number;
}

/**
 * Decides whether and when to retry a call. The delay is random, up to a limit that doubles with each attempt
 * (exponential backoff with full jitter). A budget limits retries to about a tenth of all calls, so that
 * clients do not overload a struggling server.
 */
export class RetryPolicy {
  readonly attemptsMax: number;
  readonly #delayMsMin: number;
  readonly #delayMsMax: number;
  readonly #random: () => number;
  #tokens: number = budgetMax;

  constructor(options: RetryOptions | undefined, random: () => number) {
    this.attemptsMax = options?.attemptsMax ?? 5;
    this.#delayMsMin = options?.delayMsMin ?? 20;
    this.#delayMsMax = options?.delayMsMax ?? 2_000;
    this.#random = random;
  }

  succeeded(): void {
    this.#tokens = Math.min(budgetMax, this.#tokens + 0.1);
  }

  /** Returns the delay before the next attempt, or nothing if the call must not be retried. */
  delayMs(attempt: number, error: unknown, isRepeatable: boolean): number | undefined {
    if (attempt >= this.attemptsMax || !isThemisError(error) || !mayRetry(error, isRepeatable)) {
      return undefined;
    }
    if (attempt > 1 || !isNodeLost(error)) {
      if (this.#tokens < 1) return undefined;
      this.#tokens--;
    }
    const ceiling = Math.min(this.#delayMsMax, this.#delayMsMin * 2 ** (attempt - 1));
    return Math.max(error.retryAfterMs ?? 0, this.#random() * ceiling);
  }
}

const budgetMax = 10;

/**
 * Whether the error means that the node went down. All calls in flight then fail at once and would exhaust
 * the retry budget, so their first retry is not counted. An error with an HTTP status does not qualify,
 * because it came from a proxy that may be overloaded.
 */
function isNodeLost({ code, details }: ThemisError): boolean {
  return (
    code === 'SHUTTING_DOWN' || (code === 'CONNECTION_FAILED' && details['status'] === undefined)
  );
}

/** Whether the attempt failed before any server began to execute it. */
export function wasNeverStarted(error: unknown): boolean {
  if (!isThemisError(error) || error.details['committed'] !== undefined) return false;
  const { code, details } = error;
  if (code === 'SHUTTING_DOWN') return details['started'] === false;
  return code === 'CONNECTION_FAILED' && details['sent'] === false;
}

/** Whether the attempt had no effect, for a reason that may pass. */
export function wasRefused(error: unknown): boolean {
  return isThemisError(error) && mayRetry(error, false);
}

/** Whether a transaction has lost against another one: by a write conflict, a serialization failure or a deadlock. */
export function isConflict(error: unknown): boolean {
  if (!isThemisError(error) || error.details['committed'] !== undefined) return false;
  const { sqlstate } = error.details;
  return error.code === 'WRITE_CONFLICT' || sqlstate === '40001' || sqlstate === '40P01';
}

/** Whether the call was interrupted and may have taken effect. */
export function isInDoubt(error: unknown): error is ThemisError {
  return isThemisError(error) && mayRetry(error, true) && !mayRetry(error, false);
}

/**
 * After errors such as WRITE_CONFLICT the call had no effect, so it is always safe to retry. After
 * a connection failure, only idempotent calls are safe to retry.
 */
function mayRetry(error: ThemisError, isRepeatable: boolean): boolean {
  // With an idempotency key the call takes effect once, however often it is sent.
  if (error.code === 'UNKNOWN_OUTCOME') return isRepeatable;
  if (!error.retryable) return false;
  // If the server had already started the call when it began to shut down, the call may have taken effect in
  // part.
  if (error.code === 'SHUTTING_DOWN') return isRepeatable || error.details['started'] === false;
  if (error.code === 'CONNECTION_FAILED') return isRepeatable || error.details['sent'] === false;
  return error.kind !== 'timeout' || isRepeatable;
}
