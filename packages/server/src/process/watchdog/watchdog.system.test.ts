import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { sourceFlags } from '@themisdb/testing/spawn-source';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { testClient } from '../../testing/test-server.ts';

const folder = mkdtempSync(join(tmpdir(), 'themis-watchdog-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test('a query that never yields is logged, and the process exits', async () => {
  const program = fileURLToPath(new URL('../../testing/serve.ts', import.meta.url));
  const flags = JSON.stringify({ 'limits-stall-ms': '2500ms' });
  const server = spawn(process.execPath, [...sourceFlags, program, folder, flags]);
  const errors = text(server.stderr);
  const ended = once(server, 'exit');
  const [url] = (await once(server.stdout, 'data')) as [Buffer];
  const client = testClient(String(url).trim());
  await client.send('POST', '/collections', { json: { name: 'c' } });
  const query = `INSERT { endless: true } INTO c /* ${'long '.repeat(100)} */`;
  await expect(client.aql(query)).rejects.toThrow(/hang up|ECONNRESET/);
  expect(await ended).toEqual([75, null]);

  const lines = (await errors).split('\n').filter((line) => line.startsWith('{'));
  const logged = lines.map((line) => JSON.parse(line) as object);
  const name = { id: '0-1', namespace: 'default', text: 'INSERT { endless: true } INTO c ?' };
  // Check only the first warning. A busy machine takes longer to use this much CPU time and may log a
  // second one.
  expect(logged[0]).toMatchObject({
    level: 'warn',
    message: expect.stringMatching(/^event loop blocked for \d+ ms by query 0-1$/),
    query: name,
  });
  expect(logged.at(-1)).toMatchObject({ level: 'error', query: name });
});

test('the watchdog ends a blocked process although its log cannot be written', async () => {
  const program = fileURLToPath(new URL('../../testing/serve.ts', import.meta.url));
  const flags = JSON.stringify({ 'limits-stall-ms': '2500ms', engine: 'memory' });
  const server = spawn(process.execPath, [...sourceFlags, program, folder, flags]);
  onTestFinished(() => void server.kill('SIGKILL'));
  server.stderr.destroy();
  const ended = once(server, 'exit');
  const [url] = (await once(server.stdout, 'data')) as [Buffer];
  const client = testClient(String(url).trim());
  await client.send('POST', '/collections', { json: { name: 'c' } });
  await expect(client.aql('INSERT { endless: true } INTO c')).rejects.toThrow(/hang up|ECONNRESET/);
  expect(await ended).toEqual([75, null]);
});
