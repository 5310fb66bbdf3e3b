import type { CollectionInfo } from '@themisdb/catalog';
import { type AccessGuard, type Transaction } from '@themisdb/storage';
import { describe, expect, test, vi } from 'vitest';
import { DecryptingTransaction } from '../encryption/decrypting-transaction.ts';
import { DocumentCipher } from '../encryption/document-cipher.ts';
import { type Authority, AuthorizedTransaction } from './authorized-transaction.ts';
import type { Authorizer, Permission } from './permission.ts';
import { anonymous, type Principal } from './principal.ts';
import { Privileges } from './privileges.ts';
import { noRoles } from './role-directory.ts';

/** The permission that each member needs; null if it touches no collection's data. */
const required: Record<
  | Exclude<keyof Transaction, 'chargeTo' | 'escalate' | 'locks' | 'schema' | 'writeAs'>
  | keyof AccessGuard,
  Permission | null
> = {
  get: 'entity:read',
  getMany: 'entity:read',
  prefetch: 'entity:write',
  scan: 'entity:read',
  scanColumns: 'entity:read',
  scanIndex: 'entity:read',
  edges: 'entity:read',
  search: 'entity:read',
  measure: 'entity:read',
  runOnShards: 'entity:read',
  count: 'entity:read',
  collectionVersion: 'entity:read',
  readPoints: 'entity:read',
  readTotals: 'entity:read',
  insert: 'entity:write',
  insertMany: 'entity:write',
  insertRows: 'entity:write',
  beginLoad: 'entity:write',
  makeRoom: 'entity:write',
  scanRuns: 'entity:read',
  canLoad: 'entity:write',
  statement: 'entity:write',
  openSnapshot: null,
  snapshot: null,
  at: null,
  put: 'entity:write',
  replace: 'entity:write',
  update: 'entity:write',
  remove: 'entity:write',
  putPoints: 'entity:write',
  removePoints: 'entity:write',
  lockByKey: 'entity:write',
  lockRow: 'entity:write',
  chooseRow: 'entity:write',
  noteConflictingRow: 'entity:write',
  mustSeeCommitted: null,
  isSkipped: 'entity:write',
  guard: null,
  mustUse: null,
  mustStillRead: null,
  redact: null,
  readTimestamp: null,
  provisionalVersion: null,
  catalog: null,
  readOnly: null,
  indexesReadable: null,
  state: null,
  writes: null,
  findIdempotencyRecord: null,
  putIdempotencyRecord: null,
  validate: null,
  pin: null,
  isDistributed: null,
  refreshCatalog: null,
  useDefinitions: null,
  constraints: null,
  code: null,
  savepoint: null,
  commit: null,
  rollback: null,
};
const guarded = Object.entries(required).filter(([, permission]) => permission !== null);

const collection = { namespace: 'default', name: 'secret' } as CollectionInfo;
const user: Principal = { type: 'user', name: 'ada' };
/** Thrown by every method of the wrapped transaction. */
const reachedStore = new Error('the call reached the store');
const inner = new Proxy({} as Transaction, {
  get: (_, name) =>
    name === 'catalog'
      ? {}
      : () => {
          throw reachedStore;
        },
});

const authority = (principal: Principal, authorizer: Authorizer): Authority => ({
  caller: { namespace: 'default', principal },
  privileges: new Privileges(
    authorizer,
    noRoles,
    () => ({ has: () => false, find: () => undefined }) as never,
  ),
  runPolicy: () => expect.unreachable(),
});

const wrappers = {
  AuthorizedTransaction: (principal: Principal, authorizer: Authorizer, store = inner) =>
    new AuthorizedTransaction(store, authority(principal, authorizer)),
  DecryptingTransaction: (principal: Principal, authorizer: Authorizer, store = inner) =>
    new DecryptingTransaction(
      store,
      authority(principal, authorizer),
      new DocumentCipher(undefined),
    ),
};

/** Calls a method on the collection, and starts the iterator if it returns one. */
async function call(transaction: Transaction, method: string): Promise<void> {
  const target =
    { insertRows: { collection }, statement: { writes: [{ collection }] } }[method] ?? collection;
  const index = { paths: [] };
  const result = await Reflect.get(transaction, method).call(
    transaction,
    target,
    index,
    method === 'lockByKey' ? { mode: 'update' } : undefined,
  );
  await result?.next?.();
}

describe.each(Object.entries(wrappers))('%s', (_name, wrap) => {
  test('has a row in the table for every member', () => {
    const members = Object.getOwnPropertyNames(Object.getPrototypeOf(wrap(user, () => true)));
    expect(members.filter((name) => !Object.hasOwn(required, name))).toEqual([
      'constructor',
      'wrap',
    ]);
  });

  test.each(guarded)('%s needs %s on the collection', async (method, permission) => {
    const isRequired: Authorizer = (_, request) =>
      request.permission === permission && request.collection === collection.name;
    const allOthers: Authorizer = (principal, request) => !isRequired(principal, request);
    await expect(call(wrap(user, allOthers), method)).rejects.toMatchObject({
      code: 'PERMISSION_DENIED',
      details: { permission },
    });
    await expect(call(wrap(anonymous, allOthers), method)).rejects.toMatchObject({
      code: 'UNAUTHENTICATED',
    });
    await expect(call(wrap(user, isRequired), method)).rejects.toBe(reachedStore);
  });

  test('a physical copy keeps its ring ranges', () => {
    const scanRuns = vi.fn<Transaction['scanRuns']>();
    const ringRanges = [{ start: 1n, end: 2n }];
    const store = { scanRuns, indexesReadable: true } as unknown as Transaction;
    wrap(user, () => true, store).scanRuns(collection, 'records', ringRanges);
    expect(scanRuns).toHaveBeenCalledWith(collection, 'records', ringRanges);
  });

  test('a fragment needs entity:read on every collection that it joins', () => {
    const transaction = wrap(user, (_, request) => request.collection !== collection.name);
    const open = { ...collection, name: 'open' };
    expect(() => transaction.runOnShards(open, null, { joined: [open, collection] })).toThrow(
      expect.objectContaining({ code: 'PERMISSION_DENIED' }),
    );
  });
});
