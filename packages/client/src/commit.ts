import { hasCode, isThemisError } from '@themisdb/base';
import { themisError, type TransactionResponse } from '@themisdb/protocol';
import { isInDoubt } from './retry.ts';
import type { Session } from './session.ts';

/** The commit of one transaction. Every attempt to commit uses the same idempotency key. */
export class Commit {
  readonly #session: Session;
  readonly #key: string;
  /**
   * Whether an earlier commit attempt may have succeeded. If so, the failure of a later attempt does not
   * prove that the transaction aborted.
   */
  #isInDoubt = false;

  constructor(session: Session) {
    this.#session = session;
    // The suffix of the idempotency key tells the server on which shard to store the key's record. Choose a
    // shard that the transaction already uses, so that the commit does not involve an additional one.
    const routingSuffix = session.lastPlacement === undefined ? '' : `@${session.lastPlacement}`;
    this.#key = `${session.caller.keyPrefix()}commit-${session.transaction!.id}${routingSuffix}`;
  }

  async send(timeoutMs: number = this.#session.caller.timeoutMs): Promise<TransactionResponse> {
    const endMs = performance.now() + timeoutMs;
    const isRepeated = this.#isInDoubt;
    try {
      const response = await this.#session.call({
        method: 'POST',
        path: '/transaction/commit',
        headers: { 'idempotency-key': this.#key },
        isWrite: true,
        isRepeatable: isRepeated,
        timeoutMs,
      });
      return response.body as TransactionResponse;
    } catch (cause) {
      this.#isInDoubt ||= isInDoubt(cause);
      if (!this.#isInDoubt || isDefiniteOutcome(cause)) throw cause;
      const remainingMs = Math.floor(endMs - performance.now());
      if (!isRepeated && remainingMs > 0) return this.send(remainingMs);
      const why = isThemisError(cause) ? cause.message : String(cause);
      const message = `the transaction may or may not have committed; commit it again, or read before running it again (${why})`;
      throw themisError('UNKNOWN_OUTCOME', { message, cause });
    }
  }
}

function isDefiniteOutcome(error: unknown): boolean {
  return hasCode(error, 'WRITE_CONFLICT', 'TRANSACTION_LOST', 'TRANSACTION_ENDED');
}
