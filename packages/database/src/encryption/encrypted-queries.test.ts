import {
  expectSameResults,
  scriptFiles,
  type ScriptTarget,
} from '@themisdb/testing/encrypted-copies';
import { longTest, sampleByEffort } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { Collections } from '../collections/collections.ts';
import type { Database } from '../embedded/types.ts';
import { openTestDatabase, testRootKeys, withDatabase } from '../testing/test-database.ts';
import { sessionWithout, testAuthorizer } from '../testing/test-users.ts';
import { KeyManager } from './key-rotation.ts';

const options = { rootKeys: () => testRootKeys(7) };

test.each(sampleByEffort(scriptFiles, 2))(
  '%s returns the same results when every attribute is encrypted',
  longTest,
  (file) =>
    withDatabase(options, async ({ env, open, database }) => {
      const { database: plain } = await openTestDatabase(env);
      // Re-encryption is off, so old and new keys stay mixed.
      const keys = new KeyManager(open);
      await expectSameResults(file, targetOf(plain), targetOf(database), async () => {
        if (keys.collections().length > 0) await keys.rotate('default');
      });

      await plain.close();
    }),
);

test('decrypted results are not stored in the result cache', () =>
  withDatabase(options, async ({ database }) => {
    const encryption = { fields: { pin: ['equality'] as const } };
    for (const spec of [{ name: 'plain' }, { name: 'secret', encryption }])
      await (await database.createCollection(spec)).insertMany([{ _key: 'k', pin: 1234 }]);
    const uses: unknown[] = [];
    for (const id of ['plain/k', 'plain/k', 'secret/k', 'secret/k']) {
      const run = await database.query('RETURN DOCUMENT(@id).pin', { id }, { cache: true }).run();
      expect(await run.all()).toEqual([1234]);
      uses.push(run.stats.resultCache);
    }
    expect(uses).toEqual(['miss', 'hit', 'bypass', 'bypass']);
  }));

test('a schema change that evaluates encrypted values needs the permission to read them', () =>
  withDatabase({ ...options, isAllowed: testAuthorizer }, async ({ open, database }) => {
    const encryption = { fields: { pin: ['equality'] as const } };
    const columns = [{ name: 'pin', type: 'string' }] as const;
    await (
      await database.createCollection({ name: 'secret', model: 'relational', columns, encryption })
    ).insert({ pin: '7' });
    const changes: ((collections: Collections) => Promise<unknown>)[] = [
      (all) =>
        all.alter('secret', {
          schema: { level: 'strict', rule: { properties: { pin: { pattern: '^7' } } } },
        }),
      (all) => all.alter('secret', { alterColumns: [{ name: 'pin', type: 'int' }] }),
      (all) => all.createIndex('secret', { type: 'persistent', fields: ['pin'], unique: true }),
    ];
    for (const change of changes) {
      await expect(
        change(new Collections(sessionWithout(open, 'encrypted:read'))),
      ).rejects.toMatchObject({ code: 'PERMISSION_DENIED' });
      await change(new Collections(sessionWithout(open, 'nothing')));
    }
  }));

function targetOf(database: Database): ScriptTarget {
  return {
    load: async (spec, rows) => (await database.createCollection(spec)).insertMany(rows),
    createGraph: (spec) => database.createGraph(spec),
    createIndex: (collection, spec) => database.collection(collection).createIndex(spec),
    query: (text, params, options) => database.query(text, params, options).all(),
  };
}
