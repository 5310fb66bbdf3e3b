import { Quota, Account } from '@themisdb/base';
import { expect, test } from 'vitest';
import { parseJson, parseJsonInSteps } from './json.ts';
import { accountKinds } from './memory-errors.ts';

function parseWithin(quota: Quota, text: string): unknown {
  const memory = new Account(quota, accountKinds.body, undefined);
  const steps = parseJsonInSteps(text, undefined, (bytes) => memory.charge(bytes));
  for (let next = steps.next(); ; next = steps.next()) if (next.done === true) return next.value;
}

test.each([
  ['nested arrays', `[${'[[]],'.repeat(200_000)}0]`],
  ['numbered attributes', `[${'{"1000":0},'.repeat(1000)}0]`],
])('%s are charged by their size in memory', (_, text) => {
  expect(() => parseWithin(new Quota(16e6), text)).toThrow(
    expect.objectContaining({ code: 'BODY_TOO_LARGE' }),
  );
});

test('a body that fits only on an idle server is refused as retryable', () => {
  const quota = new Quota(16e6);
  const text = `"${'a'.repeat(3e6)}"`;
  expect(parseWithin(quota, text)).toHaveLength(3e6);
  expect(() => parseWithin(quota, text)).toThrow(
    expect.objectContaining({ code: 'TOO_MANY_REQUESTS' }),
  );
});

test.each([4095, 4096, 10_000])('a string of %i escapes reads back', (count) => {
  const text = `${'ä\n'.repeat(count)}end`;
  expect(parseJson(JSON.stringify(text))).toBe(text);
});

function request(): Record<'body' | 'transaction' | 'statement' | 'other', Account> {
  const [quota, holder] = [new Quota(10e6, 0.75), { user: 'a', credential: 'a' }];
  const body = new Account(quota, accountKinds.body, holder);
  return {
    body,
    transaction: new Account(quota, accountKinds.transaction, holder, body),
    statement: new Account(quota, accountKinds.statement, holder, body),
    other: new Account(quota, accountKinds.statement, holder),
  };
}

test.each([
  ['body', 'BODY_TOO_LARGE'],
  ['transaction', 'TRANSACTION_TOO_LARGE'],
  ['statement', 'QUERY_MEMORY'],
  ['other', 'TOO_MANY_REQUESTS'],
] as const)('a statement that lacks the memory which the %s holds gets %s', (largest, code) => {
  const accounts = request();
  accounts[largest].charge(6e6);
  const { used } = accounts.statement;
  expect(() => accounts.statement.charge(2e6)).toThrow(expect.objectContaining({ code }));
  expect(accounts.statement.used).toBe(used);
});

test('a refusal names the account that is the largest now', () => {
  const { body, transaction, statement, other } = request();
  body.charge(4e6);
  transaction.charge(3e6);
  body.close();
  other.charge(4e6);
  expect(() => statement.charge(1e6)).toThrow('needs most for its transaction');
  expect(statement.totalBytes).toBe(3e6);
});
