import { silentLog } from '@themisdb/base';
import { KeyChanges, makeDatabase } from '@themisdb/database';
import { RootKeys } from '@themisdb/pki';
import { expect, onTestFinished, test } from 'vitest';
import { embedded, openData } from './open.ts';

const rootsOf = (...bytes: number[]): RootKeys =>
  RootKeys.parse(
    bytes.map((byte) => Buffer.alloc(32, byte).toString('base64')).join('\n'),
  ) as RootKeys;

test('a collection from before keyrings gets one, and rotations at once lose no key', async () => {
  let roots = rootsOf(1, 2);
  const open = embedded(
    await openData('unused', { engine: 'memory', log: silentLog, rootKeys: () => roots }),
  );
  const changes = new KeyChanges(open, () => false);
  onTestFinished(() => changes.close());
  onTestFinished(() => open.close());
  const old = await open.store.createCollection('default', {
    name: 'old',
    encryption: { fields: { a: ['equality'] } },
  });
  const collection = makeDatabase(open, 'default').collection('old');
  await collection.createIndex({ type: 'persistent', fields: ['a'], unique: true });
  await collection.put('k', { a: 'secret' });

  await Promise.all([changes.rotate('default'), changes.rotate('default')]);
  roots = rootsOf(3);
  await changes.rotate('default');
  expect(changes.collections()).toMatchObject([{ encryption: { keyring: { version: 5 } } }]);
  expect(await collection.get('k')).toMatchObject({ a: 'secret' });
  await expect(collection.put('l', { a: 'secret' })).rejects.toMatchObject({
    code: 'UNIQUE_VIOLATION',
  });
  await expect(
    open.store.alterCollection(old, { encryption: old.encryption }),
  ).rejects.toMatchObject({ code: 'WRITE_CONFLICT' });
});
