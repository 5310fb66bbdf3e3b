import { AuthState } from '@themisdb/auth';
import { silentLog } from '@themisdb/base';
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
