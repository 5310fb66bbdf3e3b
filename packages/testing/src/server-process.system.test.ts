import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { ServerProcess } from './server-process.ts';
import { until } from './until.ts';

const folder = mkdtempSync(join(tmpdir(), 'themis-crash-'));
const server = new ServerProcess({ folder, port: 0, nodeFlags: ['--no-such-flag'] });
afterAll(() => rmSync(folder, { recursive: true }));

test.fails('a server that exits on its own fails the running test', async () => {
  server.start();
  await until(() => !server.isRunning);
});

test('a test may wait for a server to exit', async () => {
  server.start();
  await server.untilEnd();
  expect(server.exitCode).toBe(9);
});
