import { AuthStore, AuthState } from '@themisdb/auth';
import { silentLog } from '@themisdb/base';
import { makeDatabase, systemNamespace } from '@themisdb/database';
import { expect, test } from 'vitest';
import { embedded, openData } from '../node/storage/open.ts';

test('a partitioned node trusts its cached permissions for 15 minutes', async () => {
  const database = embedded(await openData('unused', { engine: 'memory', log: silentLog }));
  const world = { minutes: 0, isCutOff: true };
  const access = new AuthState({
    env: { ...database.env, clock: { nowMs: () => 0, monotonicMs: () => world.minutes * 60_000 } },
    database,

    loginIdleMs: 0,
    isSecured: true,
    staleMs: 15 * 60_000,
    isCutOff: () => world.isCutOff,
    onRevoked: () => undefined,
  });
  world.minutes = 14;
  access.mustBeCurrent();
  world.minutes = 15;
  expect(() => access.mustBeCurrent()).toThrow(/no leader for 15 minutes/);
  world.isCutOff = false;
  access.mustBeCurrent();
  access.close();
  await database.close();
});

test('users that an earlier version has spread over the shards are kept, and can be removed', async () => {
  const database = embedded(
    await openData('unused', { engine: 'memory', log: silentLog, shards: 2 }),
  );
  const old = await makeDatabase(database, systemNamespace).createCollection({ name: 'access' });
  for (const name of ['anna', 'ben'])
    await old.put(`user:${name}`, { type: 'user', name, grants: [] });
  const store = new AuthStore(database, true);
  expect((await store.read()).users()).toHaveLength(2);
  await store.change((change) => change.remove(change.user('ben')!));
  expect((await store.read()).users()).toMatchObject([{ name: 'anna' }]);
  expect(await old.get('user:anna')).toBeUndefined();
  await database.close();
});
