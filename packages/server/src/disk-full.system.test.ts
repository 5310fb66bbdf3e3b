import { spawnSync } from 'node:child_process';
import {
  appendFileSync,
  mkdtempSync,
  rmdirSync,
  rmSync,
  statfsSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { needs } from '@themisdb/testing/needs';
import { until } from '@themisdb/testing/until';
import { startServerProcess, type ServerProcess } from './testing/server-process.ts';
import type { TestResponse } from './testing/test-server.ts';
import { open } from './embedded/open.ts';

// Runs a real server on a 128 MiB file system that fills up. Requires permission to mount it.

const MiB = 2 ** 20;
const diskBytes = 128 * MiB;
const documentBytes = 200_000;

const root = mkdtempSync(join(tmpdir(), 'themis-full-'));
const mounting = spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${diskBytes}`, 'tmpfs', root]);
const isMounted = mounting.status === 0;
if (!isMounted) {
  rmdirSync(root);
  const why = mounting.error?.message ?? mounting.stderr.toString().trim();
  console.log(`skipped: the disk-full test of a whole server needs to mount a tmpfs: ${why}`);
}
afterAll(() => {
  if (!isMounted) return;
  spawnSync('umount', ['--lazy', root]);
  rmdirSync(root);
});

const data = join(root, 'data');
const ballast = join(root, 'ballast');
const freeBytes = (): number => {
  const { bavail, bsize } = statfsSync(root);
  return bavail * bsize;
};

beforeEach(() => {
  for (const path of [data, ballast]) rmSync(path, { recursive: true, force: true });
});

/** Starts a server that ends with the test, so that its open files take no space from the next one. */
async function startServer(): Promise<ServerProcess> {
  const server = await startServerProcess(data);
  onTestFinished(async () => {
    server.kill('SIGKILL');
    await server.ended;
  });
  return server;
}

/**
 * Leaves the server no more than its data, its own ballast file and its reserve. The free space is no guide to that,
 * because flushes and compactions take a part of it and give it back.
 */
async function takeSpareRoom(dataBytes: number): Promise<void> {
  const reserveBytes = diskBytes / 8 + dataBytes;
  const leftBytes = dataBytes + statSync(join(data, 'ballast')).size + reserveBytes;
  const spareBytes = (): number => diskBytes - leftBytes - statSync(ballast).size;
  const takeSome = (): number => {
    const bytes = Math.min(spareBytes(), freeBytes() - 4 * MiB);
    if (bytes > 0) appendFileSync(ballast, Buffer.alloc(bytes));
    return spareBytes();
  };
  await expect.poll(takeSome, { timeout: 60_000 }).toBeLessThanOrEqual(0);
}

/** Writes one document after another, adds their keys to `acknowledged`, and returns the first refusal. */
async function writeUntilRefused(
  server: ServerProcess,
  acknowledged: Set<string>,
): Promise<TestResponse> {
  for (let n = 0; n < 1000; n++) {
    const key = `k${acknowledged.size}`;
    const json = { n: acknowledged.size, pad: 'x'.repeat(documentBytes) };
    const response = await server.send('PUT', `/entity/docs/${key}`, { json });
    if (response.status !== 201) return response;
    acknowledged.add(key);
  }
  throw new Error('the disk did not fill up');
}

async function keysOf(server: ServerProcess): Promise<string[]> {
  const { json } = await server.aql('FOR d IN docs RETURN d._key', {}, { batchSize: 10_000 });
  return json.results as string[];
}

test(
  'writes are refused, reads go on, writes resume with room, and a restart has what was acknowledged',
  needs('the right to mount a tmpfs', isMounted),
  async () => {
    writeFileSync(ballast, Buffer.alloc(64 * MiB));
    const server = await startServer();
    await server.send('POST', '/collections', { json: { name: 'docs' } });
    const acknowledged = new Set<string>();

    const refusal = await writeUntilRefused(server, acknowledged);
    expect([refusal.status, refusal.code]).toEqual([507, 'DISK_FULL']);
    expect(refusal.json.retryable).toBe(true);
    expect(acknowledged.size).toBeGreaterThan(10);

    await takeSpareRoom(acknowledged.size * documentBytes);
    // The server measures the disk periodically.
    await expect
      .poll(async () => (await server.send('GET', '/readyz')).json, { timeout: 30_000 })
      .toMatchObject({ disk_full: true });

    // Every kind of write is refused, for as long as there is no room.
    const refused: TestResponse[] = [
      await server.aql('FOR i IN 1..10 INSERT { _key: CONCAT("q", i), pad: @pad } INTO docs', {
        pad: 'y'.repeat(100_000),
      }),
      await server.send('POST', '/batch/put', {
        json: { items: [{ ref: 'docs/b', entity: { pad: 'y'.repeat(1_000_000) } }] },
      }),
    ];
    expect(refused.map(({ status, code }) => [status, code])).toEqual([
      [507, 'DISK_FULL'],
      [507, 'DISK_FULL'],
    ]);

    // Point reads, queries and the change feed still work.
    expect((await server.send('GET', '/entity/docs/k3')).json.n).toBe(3);
    expect((await keysOf(server)).sort()).toEqual([...acknowledged].sort());
    let page = (await server.send('GET', '/changefeed')).json;
    let changeCount: number = page.changes.length;
    while (page.has_more === true) {
      page = (await server.send('GET', `/changefeed?after=${page.next}`)).json;
      changeCount += page.changes.length;
    }
    expect(changeCount).toBe(acknowledged.size);
    expect((await server.send('GET', '/readyz')).status).toBe(200);

    // Once space is freed, the server recovers without a restart.
    rmSync(ballast);
    const resumed = await until(
      () => server.send('PUT', '/entity/docs/after', { json: { n: -1 } }),
      ({ code }) => code !== 'DISK_FULL',
      { pauseMs: 50 },
    );
    expect(resumed.status).toBe(201);
    acknowledged.add('after');
    expect(freeBytes()).toBeGreaterThan(0);

    server.kill('SIGKILL');
    await server.ended;
    const again = await open(data);
    const found = await again.query('FOR d IN docs RETURN d._key').all();
    expect((found as string[]).sort()).toEqual([...acknowledged].sort());
    await again.collection('docs').put('last', {});
    await again.close();
  },
);

test(
  'on a full disk, the server starts, reads and drops a collection, which frees its space',
  needs('the right to mount a tmpfs', isMounted),
  async () => {
    let server = await startServer();
    for (const name of ['docs', 'other'])
      await server.send('POST', '/collections', { json: { name } });
    const acknowledged = new Set<string>();
    expect((await writeUntilRefused(server, acknowledged)).json.detail).toContain('in reserve');
    const statusOf = (method: string, path: string) => async (): Promise<number> =>
      (await server.send(method, path, method === 'PUT' ? { json: {} } : {})).status;
    await expect.poll(statusOf('DELETE', '/entity/docs/k0'), { timeout: 30_000 }).toBeLessThan(300);

    // Another program takes the rest.
    server.kill('SIGKILL');
    await server.ended;
    expect(() => appendFileSync(ballast, Buffer.alloc(freeBytes() + 8192))).toThrow('ENOSPC');
    server = await startServer();
    // The start can free more than the server's ballast file, such as the output of an interrupted compaction.
    const readiness = async (): Promise<unknown> => {
      appendFileSync(ballast, Buffer.alloc(Math.max(0, freeBytes() - 15 * MiB)));
      return (await server.send('GET', '/readyz')).json;
    };
    await expect.poll(readiness, { timeout: 30_000 }).toMatchObject({ disk_full: true });
    expect(await statusOf('PUT', '/entity/other/a')()).toBe(507);
    expect(await keysOf(server)).toHaveLength(acknowledged.size - 1);
    // A compaction can take the last space for a while, and DISK_FULL is retryable.
    await expect
      .poll(statusOf('DELETE', '/collections/docs'), { timeout: 60_000 })
      .toBeLessThan(300);

    server.kill('SIGKILL');
    await server.ended;
    server = await startServer();
    await expect.poll(statusOf('PUT', '/entity/other/a'), { timeout: 30_000 }).toBe(201);
  },
);
