import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { KvEngine } from '@themisdb/kv';
import { needs } from '@themisdb/testing/needs';
import { afterAll, afterEach, beforeEach, describe, expect, test } from 'vitest';
import { openRocksDB } from './rocksdb-engine.ts';

const MiB = 2 ** 20;
const root = mkdtempSync(join(tmpdir(), 'themis-full-'));
const isMounted =
  spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=128m', 'tmpfs', root]).status === 0;
const options = { path: join(root, 'state'), cacheBytes: 0, writeBufferBytes: 4 * MiB };

afterAll(() => {
  spawnSync('umount', ['--lazy', root]);
  rmdirSync(root);
});

function fillDisk(file: string, leftBytes: number): void {
  const { bavail, bsize } = statfsSync(root);
  writeFileSync(join(options.path, file), Buffer.alloc(bavail * bsize - leftBytes));
}

describe('on a full disk', needs('the right to mount a tmpfs', isMounted), () => {
  let engine: KvEngine;
  const value = new Uint8Array(MiB);
  /** The keys of all rounds interleave. */
  const keysOf = (round: number): Uint8Array[] => [1, 2].map((n) => Uint8Array.of(n, round));

  // Leaves three files on level 0 and a memtable, whose flush makes a compaction due.
  beforeEach(async () => {
    engine = await openRocksDB(options);
    for (let round = 0; round < 12; round++) {
      await (round === 8 ? engine.compact() : engine.flush());
      await engine.write(keysOf(round).map((key) => ({ type: 'put', key, value })));
    }
  });

  afterEach(async () => {
    await engine.close();
    rmSync(options.path, { recursive: true });
  });

  test('a manual compaction fails without crashing the process', async () => {
    fillDisk('other', 10 * MiB);
    for (let attempt = 0; attempt < 3; attempt++)
      await expect(engine.compact({ gte: Uint8Array.of(1) })).rejects.toMatchObject({
        code: 'DISK_FULL',
      });
  });

  test('the output of an interrupted compaction does not prevent a start', async () => {
    await engine.close();
    fillDisk('000999.sst', 0);
    engine = await openRocksDB(options);
    for (let round = 0; round < 12; round++)
      for (const key of keysOf(round)) expect((await engine.get(key))?.length).toBe(MiB);
  });
});
