import { isPrefix, type ListValue, type Transaction } from './transaction.ts';

/** Identifies the transaction and step that appended a value. */
export interface Append {
  readonly transaction: Transaction;
  readonly key: string;
  readonly value: ListValue;
  /** The index of the step within the transaction. */
  readonly step: number;
  /** Whether the transaction appended to the key again later. */
  readonly isIntermediate: boolean;
}

/** Indexes all appends of a history by key and value, and records values that were appended twice. */
export class Appends {
  readonly duplicates: Append[] = [];
  readonly #byKey = new Map<string, Map<ListValue, Append>>();

  constructor(transactions: readonly Transaction[]) {
    for (const transaction of transactions) this.#addAll(transaction);
  }

  find(key: string, value: ListValue): Append | undefined {
    return this.#byKey.get(key)?.get(value);
  }

  /** Yields the appends to a key, in no particular order. */
  *of(key: string): Iterable<Append> {
    yield* this.#byKey.get(key)?.values() ?? [];
  }

  keys(): Iterable<string> {
    return this.#byKey.keys();
  }

  #addAll(transaction: Transaction): void {
    const last = new Map<string, number>();
    transaction.steps.forEach(({ type, key }, at) => {
      if (type === 'append') last.set(key, at);
    });
    transaction.steps.forEach((step, at) => {
      if (step.type !== 'append') return;
      const { key, value } = step;
      const append = { transaction, key, value, step: at, isIntermediate: last.get(key)! > at };
      const ofKey = this.#byKey.get(key) ?? new Map<ListValue, Append>();
      this.#byKey.set(key, ofKey);
      if (ofKey.has(value)) this.duplicates.push(append);
      else ofKey.set(value, append);
    });
  }
}

/**
 * Returns the transactions that count as committed. These are the acknowledged ones, plus any transaction of
 * unknown outcome whose append was read by a transaction that counts as committed.
 */
export function committedTransactions(
  transactions: readonly Transaction[],
  appends: Appends,
): Transaction[] {
  const committed = new Set(transactions.filter(({ outcome }) => outcome === 'committed'));
  // Most lists that were read are a prefix of an earlier one, so remember the longest list of each key.
  const longest = new Map<string, readonly ListValue[]>();
  // The set grows during the iteration, which also visits the added transactions.
  for (const { steps } of committed) {
    for (const step of steps) {
      if (step.type !== 'read' || step.values === undefined) continue;
      const { key } = step;
      const known = longest.get(key) ?? [];
      if (isPrefix(step.values, known)) continue;
      if (step.values.length > known.length) longest.set(key, step.values);
      for (const value of step.values) {
        const writer = appends.find(key, value)?.transaction;
        if (writer?.outcome === 'unknown') committed.add(writer);
      }
    }
  }
  return transactions.filter((transaction) => committed.has(transaction));
}
