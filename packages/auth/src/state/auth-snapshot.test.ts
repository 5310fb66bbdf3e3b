import { expect, test } from 'vitest';
import type { TokenRecord, UserRecord } from './auth-records.ts';
import { AuthSnapshot } from './auth-snapshot.ts';

test('the digest of the roles follows the permissions of users, and not their logins', () => {
  const digestOf = (grants: UserRecord['grants'], tokens: readonly TokenRecord[]): unknown => {
    const users = [{ type: 'user', name: 'ann', grants, createdMs: 0 } as UserRecord];
    return new AuthSnapshot(true, { users, tokens, revocations: [] }).sqlRoles.digest;
  };
  const login = { type: 'token', id: 'a', user: 'ann' } as TokenRecord;
  expect(digestOf([], [login])).toBe(digestOf([], []));
  expect(digestOf([{ role: 'admin', namespaces: ['a'] }], [])).not.toBe(digestOf([], []));
});
