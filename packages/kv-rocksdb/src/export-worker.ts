// The worker thread that performs one read of an export. See `file-export.ts`.
import { on } from 'node:events';
import { copyFile, link, mkdir, rm, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parentPort, workerData } from 'node:worker_threads';
import { packEntries, unpackEntries, type KvEntry } from '@themisdb/kv';
import { Cursor, openNativeReadOnly } from './binding.ts';
import type { ReadReply, ReadTask } from './file-export.ts';
import { mayBeGuard } from './guard-keys.ts';

const batchEntries = 1024;

async function* entriesOf({
  folder,
  scratch,
  files,
  gte,
  lt,
}: ReadTask): AsyncGenerator<KvEntry[]> {
  await mkdir(scratch);
  try {
    for (const name of files.tables) await link(join(folder, name), join(scratch, name));
    for (const [name, size] of Object.entries(files.sizes)) {
      await copyFile(join(folder, name), join(scratch, name));
      await truncate(join(scratch, name), size);
    }
    await writeFile(join(scratch, 'CURRENT'), `${files.manifest}\n`);
    const session = await openNativeReadOnly(scratch);
    const options = { gte, lt, reverse: false, keysOnly: false, capacity: batchEntries };
    const cursor = new Cursor(session, options);
    try {
      // Start with few entries, and adapt to their size, because a value can take megabytes.
      for (let count = 16; ;) {
        const batch = await cursor.read(count);
        yield batch;
        if (batch.length < count) return;
        const bytes = batch.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
        count = Math.min(batchEntries, 2 * count, Math.ceil((count * 2 ** 20) / bytes));
      }
    } finally {
      await cursor.close();
      await session.close({ force: true });
    }
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

const port = parentPort!;
const task = workerData as ReadTask;
const chunks = packEntries(entriesOf(task), task.chunkBytes);
for await (const [message] of on(port, 'message')) {
  if (message === 'close') break;
  try {
    const chunk = (await chunks.next()).value ?? undefined;
    const transferred = chunk === undefined ? [] : [chunk.bytes.buffer as ArrayBuffer];
    const mayHaveGuards = chunk !== undefined && unpackEntries(chunk).some(mayBeGuard);
    port.postMessage({ chunk, mayHaveGuards } satisfies ReadReply, transferred);
  } catch (error) {
    port.postMessage({ error: error as Error } satisfies ReadReply, []);
  }
}
await chunks.return();
port.close();
