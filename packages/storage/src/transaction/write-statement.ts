import type { WriteStatement } from '../contract/transaction.ts';
import { ReadSet } from './read-set.ts';
import type { TransactionState } from './state.ts';

/** A part of a statement, whose checks run when the whole statement ends. */
export const nestedStatement: WriteStatement = { finish() {}, close() {} };

/** Ends the SQL statements of a transaction, one after another. See `Transaction.beginStatement`. */
export function statementOf(state: TransactionState): WriteStatement {
  return {
    finish: () => (state.deferred!.length === 0 ? undefined : runDeferred(state)),
    close: () => void (state.deferred = undefined),
  };
}

async function runDeferred(state: TransactionState): Promise<void> {
  const { reads } = state;
  state.reads ??= state.constraintReads ??= new ReadSet();
  try {
    // An action can write, and so defer further checks.
    while (state.deferred!.length > 0)
      for (const check of state.deferred!.splice(0)) {
        await check();
        if (state.isSliceOver()) await state.pause();
      }
  } finally {
    state.reads = reads;
  }
}
