import type { CommitKind } from '@themisdb/storage';
import { makeSimEnv } from '@themisdb/testing';
import { expect, test } from 'vitest';
import { DiskReserve } from './disk-reserve.ts';

const MiB = 2 ** 20;
const kinds: readonly CommitKind[] = ['adds', 'removes', 'other'];

test('as the disk fills up, new data is refused first, then removals, and a drop gets the ballast', async () => {
  const env = makeSimEnv(1);
  const { disk, timers } = env;
  await env.scheduler.run(async () => {
    disk.setCapacity(32 * MiB);
    const reserve = new DiskReserve(env, { total_bytes: 32 * MiB, free_bytes: 32 * MiB });
    await reserve.start(() => Promise.resolve(5 * MiB));
    await timers.sleep(2000);
    const admittedWith = async (freeMiB: number): Promise<CommitKind[]> => {
      disk.setCapacity(disk.usedBytes() + freeMiB * MiB);
      await timers.sleep(3000);
      return kinds.filter((kind) => reserve.admit(1000, () => kind) === undefined);
    };
    expect(reserve.bytes).toBe(9 * MiB);
    expect([await admittedWith(10), reserve.isReached]).toEqual([kinds, false]);
    expect([await admittedWith(8), reserve.isReached]).toEqual([['removes', 'other'], true]);
    expect(await disk.list('')).toEqual(['ballast']);
    expect(await admittedWith(0)).toEqual(['other']);
    await timers.sleep(1000);
    expect(await disk.list('')).toEqual([]);

    expect([await admittedWith(16), reserve.isReached]).toEqual([kinds, false]);
    // Commits count before a measurement shows them.
    const burst = [1, 2, 3].map(() => reserve.admit(MiB, () => 'adds'));
    expect(burst).toMatchObject([undefined, undefined, { code: 'DISK_FULL' }]);
    await reserve.close();
  });
});

test('the reserve is threatened only while little space is left and it is shrinking', async () => {
  const env = makeSimEnv(1);
  const { disk, timers } = env;
  await env.scheduler.run(async () => {
    disk.setCapacity(64 * MiB);
    const reserve = new DiskReserve(env, { total_bytes: 64 * MiB, free_bytes: 64 * MiB });
    await reserve.start(() => Promise.resolve(0));
    const isThreatenedWith = async (freeMiB: number, afterMs: number): Promise<boolean> => {
      disk.setCapacity(disk.usedBytes() + freeMiB * MiB);
      await timers.sleep(afterMs);
      return reserve.isThreatened;
    };
    expect(await isThreatenedWith(50, 3000)).toBe(false);
    expect(await isThreatenedWith(20, 3000)).toBe(true);
    expect(await isThreatenedWith(20, 61_000)).toBe(false);
    await reserve.close();
  });
});
