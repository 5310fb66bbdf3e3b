import { mkdtemp, rm } from 'node:fs/promises';
import { getPriority, tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { needsLinux } from '@themisdb/testing/needs';
import { openNative } from './binding.ts';
import { compactionThreads } from './compaction-priority.ts';

test('compactions yield to the main thread', needsLinux, async () => {
  const folder = await mkdtemp(join(tmpdir(), 'themis-priority-'));
  const options = { writeBufferBytes: 2 ** 20, blockBytes: 4096, backgroundJobs: 4 };
  const database = await openNative(folder, options);
  try {
    const priorities = new Set(compactionThreads().map((thread) => getPriority(thread)));
    expect([...priorities]).toEqual([Math.min(19, getPriority(process.pid) + 10)]);
  } finally {
    await database.close();
    await rm(folder, { recursive: true });
  }
});
