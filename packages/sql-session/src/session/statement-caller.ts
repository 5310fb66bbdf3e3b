import { Cancellation, throwIfAborted } from '@themisdb/base';
import type { Caller, Owner, Principal } from '@themisdb/database';
import type { Consistency } from '@themisdb/storage';

/** The caller of all statements of a session. Its signal and consistency are those of the running statement. */
export class StatementCaller implements Caller {
  readonly namespace: string;
  readonly principal: Principal;
  readonly transactionId: undefined;
  readonly idempotency: undefined;
  consistency: Consistency | undefined;
  readonly #request: Caller | undefined;
  /** Statements share it until one of them is cancelled. */
  cancellation: Cancellation = new Cancellation();

  constructor({ namespace, principal }: Owner, request: Caller | undefined) {
    this.#request = request;
    this.namespace = namespace;
    this.principal = principal;
  }

  get signal(): AbortSignal {
    return this.cancellation.signal;
  }

  checkDeadline(): void {
    throwIfAborted(this.cancellation);
    this.#request?.checkDeadline();
  }

  wait<Result>(turn: Promise<Result>): Promise<Result> {
    const { cancellation } = this;
    return new Promise((resolve, reject) => {
      const giveUp = (): void => reject(cancellation.reason as Error);
      cancellation.addEventListener('abort', giveUp);
      if (cancellation.aborted) giveUp();
      void turn
        .then(resolve, reject)
        .finally(() => cancellation.removeEventListener('abort', giveUp));
    });
  }
}
