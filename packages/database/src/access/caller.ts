import type { Abortable, AccountOwner } from '@themisdb/base';
import type { Consistency } from '@themisdb/storage';
import type { Principal } from './principal.ts';
import type { Privileges } from './privileges.ts';
import type { PolicyRunner } from './row-filter.ts';

/**
 * The identity, transaction and deadline of a request, whether it came over HTTP, from another node, or
 * from a program that embeds the database.
 */
export interface Caller extends AccountOwner {
  /** Whether it belongs to an SQL session. */
  readonly hasSession?: boolean;
  readonly namespace: string;
  readonly principal: Principal;
  /** The open transaction that operations join. If undefined, each operation commits on its own. */
  readonly transactionId: string | undefined;
  /** An SQL session sees its uncommitted grants, and evaluates policies with its settings. Default: those of the database. */
  readonly privileges?: Privileges | undefined;
  readonly runPolicy?: PolicyRunner | undefined;
  /** The settings that `runPolicy` uses. A change replaces the object. */
  readonly settings?: object | undefined;
  /** Within an SQL session, the schema of its temporary tables. */
  readonly temporarySchema?: string | undefined;
  /** See `Owner`. */
  readonly callId?: string | undefined;
  /** Set when the request must take effect only once, however often it is sent. */
  readonly idempotency: IdempotencyKey | undefined;
  /** The consistency that the request demands. Default: strong reads on the leaders. */
  readonly consistency?: Consistency | undefined;
  /** Aborts when the caller no longer waits for the result. */
  readonly signal: AbortSignal;
  /** A cheaper equivalent of `signal`, if the caller has one. */
  readonly cancellation?: Abortable;
  /** Throws if the deadline has passed. Operations call this before any step that cannot be undone. */
  checkDeadline(): void;
  /** Awaits a promise that depends on other requests, and rejects if the deadline passes first. */
  wait<Result>(turn: Promise<Result>): Promise<Result>;
}

export interface IdempotencyKey {
  /** The key as the client sent it; keys are unique within a namespace. */
  readonly key: string;
  /** Identifies the content of the request: a different request with the same key is refused. */
  readonly fingerprint: string;
}

/** Ignores listeners, because any number of operations share it, and Node.js 20 warns of a leak from the eleventh on. */
const neverAborts: AbortSignal = Object.assign(new AbortController().signal, {
  addEventListener: () => undefined,
});

/** Creates the caller for an embedded database, which has no deadline. */
export function embeddedCaller(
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
