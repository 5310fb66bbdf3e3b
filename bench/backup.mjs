// Measures the CPU time of a full backup and of both kinds of restore. Linux only.
// `node bench/backup.mjs [documents] [shards]` uses documents of about 410 bytes with one secondary index.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ThemisClient } from '../packages/client/dist/index.js';
import { commandPath, freePorts, ServerProcess } from '../packages/testing/dist/server-process.js';

const [documents = 250_000, shards = 1] = process.argv.slice(2).map(Number);
const folder = mkdtempSync(join(tmpdir(), 'themis-backup-'));
const target = join(folder, 'backups');
const config = { 'backup.target': target, 'cluster.shards': shards };
const server = new ServerProcess({ folder, port: (await freePorts(1))[0], config });
const client = new ThemisClient({ url: server.url, timeoutMs: 600_000 });
let bytes = 0;

function lineOf(n) {
  const text = createHash('shake256', { outputLength: 160 }).update(String(n)).digest('hex');
  const document = { _key: `k${n}`, amount: (n * 7919) % 100_000, email: `u${n}@example.org` };
  const line = `${JSON.stringify({ ...document, tags: ['a', 'b'], text })}\n`;
  bytes += line.length;
  return line;
}

function report(name, cpuSeconds, startMs) {
  const rate = (seconds) => (bytes / 1e6 / seconds).toFixed(1);
  const elapsed = (performance.now() - startMs) / 1000;
  console.log(`${name}: ${rate(cpuSeconds)} MB per CPU second, ${rate(elapsed)} MB/s elapsed`);
}

async function job(name, path, json) {
  const [before, startMs] = [server.cpuSeconds(), performance.now()];
  let status = await client.request('POST', `/api/admin/backups${path}`, { json });
  for (; status.state === 'running'; await sleep(200))
    status = await client.request('GET', `/api/admin/backups/jobs/${status.id}`);
  if (status.state !== 'done') throw new Error(JSON.stringify(status));
  report(name, server.cpuSeconds() - before, startMs);
}

try {
  server.start();
  await server.untilReady();
  const collection = await client.createCollection({ name: 'docs' });
  await collection.createIndex({ fields: ['amount'] });
  for (let first = 0; first < documents; first += 10_000)
    await collection.import(Array.from({ length: 10_000 }, (_, n) => lineOf(first + n)).join(''));
  // A restart empties the caches, and ends the background work of the import.
  await server.stop();
  server.start();
  await server.untilReady();
  console.log(`${documents} documents, ${Math.round(bytes / 1e6)} MB of JSON`);
  await job('full backup', '', { full: true });
  await job('online restore', '/restore', { namespace: 'default', as: 'copy' });
  await server.stop();

  const startMs = performance.now();
  const restore = [process.execPath, commandPath, 'restore', target, '--data', join(folder, 'new')];
  const timed = ['-c', 'TIMEFORMAT="%U %S"; time "$@" >/dev/null 2>&1', 'bash', ...restore];
  const { status, stderr } = spawnSync('bash', timed, { encoding: 'utf8' });
  if (status !== 0) throw new Error('the restore into a folder failed');
  const [user, system] = stderr.split(' ').map(Number);
  report('restore into a folder', user + system, startMs);
} finally {
  await Promise.all([client.close(), server.kill()]);
  rmSync(folder, { recursive: true });
}
