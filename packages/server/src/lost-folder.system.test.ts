import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { failedReplicaExitCode } from './node/storage/failed-replica.ts';
import { startServerProcess } from './testing/server-process.ts';

const folder = mkdtempSync(join(tmpdir(), 'themis-lost-'));
afterAll(() => rmSync(folder, { recursive: true }));

test('a standalone server exits if its folder disappears, and keeps acknowledged writes across a restart', async () => {
  const data = join(folder, 'data');
  const server = await startServerProcess(data);
  await server.send('POST', '/collections', { json: { name: 'docs' } });
  rmSync(join(data, 'state'), { recursive: true });
  const headers = { 'content-type': 'application/x-ndjson' };
  const line = `${JSON.stringify({ pad: 'x'.repeat(100_000) })}\n`;
  let acknowledged = 0;
  const isOver = server.ended.then(() => true);
  for (let isFailed = false; !isFailed;) {
    // A small import goes to RocksDB's memory, and a large one needs a new file.
    const body = line.repeat(acknowledged === 0 ? 2 : 100);
    const sent = server.send('POST', '/collections/docs/import', { headers, body }).then(
      ({ json }) => {
        acknowledged += (json?.created as number | undefined) ?? 0;
        return json?.created === undefined;
      },
      () => true,
    );
    isFailed = await Promise.race([sent, isOver]);
  }
  expect(await server.ended).toBe(failedReplicaExitCode);
  const again = await startServerProcess(data);
  const { json } = await again.send('GET', '/collections/docs?count=exact');
  expect(json.count).toBeGreaterThanOrEqual(acknowledged);
  expect(acknowledged).toBeGreaterThan(0);
  again.kill('SIGKILL');
  await again.ended;
});
