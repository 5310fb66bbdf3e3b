import type { CollectionInfo } from '@themisdb/catalog';
import type { Uuid } from '@themisdb/protocol';
import type { Transaction, TableWriter } from '@themisdb/storage';
import { describe, expect, test } from 'vitest';
import { DecryptingTransaction } from '../encryption/decrypting-transaction.ts';
import { DocumentCipher } from '../encryption/document-cipher.ts';
import { type Authority, AuthorizedTransaction } from './authorized-transaction.ts';
import type { Authorizer, Permission } from './permission.ts';
import { anonymous, type Principal } from './principal.ts';
import { Privileges } from './privileges.ts';
import { noRoles } from './role-directory.ts';

/** Opening a reader needs `entity:read`. These are the methods of a writer that need `entity:write`. */
const writes: Record<Exclude<keyof TableWriter, 'uuidOf'>, true> = {
  prefetch: true,
  insert: true,
  insertMany: true,
  beginLoad: true,
  tryBeginChange: true,
  tryBeginUpsert: true,
  makeRoom: true,
  canLoad: true,
  put: true,
  replace: true,
  update: true,
  remove: true,
  putPoints: true,
  removePoints: true,
  lockAndFetch: true,
  lockRow: true,
  chooseRow: true,
  noteConflictingRow: true,
  isSkipped: true,
};

const collection = {
  id: 1,
  namespace: 'default',
  name: 'secret',
  encryption: { attributes: [], keys: [] },
} as unknown as CollectionInfo;
const user: Principal = { type: 'user', name: 'ada' };
/** Thrown by every method of the wrapped transaction's tables. */
const reachedStore = new Error('the call reached the store');
const reach = (): never => {
  throw reachedStore;
};
const table = new Proxy({}, { get: () => reach });
const inner = {
  catalog: {},
  constraints: {},
  indexesReadable: true,
  reader: () => table,
  writer: () => table,
  statement: reach,
} as unknown as Transaction;

const authority = (principal: Principal, authorizer: Authorizer): Authority => ({
  caller: { namespace: 'default', principal },
  privileges: new Privileges(
    authorizer,
    noRoles,
    () => ({ has: () => false, find: () => undefined }) as never,
  ),
  runPolicy: () => expect.unreachable(),
  database: {
    diskLimits: { mustHaveRoom() {}, growthOf: () => undefined },
    store: { statistics: {} as never },
  },
});

const wrappers = {
  AuthorizedTransaction: (principal: Principal, authorizer: Authorizer) =>
    new AuthorizedTransaction(inner, authority(principal, authorizer)),
  DecryptingTransaction: (principal: Principal, authorizer: Authorizer) =>
    new DecryptingTransaction(
      inner,
      authority(principal, authorizer),
      new DocumentCipher(undefined),
    ),
};

/** Each way to a collection's data, with the permission that it needs. */
const uses: readonly (readonly [string, Permission, (transaction: Transaction) => unknown])[] = [
  ['a reader', 'entity:read', (transaction) => transaction.reader(collection).count()],
  [
    'a statement',
    'entity:write',
    (transaction) =>
      transaction.statement({ writes: [{ collection, event: 'insert' }] }, () => undefined),
  ],
  ...Object.keys(writes).map(
    (method) =>
      [
        method,
        'entity:write',
        (transaction: Transaction) => {
          const writer = transaction.writer(collection);
          return Reflect.get(writer, method).call(writer, { collection }, { mode: 'update' });
        },
      ] as const,
  ),
];

/** A table with encrypted attributes declines these for every caller. */
const setWrites = ['tryBeginChange', 'tryBeginUpsert'] as const;

test.each(setWrites)('%s never reaches a table with encrypted attributes', async (method) => {
  const writer = wrappers.DecryptingTransaction(user, () => true).writer(collection);
  expect(await writer[method]({} as never)).toBeUndefined();
});

describe.each(Object.entries(wrappers))('%s', (name, wrap) => {
  const declined: readonly string[] = name === 'DecryptingTransaction' ? setWrites : [];
  const offered = uses.filter(([use]) => !declined.includes(use));

  test.each(offered)('%s needs %s on the collection', async (_, permission, use) => {
    const isRequired: Authorizer = (_, request) =>
      request.permission === permission && request.collection === collection.name;
    const allOthers: Authorizer = (principal, request) => !isRequired(principal, request);
    const call = async (principal: Principal, authorizer: Authorizer): Promise<unknown> =>
      await use(
        wrap(
          principal,
          (...given) => given[1].permission === 'encrypted:read' || authorizer(...given),
        ),
      );
    await expect(call(user, allOthers)).rejects.toMatchObject({
      code: 'PERMISSION_DENIED',
      details: { permission },
    });
    await expect(call(anonymous, allOthers)).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
    await expect(call(user, isRequired)).rejects.toBe(reachedStore);
  });

  test('a check for one kind of write does not admit another', async () => {
    const writer = wrap(user, (_, request) => request.privilege !== 'd').writer(collection);
    await expect((async () => await writer.insert({}))()).rejects.toBe(reachedStore);
    await expect((async () => await writer.remove('' as Uuid))()).rejects.toMatchObject({
      code: 'PERMISSION_DENIED',
    });
  });
});
