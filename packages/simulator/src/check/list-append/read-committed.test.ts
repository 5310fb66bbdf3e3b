import { expect, test } from 'vitest';
import { checkTransactions } from './check-transactions.ts';
import { findMissedAppend } from './recency.ts';
import type { Step, Transaction } from './transaction.ts';

const append = (key: string, value: number): Step => ({ type: 'append', key, value });
const read = (key: string, ...values: number[]): Step => ({ type: 'read', key, values });
const at = (call: number, ...steps: Step[]): Transaction => ({
  process: `p${call}`,
  call,
  returned: call + 5,
  outcome: 'committed',
  steps,
});
const writer = at(0, append('x', 1), append('y', 1));

test.each<[string, Transaction[], string]>([
  ['read skew', [writer, at(1, read('x'), read('y', 1))], 'valid'],
  ['an aborted read', [{ ...writer, outcome: 'failed' }, at(1, read('x', 1))], 'violation'],
  [
    'a dirty write',
    [writer, at(1, append('x', 2), append('y', 2)), at(2, read('x', 1, 2), read('y', 2, 1))],
    'violation',
  ],
])('READ COMMITTED and %s', (_, history, verdict) => {
  expect(checkTransactions(history, 'read-committed').type).toBe(verdict);
  expect(checkTransactions(history, 'snapshot').type).toBe('violation');
});

test('a read may miss an append only until it is acknowledged', () => {
  expect(findMissedAppend([writer, at(4, read('x')), at(6, read('x', 1))])).toBeUndefined();
  expect(findMissedAppend([writer, at(6, read('x'))])).toContain('lacks 1 in x');
});
