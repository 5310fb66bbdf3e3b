import { silentLog } from '@themisdb/base';
import { expect, test } from 'vitest';
import { makeConfig } from '../config/config.ts';
import { embedded, openData } from '../node-data/open.ts';
import { Access } from './access.ts';

test('a node that is cut off trusts the rights it knows for 15 minutes', async () => {
  const database = embedded(await openData('unused', { engine: 'memory', log: silentLog }));
  const world = { minutes: 0, isCutOff: true };
  const access = new Access({
    env: { ...database.env, clock: { nowMs: () => 0, monotonicMs: () => world.minutes * 60_000 } },
    database,
    replica: database.store,
    passwordCost: 10,
    isSecured: true,
    oidc: makeConfig().oidc,
    isCutOff: () => world.isCutOff,
    onLogin: () => undefined,
    onRevoked: () => undefined,
    catchUp: () => Promise.resolve(),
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
