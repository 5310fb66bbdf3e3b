import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { needs } from '@themisdb/testing/needs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { lockFolder } from './folder-lock.ts';

test(
  'a folder has one holder also without abstract sockets',
  needs('Unix sockets', process.platform !== 'win32'),
  async () => {
    const path = mkdtempSync(join(tmpdir(), 'themis-lock-'));
    const platform = vi.spyOn(process, 'platform', 'get').mockReturnValue('darwin');
    onTestFinished(() => {
      platform.mockRestore();
      rmSync(path, { recursive: true });
    });
    const lock = await lockFolder(path);
    await expect(lockFolder(path)).rejects.toMatchObject({ code: 'DATA_LOCKED' });
    lock.release();
    (await lockFolder(path)).release();
  },
);
