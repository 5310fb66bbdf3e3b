import type { Transaction } from './transaction.ts';

/** Reports when the data that a transaction has read may have changed. */
export interface Watches {
  /**
   * Watches the reads of an open transaction with the option `isWatched`, including those of the catalog.
   * Keep the transaction open until `registered` resolves.
   *
   * @param onChange Called at most once. It is certain to be called after a change, and may be called without one.
   */
  add(
    transaction: Transaction,
    namespace: string,
    onChange: () => void,
  ): { readonly watch: Watch; readonly registered: Promise<unknown> };
}

export interface Watch {
  cancel(): void;
}
