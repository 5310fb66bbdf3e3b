import { silentLog } from '@themisdb/base';
import { KeyChanges, makeDatabase, type Database } from '@themisdb/database';
import { RootKeys } from '@themisdb/pki';
import { expect, test } from 'vitest';
import { expectSameAnswers, scriptFiles, type ScriptTarget } from '../testing/encrypted-copies.ts';
import { embedded, open, openData } from './open.ts';

const keys = RootKeys.parse(Buffer.alloc(32, 7).toString('base64')) as RootKeys;

test.each(scriptFiles)('%s gives the same where everything is encrypted', async (file) => {
  const plain = await open('unused', { engine: 'memory', log: silentLog });
  const opened = embedded(
    await openData('unused', { engine: 'memory', log: silentLog, rootKeys: () => keys }),
  );
  const encrypted = makeDatabase(opened, 'default');
  // Nothing is written anew, so old and new keys stay mixed.
  const changes = new KeyChanges(opened, () => false);
  await expectSameAnswers(file, targetOf(plain), targetOf(encrypted), async () => {
    if (changes.collections().length > 0) await changes.rotate('default');
  });
  changes.close();
  await plain.close();
  await encrypted.close();
});

test('what was decrypted is not kept in the cache of results', async () => {
  const data = await openData('unused', { engine: 'memory', log: silentLog, rootKeys: () => keys });
  const database = makeDatabase(embedded(data), 'default');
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
  await database.close();
});

function targetOf(database: Database): ScriptTarget {
  return {
    load: async (spec, rows) => (await database.createCollection(spec)).insertMany(rows),
    createGraph: (spec) => database.createGraph(spec),
    createIndex: (collection, spec) => database.collection(collection).createIndex(spec),
    query: (text, params, options) => database.query(text, params, options).all(),
  };
}
