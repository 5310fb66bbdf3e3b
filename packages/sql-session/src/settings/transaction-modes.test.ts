import { expect, test } from 'vitest';
import { bump, withAccounts } from '../testing/accounts.ts';

test('a transaction keeps its modes when their defaults change', () =>
  withAccounts({}, async ({ a }) => {
    await a.must(
      `CREATE FUNCTION bump() RETURNS int LANGUAGE sql SET default_transaction_read_only = on AS '${bump(1)} RETURNING n'`,
    );
    expect(await a.must('BEGIN READ WRITE; SELECT bump()')).toBe('1');
    await a.must('SET default_transaction_deferrable = on');
    expect(await a.must('SHOW transaction_deferrable')).toBe('off');
    await a.must('SET default_transaction_isolation = serializable; COMMIT');
    expect(await a.must('BEGIN; RESET ALL; SHOW transaction_isolation')).toBe('serializable');
    await a.must('SET default_transaction_read_only = on; COMMIT');
    expect(await a.must('SHOW transaction_isolation')).toBe('read committed');
    expect(await a.query(`RESET ALL; ${bump(1)}`)).toBe('ERROR 25006');
    await a.must('DISCARD ALL');
    expect(await a.must(bump(1))).toBe('UPDATE 1');
  }));
