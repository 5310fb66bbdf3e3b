import { execFileSync } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { needs } from '@themisdb/testing/needs';
import { expect, onTestFinished, test } from 'vitest';
import { FolderTarget } from './folder-target.ts';

test(
  'a folder that hangs fails its calls, and leaves threads for the log',
  needs('named pipes', process.platform !== 'win32'),
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'themis-hanging-'));
    // Opening a pipe blocks its thread until there is a writer.
    const pipe = join(folder, 'pipe');
    execFileSync('mkfifo', [pipe]);
    const unblock = (): void => closeSync(openSync(pipe, 'r+'));
    onTestFinished(() => {
      unblock();
      rmSync(folder, { recursive: true });
    });
    const failure = { code: 'BACKUP_TARGET_FAILED', message: expect.stringContaining('ETIMEDOUT') };
    const reads = Array.from({ length: 16 }, () =>
      buffer(new FolderTarget(folder, 20).read('pipe')),
    );
    await Promise.all(reads.map((read) => expect(read).rejects.toMatchObject(failure)));

    await writeFile(join(folder, 'log'), 'a commit');
    const patient = new FolderTarget(folder, 3_600_000);
    await expect(patient.create('chain/file', Buffer.alloc(1))).rejects.toMatchObject(failure);

    await expect
      .poll(
        () => {
          unblock();
          return patient.create('chain/file', Buffer.alloc(1));
        },
        { timeout: 60_000 },
      )
      .toBe(true);
  },
);
