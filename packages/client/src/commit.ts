import { hasCode, isThemisError } from '@themisdb/base';
import { themisError, type TransactionAnswer } from '@themisdb/protocol';
import { isInDoubt } from './retry.ts';
import type { Session } from './session.ts';

/** The commit of one transaction. All its attempts have the same idempotency key. */
export class Commit {
  readonly #session: Session;
  readonly #key: string;
  /** An attempt may have taken effect, so the failure of a later one does not mean that none did. */
  #isInDoubt = false;

  constructor(session: Session) {
    this.#session = session;
    // The answer is kept on a shard that takes part anyway.
    const place = session.lastUuid === undefined ? '' : `@${session.lastUuid}`;
    this.#key = `commit-${session.transaction}${place}`;
  }

  async send(timeoutMs: number = this.#session.caller.timeoutMs): Promise<TransactionAnswer> {
    const endMs = performance.now() + timeoutMs;
    const isRepeated = this.#isInDoubt;
    try {
      const answer = await this.#session.call({
        method: 'POST',
        path: '/transaction/commit',
        headers: { 'idempotency-key': this.#key },
        isWrite: true,
        isRepeatable: isRepeated,
        timeoutMs,
      });
      return answer.body as TransactionAnswer;
    } catch (cause) {
      this.#isInDoubt ||= isInDoubt(cause);
      if (!this.#isInDoubt || tellsOutcome(cause)) throw cause;
      const remainingMs = Math.floor(endMs - performance.now());
      if (!isRepeated && remainingMs > 0) return this.send(remainingMs);
      const why = isThemisError(cause) ? cause.message : String(cause);
      const message = `the transaction may or may not have committed; commit it again, or read before running it again (${why})`;
      throw themisError('UNKNOWN_OUTCOME', { message, cause });
    }
  }
}

function tellsOutcome(error: unknown): boolean {
  return hasCode(error, 'WRITE_CONFLICT', 'TRANSACTION_LOST', 'TRANSACTION_ENDED');
}
