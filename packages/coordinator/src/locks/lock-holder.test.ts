import { KeySpace } from '@themisdb/storage/format';
import { lockModes } from '@themisdb/storage/commit';
import { tableKey } from '@themisdb/storage/participant';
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

test('a grant without locks is not presented again, because no heartbeat keeps it', async () => {
  const grants: unknown[] = [];
  const shard = {
    lock({ grant }: { readonly grant: number | undefined }) {
      grants.push(grant);
      return { status: 'unchanged', grant: grants.length, blockers: [], waitedMs: 0, skipped: [] };
    },
    unlock: () => Promise.resolve(),
  };
  const holder = new LockHolder({
    env: makeSimEnv(1),
    shards: new Map([[1, shard]]),
  } as unknown as LockHolderDeps);
  await holder.acquire(1, [], { isRevealed: true });
  for (const id of [2, 3])
    await holder.acquire(1, [{ key: tableKey(new KeySpace(1), id), modes: lockModes.share }], {});
  expect(grants).toEqual([undefined, undefined, 2]);
  holder.close();
});
