import { describeTransaction, type Transaction } from './transaction.ts';

/** Describes a read that lacks an append which was acknowledged before the reader began, if there is one. */
export function findMissedAppend(history: readonly Transaction[]): string | undefined {
  const committed = history.filter(({ outcome }) => outcome === 'committed');
  const appends = committed.flatMap(({ steps, returned }) =>
    steps.flatMap((step) => (step.type === 'append' ? { ...step, returned } : [])),
  );
  for (const reader of committed)
    for (const step of reader.steps) {
      if (step.type !== 'read' || step.values === undefined) continue;
      const seen = new Set(step.values);
      const missed = appends.find(
        ({ key, value, returned }) =>
          key === step.key && returned < reader.call && !seen.has(value),
      );
      if (missed !== undefined)
        return `${describeTransaction(reader)} lacks ${missed.value} in ${missed.key}, acknowledged at ${missed.returned}`;
    }
  return undefined;
}
