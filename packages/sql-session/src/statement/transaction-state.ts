import { assert } from '@themisdb/base';

export type TransactionState =
  /** Between transactions. */
  | 'idle'
  /** Statements run without BEGIN. The end of their batch commits them. */
  | 'implicit'
  /** Between BEGIN and its end. */
  | 'explicit'
  /** After an error in a transaction block, which accepts only its end or a rollback to a savepoint. */
  | 'failed'
  /** The server has rolled the transaction back, and the client does not know yet. Its next statement fails. */
  | 'aborted implicit'
  | 'aborted explicit'
  /** From here on, only the commit itself decides the outcome. */
  | 'committing'
  | 'closed';

export type TransactionEvent =
  | 'statement'
  | 'begin'
  | 'commit'
  | 'committed'
  | 'rollback'
  | 'rollbackToSavepoint'
  /** The client is told of an error. */
  | 'error'
  /** A time limit was reached, a permission was revoked, or the server stops. */
  | 'abort';

/**
 * The state of a session after each event. An event that is missing must not occur. Any state can be `closed`.
 *
 * Invariant: `committing` is reached only from states in which the transaction has all its writes and locks.
 */
// prettier-ignore
const transitions: Readonly<Record<TransactionState, Partial<Record<TransactionEvent, TransactionState>>>> = {
  'idle':             { statement: 'implicit',         error: 'idle',   rollback: 'idle',   abort: 'idle',             begin: 'explicit', commit: 'committing' },
  'implicit':         { statement: 'implicit',         error: 'idle',   rollback: 'idle',   abort: 'aborted implicit', begin: 'explicit', commit: 'committing' },
  'explicit':         { statement: 'explicit',         error: 'failed', rollback: 'idle',   abort: 'aborted explicit', begin: 'explicit', commit: 'committing', rollbackToSavepoint: 'explicit' },
  'failed':           { statement: 'failed',           error: 'failed', rollback: 'idle',   abort: 'aborted explicit', rollbackToSavepoint: 'explicit' },
  'aborted implicit': { statement: 'aborted implicit', error: 'idle',   rollback: 'idle',   abort: 'aborted implicit' },
  'aborted explicit': { statement: 'aborted explicit', error: 'failed', rollback: 'idle',   abort: 'aborted explicit' },
  'committing':       { statement: 'committing',       error: 'idle',   rollback: 'idle',   abort: 'committing',       committed: 'idle' },
  'closed':           { statement: 'closed',           error: 'closed', rollback: 'closed', abort: 'closed',           committed: 'closed' },
};

export function stateAfter(state: TransactionState, event: TransactionEvent): TransactionState {
  const next = transitions[state][event];
  assert(next !== undefined, 'the state of the transaction allows the event');
  return next;
}
