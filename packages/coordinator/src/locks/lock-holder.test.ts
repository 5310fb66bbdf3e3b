import { KeySpace, lockModes, tableKey } from '@themisdb/storage/internal';
import { makeSimEnv } from '@themisdb/testing';
import { expect, test } from 'vitest';
import { LockHolder, type LockHolderDeps } from './lock-holder.ts';

test('a request that a release has overtaken ends, instead of polling without a pause', async () => {
  const env = makeSimEnv(1);
  let calls = 0;
  const shard = {
    lock() {
      if (++calls > 100) throw new Error('the request is repeated forever');
      return { status: 'waiting', grant: 1, blockers: [], waitedMs: 0, skipped: [] };
    },
    reportWait: () => Promise.resolve(false),
    unlock: () => Promise.resolve(),
  };
  const holder = new LockHolder({
    env,
    shards: new Map([[1, shard]]),
  } as unknown as LockHolderDeps);
  const acquiring = holder.acquire(
    1,
    [{ key: tableKey(new KeySpace(1), 2), modes: lockModes.share }],
    {},
  );
  holder.releaseTo(0);
  await expect(acquiring).rejects.toThrow('withdrawn');
  holder.close();
});
