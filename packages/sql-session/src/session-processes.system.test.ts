// The stored results of PostgreSQL, from a real server with three session processes. It deals each session to another one.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { sampleByEffort } from '@themisdb/testing/effort';
import { freePortRange, ServerProcess } from '@themisdb/testing/server-process';
import { afterAll, expect, test } from 'vitest';
import { play, scripts as interleavings } from './testing/interleavings.ts';
import { referenceOn, scripts } from './testing/postgres-reference.ts';

const folder = mkdtempSync(join(tmpdir(), 'themis-processes-'));
const port = await freePortRange(1);
const server = new ServerProcess({ folder, port, config: { processes: 3, memoryBytes: '4GiB' } });
server.start();
await server.untilReady();
const themis = referenceOn({ url: `postgres://themis@127.0.0.1:${port}/postgres` }, () =>
  server.stop(),
);
const withSessions = await themis.sessions();
afterAll(async () => {
  await themis.end();
  rmSync(folder, { recursive: true, force: true });
});

test.each(
  sampleByEffort(
    interleavings.flatMap(({ scenarios }) => scenarios),
    3,
    12,
  ),
)('$title', async ({ steps, transcript }) => {
  expect(await withSessions((sessions) => play(steps, sessions, transcript))).toBe(transcript);
});

test.each(sampleByEffort(scripts, 1, 3))('$name', async ({ text }) => {
  expect(await themis.runScript(text)).toBe(text);
});
