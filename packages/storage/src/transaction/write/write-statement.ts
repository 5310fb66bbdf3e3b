import type { WriteStatement } from '../../contract/transaction.ts';
import type { TransactionState } from '../state.ts';

/** A part of a statement, whose checks run when the whole statement ends. */
export const nestedStatement: WriteStatement = { finish() {}, close() {} };

/** Ends the SQL statements of a transaction, one after another. See `Transaction.beginStatement`. */
export function statementOf(state: TransactionState): WriteStatement {
  return {
    finish: () => (state.deferred!.length === 0 ? undefined : state.runChecks(state.deferred!)),
    close: () => void (state.deferred = undefined),
  };
}
