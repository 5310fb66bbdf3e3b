import { constants, existsSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { mkdtemp, open, realpath, rm, symlink, writeFile, type FileHandle } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runDiskContract } from '@themisdb/testing/disk-contract';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { needs, needsLinux } from '@themisdb/testing/needs';
import { makeNodeDisk } from './node-disk.ts';

runDiskContract('makeNodeDisk', async () => {
  const root = await mkdtemp(join(tmpdir(), 'themis-disk-'));
  return {
    disk: makeNodeDisk(root),
    run: (body) => body(),
    dispose: () => rm(root, { recursive: true }),
  };
});

describe('errors of the operating system', () => {
  let root: string;
  beforeEach(async () => {
    root = await mkdtemp(join(tmpdir(), 'themis-disk-'));
  });
  afterEach(() => rm(root, { recursive: true }));

  test('a file cannot be the data folder, nor hold it', async () => {
    const file = join(root, 'orders.csv');
    await writeFile(file, '');
    for (const path of [file, join(file, 'data')]) {
      const message = expect.stringContaining(
        `${path} cannot be the data folder: a file`,
      ) as string;
      expect(() => makeNodeDisk(path)).toThrow(
        expect.objectContaining({ code: 'CONFIG_INVALID', message }) as Error,
      );
    }
  });

  test(
    'a location where folders cannot be created is rejected at once',
    needs('/proc', existsSync('/proc/self')),
    () => {
      expect(() => makeNodeDisk('/proc/nowhere/data')).toThrow(/no folder can be created there/);
    },
  );

  test('allocating more than the free space rejects with DISK_FULL and uses no space', async () => {
    const file = await makeNodeDisk(root).open('f', { create: true });
    const full = { code: 'DISK_FULL', kind: 'exhausted', retryable: true };
    await expect(file.allocate(2 ** 52)).rejects.toMatchObject(full);
    expect(await file.size()).toBe(0);
    await file.close();
  });

  test(
    'a write without space rejects with DISK_FULL',
    needs('/dev/full', existsSync('/dev/full')),
    async () => {
      await symlink('/dev/full', join(root, 'f'));
      const file = await makeNodeDisk(root).open('f', {});
      await expect(file.write(0, new Uint8Array(10))).rejects.toMatchObject({
        code: 'DISK_FULL',
        details: { operation: 'write', path: 'f', errno: 'ENOSPC' },
      });
      await file.close();
    },
  );

  test('anything else rejects with DISK_IO and the error number', async () => {
    const disk = makeNodeDisk(root);
    await disk.makeDirectory('folder');
    await expect(disk.open('folder', {})).rejects.toMatchObject({
      code: 'DISK_IO',
      details: { errno: 'EISDIR' },
      message: 'open of folder failed: EISDIR',
    });
  });
});

test('a durable write uses a descriptor with O_DSYNC', needsLinux, async ({ onTestFinished }) => {
  const root = await realpath(await mkdtemp(join(tmpdir(), 'themis-disk-')));
  const file = await makeNodeDisk(root).open('log', { create: true });
  onTestFinished(() => file.close().then(() => rm(root, { recursive: true })));
  await file.writeDurably(0, Uint8Array.of(1, 2, 3));
  const flags = readdirSync('/proc/self/fd')
    .filter(
      (fd) =>
        existsSync(`/proc/self/fd/${fd}`) &&
        readlinkSync(`/proc/self/fd/${fd}`) === join(root, 'log'),
    )
    .map((fd) => /flags:\s*(\d+)/.exec(readFileSync(`/proc/self/fdinfo/${fd}`, 'latin1'))![1]!);
  expect(flags.map((octal) => Number.parseInt(octal, 8) & constants.O_DSYNC)).toContain(
    constants.O_DSYNC,
  );
  expect([...(await file.read(0, 3))]).toEqual([1, 2, 3]);
});

test('only Windows, which refuses to sync a folder, is not asked to', async () => {
  const handle = await open(tmpdir());
  await handle.close();
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(Object.getPrototypeOf(handle) as FileHandle, 'sync').mockRejectedValue(
    Object.assign(new Error('operation not permitted'), { code: 'EPERM' }),
  );
  const disk = makeNodeDisk(tmpdir());
  const platform = vi.spyOn(process, 'platform', 'get').mockReturnValue('win32');
  await disk.syncDirectory('');
  platform.mockReturnValue('linux');
  await expect(disk.syncDirectory('')).rejects.toMatchObject({ code: 'DISK_IO' });
});
