import { spawnSync, type SpawnSyncReturns } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { BackupJob } from '@themisdb/protocol';
import { freePorts, ServerProcess } from '@themisdb/testing/server-process';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '@themisdb/testing/until';
import { commandPath, send } from '../testing/processes.ts';

const path = '/api/admin/backups';
const count = 8000;
/** About half of the bytes that the documents take in a log. */
const halfBytes = 1_000_000;

/** The environment of a process that gets SIGKILL when it has written `bytes` to the files whose path contains `part`. */
function killedAt(part: string, bytes: number): Record<string, string> {
  const preload = new URL('../testing/kill-on-write.mjs', import.meta.url).href;
  return { NODE_OPTIONS: `--import=${preload}`, KILL_PATH: part, KILL_AFTER_BYTES: String(bytes) };
}

function themis(args: readonly string[], variables = {}): SpawnSyncReturns<string> {
  const env = { ...process.env, ...variables };
  return spawnSync(process.execPath, [commandPath, ...args], { env, encoding: 'utf8' });
}

async function query(server: ServerProcess, text: string): Promise<unknown> {
  const { json } = await send(server, 'POST', '/query/aql', { json: { query: text } });
  return json.error ?? json.results;
}

/** Waits for the nth backup or restore. Its id may be higher, because index builds are jobs too. */
async function untilEnded(server: ServerProcess, nth: number): Promise<BackupJob> {
  const { json } = await until(
    () => send(server, 'GET', `${path}/jobs`),
    ({ status, json }) => status < 500 && json.jobs.at(-nth).state !== 'running',
    { pauseMs: 20 },
  );
  return json.jobs.at(-nth);
}

/** Submits a job that the server does not survive. The response may be lost with it. */
async function submitFatal(server: ServerProcess, route: string, json: object): Promise<void> {
  await send(server, 'POST', path + route, { json }).catch(() => undefined);
  await server.untilEnd();
  expect(server.exitCode).toBeNull();
}

test('backups and restores are safe against SIGKILL', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'themis-killed-'));
  const target = join(folder, 'backups');
  const config = { 'backup.target': target, 'cluster.shards': 2 };
  const [port, otherPort] = await freePorts(2);
  const server = new ServerProcess({ folder, port: port!, config });
  onTestFinished(async () => {
    await server.kill();
    rmSync(folder, { recursive: true });
  });
  const start = (variables?: Record<string, string>): Promise<void> => {
    server.start(variables);
    return server.untilReady();
  };
  const totalsOf = (name: string): Promise<unknown> =>
    query(server, `RETURN [LENGTH(${name}), SUM(FOR i IN ${name} FILTER i.n > 0 RETURN i.n)]`);
  const totals = [[count, (count * (count + 1)) / 2]];

  // The backup is killed in the middle of a file, and is resumed.
  await start(killedAt('-shard-002', 1));
  await send(server, 'POST', '/collections', { json: { name: 'items' } });
  await send(server, 'POST', '/collections/items/indexes', { json: { fields: ['n'] } });
  await query(server, `FOR n IN 1..${count} INSERT { n, text: REPEAT("x", 200) } INTO items`);
  await submitFatal(server, '', { full: true });
  await start(killedAt(join(server.dataFolder, 'log'), halfBytes));
  expect(await untilEnded(server, 1)).toMatchObject({ state: 'done' });

  // The online restore is killed twice while it fills the collection.
  await submitFatal(server, '/restore', { namespace: 'default', collection: 'items', as: 'copy' });
  server.start(killedAt(join(server.dataFolder, 'log'), halfBytes));
  await server.untilEnd();
  expect(server.exitCode).toBeNull();
  // Without a target the job does not continue, which shows what clients see in the meantime.
  server.configure({ 'cluster.shards': 2 });
  await start();
  expect([
    await totalsOf('items'),
    (await send(server, 'GET', '/collections/copy')).status,
  ]).toEqual([totals, 404]);
  await server.kill();
  server.configure(config);
  await start();
  expect(await untilEnded(server, 2)).toMatchObject({ state: 'done', result: { count } });
  expect(await totalsOf('copy')).toEqual(totals);
  await send(server, 'POST', path, { json: { full: true } });
  // A backup also counts the server's own records, such as the head of the audit log.
  const backedUp = (await untilEnded(server, 3)).result!.count;
  expect(backedUp).toBeGreaterThanOrEqual(2 * count);

  // A folder whose restore was killed is refused, and the backup can be restored again.
  const data = join(folder, 'restored');
  const restore = ['restore', target, '--data', data];
  expect(themis(restore, killedAt(join(data, 'log'), halfBytes)).signal).toBe('SIGKILL');
  const refused = themis(['start', '--data', data, '--port', String(otherPort)]);
  expect(refused.stderr).toContain('RESTORE_INCOMPLETE');
  rmSync(data, { recursive: true });
  expect(themis(restore).stdout).toContain(`${backedUp.toLocaleString('en-US')} records`);
});
