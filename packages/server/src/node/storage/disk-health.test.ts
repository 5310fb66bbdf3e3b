import { PendingCalls } from '@themisdb/base';
import { makeSimEnv } from '@themisdb/testing';
import { expect, test } from 'vitest';
import { DiskHealth } from './disk-health.ts';

test('one read that hangs stalls the disk, but a steady stream of slow reads does not', async () => {
  const env = makeSimEnv(1);
  const pendingReads = new PendingCalls();
  const health = new DiskHealth({
    env: { ...env, disk: Object.assign(env.disk, { pendingReads }) },
    host: {
      isLogStalled: false,
      waitingApply: undefined,
      setDiskStalled() {},
      replicas: new Map(),
    },
    isFull: () => false,
    stallMsMax: 0,
  });
  const read = (tookMs: number): Promise<void> => pendingReads.watch(env.timers.sleep(tookMs));
  await env.run(async () => {
    for (let n = 0; n < 6; n++) await read(4000);
    expect(health.stall).toBeUndefined();

    const hanging = read(26_000);
    for (let n = 0; n < 6; n++) await read(4000);
    expect(health.stall).toContain('a read has been waiting');

    await hanging;
    await env.timers.sleep(2000);
    expect(health.stall).toBeUndefined();
    health.close();
  });
});
