import { Quota } from '@themisdb/base';
import { expect, test } from 'vitest';
import { themisError, type ErrorCode } from '@themisdb/protocol';
import type { Store, Transaction } from '@themisdb/storage';
import { makeSimEnv } from '@themisdb/testing';
import { unrestricted, isOwner } from '../access/principal.ts';
import { OpenTransactions } from './open-transactions.ts';
import { embeddedCaller } from '../access/caller.ts';

const user = embeddedCaller('default', unrestricted);

/** Begins a transaction whose commit fails with `end`. */
async function begin(end: Error): Promise<{ transactions: OpenTransactions; id: string }> {
  const transaction = {
    commit: () => Promise.reject(end),
    rollback: () => undefined,
    validate: () => undefined,
    refreshCatalog: () => undefined,
  };
  const store = {
    begin: () => transaction as unknown as Transaction,
    beginSnapshot: async () => transaction,
  } as unknown as Store;
  const transactions = new OpenTransactions({
    tokenLimitsOf: () => undefined,
    env: makeSimEnv(1),
    store,
    memory: new Quota(1e9),
    openMax: 1,
    idleMs: 1000,
    lifeMs: 1000,
    mayTakeOver: isOwner,
    makeId: () => 'one',
  });
  return { transactions, id: (await transactions.begin(user, {}, undefined)).id };
}

const codeOf = (work: Promise<unknown>): Promise<unknown> =>
  work.then(
    () => 'done',
    (error: { code?: unknown }) => error.code,
  );

test.each(['UNKNOWN_OUTCOME', 'STORE_FAILED'] as const)(
  'a commit that ended with %s may have had its effect, and says so ever after',
  async (code) => {
    const { transactions, id } = await begin(themisError(code, { message: 'm' }));
    expect(await codeOf(transactions.commit(user, id))).toBe(code);
    expect(transactions.find(id, user).state).toBe('unknown');
    const later = [
      transactions.commit(user, id),
      transactions.rollback(user, id),
      transactions.use(user, id, () => Promise.resolve()),
    ];
    for (const each of later) expect(await codeOf(each)).toBe('UNKNOWN_OUTCOME');
  },
);

test('a commit that failed because of a bug may also have taken effect', async () => {
  const { transactions, id } = await begin(new Error('a bug'));
  await codeOf(transactions.commit(user, id));
  expect(transactions.find(id, user).state).toBe('unknown');
});

test.each([
  ['WRITE_CONFLICT', 'WRITE_CONFLICT', 'rolled-back'],
  ['DISK_FULL', 'DISK_FULL', 'rolled-back'],
  ['NOT_LEADER', 'TRANSACTION_LOST', 'lost'],
] as const)('a commit refused with %s has had none', async (code: ErrorCode, told, state) => {
  const { transactions, id } = await begin(themisError(code, { message: 'm' }));
  expect(await codeOf(transactions.commit(user, id))).toBe(told);
  expect(transactions.find(id, user).state).toBe(state);
});

test('a transaction that a stopping server rolls back is lost, so that clients run it again', async () => {
  const ended = themisError('TRANSACTION_ENDED', { message: 'the transaction is rolled-back' });
  const { transactions, id } = await begin(ended);
  const interrupted = transactions.use(user, id, () => {
    transactions.rollbackAll();
    return Promise.reject(ended);
  });
  await expect(interrupted).rejects.toMatchObject({ code: 'TRANSACTION_LOST' });
  await expect(transactions.commit(user, id)).rejects.toMatchObject({ code: 'TRANSACTION_LOST' });
});
