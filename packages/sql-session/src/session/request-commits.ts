import { type ClaimedKey, type IdempotentResponse, type Session } from '@themisdb/database';
import { stringifyJson, type SqlResponse } from '@themisdb/protocol';
import type { Timestamp } from '@themisdb/storage';
import type { Portal } from '../statement/portal.ts';
import type { CommitObserver, EffectKind } from '../statement/transaction-block.ts';

/**
 * Follows the commits of one request, and makes it take effect at most once under its idempotency key.
 *
 * - The key is not touched before the first statement that can have effects, so a read costs nothing more.
 * - A commit without effects stores nothing.
 * - If the first commit with effects is also the last, it stores the response. Otherwise it only notes that the request
 *   has begun, and `end` stores the response.
 */
export class RequestCommits implements CommitObserver {
  lastCommit: Timestamp | undefined;
  /** Whether a commit with effects has succeeded. */
  hasCommitted = false;
  /** Whether a statement has run in the mode `locking`, whose conflicts no inner layer repeats. */
  hasTakenLocks = false;
  /**
   * Returns the response of the request if the next commit is its last. `portal` is the statement whose rows are going to
   * be sent after that commit, if any.
   */
  finalResponse: (portal: Portal | undefined) => SqlResponse | undefined = () => undefined;
  readonly #session: Session;
  #claim: ClaimedKey | undefined;
  #isChecked = false;
  #hasImmediateEffects = false;
  #hasStoredResponse = false;

  constructor(session: Session) {
    this.#session = session;
  }

  /** Whether the request has changed something for good, so that it must not run again. */
  get hasEffects(): boolean {
    return this.hasCommitted || this.#hasImmediateEffects;
  }

  get uncheckedKey(): CommitObserver['uncheckedKey'] {
    return this.#isChecked ? undefined : this.#claim?.key;
  }

  beforeEffects(kind: EffectKind): Promise<void> | undefined {
    this.hasTakenLocks ||= kind === 'locking';
    this.#hasImmediateEffects ||= kind === 'immediate';
    return this.#session.caller.idempotency === undefined ? undefined : this.#useKey(kind);
  }

  async #useKey(kind: EffectKind): Promise<void> {
    const session = this.#session;
    const { key } = (this.#claim ??= await session.database.idempotency.claim(session.caller));
    if (kind === 'optimistic') return;
    if (kind === 'immediate' && session.mayWrite) await session.markBegun(key);
    else if (!this.#isChecked) await key.find();
    this.#isChecked = true;
  }

  /**
   * Call this after an error that the first execution of the request may have caused, for example by dropping a table.
   * @throws The error that replays the response of that execution, if there was one.
   */
  async mustBeFirst(): Promise<void> {
    if (this.#claim === undefined && this.#session.caller.idempotency !== undefined)
      await this.#useKey('locking');
  }

  beforeCommit(portal: Portal | undefined): IdempotentResponse | undefined {
    if (this.#claim === undefined || this.hasEffects) return undefined;
    const response = this.finalResponse(portal);
    this.#hasStoredResponse = response !== undefined;
    return { key: this.#claim.key, text: response && stringifyJson(response) };
  }

  committed(timestamp: Timestamp, hasEffects: boolean): void {
    this.lastCommit = timestamp;
    this.hasCommitted ||= hasEffects;
  }

  /** @param response Undefined if its rows have been streamed, so that it cannot be replayed. */
  end(response: SqlResponse | undefined): Promise<void> | undefined {
    const isMissing = this.hasEffects && !this.#hasStoredResponse && this.#session.mayWrite;
    if (this.#claim === undefined || response === undefined || !isMissing) return undefined;
    return this.#session.storeLateResponse(this.#claim.key, stringifyJson(response));
  }

  close(): void {
    this.#claim?.release();
  }
}
