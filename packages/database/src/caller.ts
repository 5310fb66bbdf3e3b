import { type Abortable } from '@themisdb/base';
import type { Principal } from './access/principal.ts';

/**
 * The caller of an operation and how long it waits: everything the database needs to know about a
 * request, whether it came over HTTP, from another node, or from the program that embeds the database.
 */
export interface Caller {
  readonly namespace: string;
  readonly principal: Principal;
  /** The open transaction that operations join; without it each is a transaction of its own. */
  readonly transactionId: string | undefined;
  /** Set when the request must take effect only once, however often it is sent. */
  readonly idempotency: IdempotencyKey | undefined;
  /** When the request came, by the monotonic clock; it must see what was acknowledged before. Default: now. */
  readonly arrivedMs?: number | undefined;
  /** Aborts when the caller no longer waits for the result. */
  readonly signal: AbortSignal;
  /** The same as `signal`, where the caller has a form of it that costs less. */
  readonly cancellation?: Abortable;
  /** Called before anything that cannot be undone; throws once the deadline has passed. */
  checkDeadline(): void;
  /** Waits for other requests; rejects if the deadline passes first. */
  wait<Result>(turn: Promise<Result>): Promise<Result>;
}

export interface IdempotencyKey {
  /** The key as the client sent it; keys are unique within a namespace. */
  readonly key: string;
  /** Identifies the content of the request: a different request with the same key is refused. */
  readonly fingerprint: string;
}

const neverAborts: AbortSignal = new AbortController().signal;

/** The caller for an embedded database: it has no deadline. */
export function programCaller(
  namespace: string,
  principal: Principal,
  signal: AbortSignal = neverAborts,
): Caller {
  return {
    namespace,
    principal,
    transactionId: undefined,
    idempotency: undefined,
    signal,
    checkDeadline: () => signal.throwIfAborted(),
    wait: (turn) => turn,
  };
}
