import { expect, test } from 'vitest';
import { Bank, type BankDocument } from './bank.ts';
import type { Verdict } from './http-client.ts';

const transfer: readonly BankDocument[] = [
  { _key: 'a1', balance: -5 },
  { _key: 'a2', balance: 5 },
  { _key: 'receipt', from: 'a1', to: 'a2', amount: 5 },
];

async function findings(told: Verdict, seen: readonly BankDocument[]): Promise<string> {
  const bank = new Bank();
  bank.receipts[told].push('receipt');
  await bank.auditOnce('bank', async () => ({
    type: 'response',
    status: 200,
    code: undefined,
    body: { results: [seen] },
  }));
  return bank.violations.map(({ text }) => text).join();
}

test('a transfer with an open outcome may be seen wholly or not at all, but never in part', async () => {
  expect(await findings('unknown', transfer)).toBe('');
  expect(await findings('unknown', [])).toBe('');
  for (const one of transfer) {
    for (const part of [[one], transfer.filter((other) => other !== one)]) {
      expect(await findings('unknown', part)).toContain('half a transaction');
    }
  }
});

test('the outcome reported to the client must be true', async () => {
  expect(await findings('done', [])).toBe('acknowledged transfers are missing: receipt');
  expect(await findings('refused', transfer)).toBe('refused transfers happened: receipt');
});
