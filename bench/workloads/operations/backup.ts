import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ThemisClient } from '@themisdb/client';
import { run } from '../../harness/programs.ts';
import { startThemis } from '../../harness/themis.ts';
import { ours, type Result, type Workload } from '../../harness/workload.ts';

export const backup: Workload = {
  name: 'backup',
  title: 'a full backup and both kinds of restore, in MB of JSON per second of CPU time',
  defaults: { rows: 150_000, shards: [1] },
  async *run(context) {
    const target = join(context.folder, 'backups');
    const { server, client, stop } = await startThemis(context, {
      'backup.target': target,
      'cluster.shards': context.shards[0],
    });
    let bytes = 0;
    const rate = (what: string, cpuSeconds: number): Result =>
      ours(what, bytes / 1e6 / cpuSeconds, 'MB/s');
    const job = async (what: string, path: string, json: object): Promise<Result> => {
      const before = server.cpuSeconds();
      await runBackupJob(client, path, json);
      return rate(what, server.cpuSeconds() - before);
    };
    try {
      const collection = await client.createCollection({ name: 'docs' });
      await collection.createIndex({ fields: ['amount'] });
      for (let first = 0; first < context.rows; first += 10_000) {
        const length = Math.min(10_000, context.rows - first);
        const lines = Array.from({ length }, (_, n) => lineOf(first + n)).join('');
        bytes += lines.length;
        await collection.import(lines);
      }
      // A restart empties the caches, and ends the background work of the import.
      await server.stop();
      server.start();
      await server.untilReady();
      yield await job('full backup', '', { full: true });
      yield await job('online restore', '/restore', { namespace: 'default', as: 'copy' });
    } finally {
      await stop();
    }
    const restore = [
      process.execPath,
      context.command,
      'restore',
      target,
      '--data',
      join(context.folder, 'new'),
    ];
    const times = await run(
      'bash',
      '-c',
      'TIMEFORMAT="%U %S"; { time "$@" >&3 2>&3; } 3>&2 2>&1',
      'bash',
      ...restore,
    );
    const [user, system] = times.split(' ').map(Number);
    yield rate('restore into a folder', user! + system!);
  },
};

/** A document of about 410 bytes. */
function lineOf(n: number): string {
  const text = createHash('shake256', { outputLength: 160 }).update(String(n)).digest('hex');
  const document = { _key: `k${n}`, amount: (n * 7919) % 100_000, email: `u${n}@example.org` };
  return `${JSON.stringify({ ...document, tags: ['a', 'b'], text })}\n`;
}

export async function runBackupJob(
  client: ThemisClient,
  path: string,
  json: object,
): Promise<void> {
  let job = await client.request<{ id: string; state: string }>(
    'POST',
    `/api/admin/backups${path}`,
    { json },
  );
  for (; job.state === 'running'; await sleep(200))
    job = await client.request('GET', `/api/admin/backups/jobs/${job.id}`);
  if (job.state !== 'done') throw new Error(JSON.stringify(job));
}
