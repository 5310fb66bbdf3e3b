import { describe, expect, test } from 'vitest';
import { readChanges } from '../changes/changes.ts';
import { Collections } from '../collections/collections.ts';
import { writeEntities } from '../entities/batch.ts';
import { findEntity, insertEntity } from '../entities/entities.ts';
import { beginImport } from '../import/importer.ts';
import { testRootKeys, withDatabase } from '../testing/test-database.ts';
import { sessionWithout, testAuthorizer } from '../testing/test-users.ts';
import { beginTransaction, findTransaction } from '../transactions/transactions.ts';
import type { OpenDatabase } from './open-database.ts';

const denied = { code: 'PERMISSION_DENIED' };

/** Runs `body` with the collections `secret` and `shared`, which each have the entity `a`. */
function withSecret(
  body: (open: OpenDatabase) => Promise<void>,
  isEncrypted = false,
): Promise<void> {
  const options = { isAllowed: testAuthorizer, rootKeys: () => testRootKeys(1) };
  return withDatabase(options, async ({ open, database }) => {
    const encryption = isEncrypted ? { fields: { pin: ['equality'] as const } } : undefined;
    for (const name of ['secret', 'shared']) {
      const collection = await database.createCollection({ name, encryption });
      await collection.createIndex({ type: 'persistent', fields: ['pin'] });
      await collection.put('a', { pin: 1234 });
    }
    await body(open);
  });
}

test('a write is authorized on its own and inside an open transaction', () =>
  withSecret(async (open) => {
    const session = sessionWithout(open, 'entity:write');
    const { id: transactionId } = await beginTransaction(session, {});
    for (const each of [session, sessionWithout(open, 'entity:write', { transactionId })]) {
      await expect(insertEntity(each, 'secret', {})).rejects.toMatchObject(denied);
      const items = [{ ref: 'secret/a', entity: {} }];
      await expect(writeEntities(each, { items, atomic: true })).rejects.toMatchObject(denied);
      await insertEntity(each, 'shared', {});
    }
  }));

test('an unreadable collection is hidden, also inside an open transaction', () =>
  withSecret(async (open) => {
    const session = sessionWithout(open, 'entity:read');
    expect(new Collections(session).list().map(({ name }) => name)).toEqual(['shared']);
    const { id: transactionId } = await beginTransaction(session, {});
    for (const each of [session, sessionWithout(open, 'entity:read', { transactionId })]) {
      await expect(findEntity(each, 'secret/a')).rejects.toMatchObject({
        code: 'COLLECTION_NOT_FOUND',
      });
    }
  }));

test.each(['entity:read', 'changes:read'] as const)('the change feed needs %s', (permission) =>
  withSecret(async (open) => {
    const { changes } = await readChanges(
      sessionWithout(open, permission),
      { limit: 10 },
      undefined,
    );
    expect(changes.map(({ collection }) => collection)).toEqual(['shared']);
  }),
);

test('an import is denied before it reads the ledger', () =>
  withSecret(async (open) => {
    const options = { onDuplicate: 'error', errorsMax: 1 } as const;
    const importing = beginImport(sessionWithout(open, 'entity:write'), 'secret', options);
    await expect(importing).rejects.toMatchObject(denied);
  }));

test('a stored response is withheld from a retry with fewer read rights', () =>
  withSecret(async (open) => {
    const caller = { idempotency: { key: 'once', fingerprint: 'insert' } };
    await insertEntity(sessionWithout(open, 'nothing', caller), 'shared', {});
    const retry = insertEntity(sessionWithout(open, 'entity:read', caller), 'shared', {});
    await expect(retry).rejects.toMatchObject(denied);
  }));

test('a credential with fewer permissions cannot take over a transaction', () =>
  withSecret(async (open) => {
    const [full, limited] = [sessionWithout(open, 'nothing'), sessionWithout(open, 'entity:write')];
    const [ofFull, ofLimited] = [
      await beginTransaction(full, {}),
      await beginTransaction(limited, {}),
    ];
    expect(() => findTransaction(limited, ofFull.id)).toThrow(/no open transaction/);
    expect(findTransaction(full, ofLimited.id)).toBe(ofLimited);
  }));

describe('without encrypted:read', () => {
  test('attributes are returned as ciphertext', () =>
    withSecret(async (open) => {
      const session = sessionWithout(open, 'encrypted:read');
      expect((await findEntity(session, 'secret/a'))!.document()['pin']).toHaveProperty(
        '$encrypted',
      );
      expect((await findEntity(session, 'shared/a'))!.document()['pin']).toBe(1234);
    }, true));

  const methods = [
    'scanIndex',
    'insert',
    'insertMany',
    'beginLoad',
    'put',
    'replace',
    'update',
  ] as const;
  test.each(methods)('%s is denied', (method) =>
    withSecret(async (open) => {
      const attempt = sessionWithout(open, 'encrypted:read').write(async (transaction) => {
        const collection = transaction.catalog.find('default', 'secret')!;
        const { uuid } = (await findEntity(sessionWithout(open, 'nothing'), 'secret/a'))!;
        const document = { _key: 'a', pin: 1 };
        const calls = {
          scanIndex: () =>
            transaction
              .reader(collection)
              .scanIndex(collection.indexes[0]!, { equal: [1234] })
              .next(),
          insert: () => transaction.writer(collection).insert({ pin: 1 }),
          insertMany: () => transaction.writer(collection).insertMany([{ pin: 1 }]),
          beginLoad: () => transaction.writer(collection).beginLoad().close(),
          put: () => transaction.writer(collection).put(document),
          replace: () => transaction.writer(collection).replace(uuid, document),
          update: () => transaction.writer(collection).update(uuid, document),
        };
        await calls[method]();
        return () => null;
      });
      await expect(attempt).rejects.toMatchObject({
        ...denied,
        details: { permission: 'encrypted:read' },
      });
    }, true),
  );
});
