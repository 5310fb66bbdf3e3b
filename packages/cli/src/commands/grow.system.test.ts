import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, test } from 'vitest';
import { ThemisClient } from '@themisdb/client';
import { open } from '@themisdb/server';
import { freePorts } from '@themisdb/testing/server-process';
import { commandPath, sleep } from '../testing/processes.ts';

// Runs the commands in docs/how-to/grow.md verbatim, except for the ports.

const page = readFileSync(new URL('../../../../docs/how-to/grow.md', import.meta.url), 'utf8');
const folder = mkdtempSync(join(tmpdir(), 'themis-grow-'));
const running = new Set<ChildProcess>();
afterAll(async () => {
  await Promise.all([...running].map((node) => end(node, 'SIGKILL')));
  rmSync(folder, { recursive: true, force: true });
});

async function start(args: readonly string[]): Promise<ChildProcess> {
  const env = { ...process.env, THEMIS_LOG_LEVEL: 'error' };
  const node = spawn(process.execPath, [commandPath, ...args], {
    cwd: folder,
    env,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  running.add(node.on('exit', () => running.delete(node)));
  await once(node.stdout, 'data');
  return node;
}

async function end(node: ChildProcess, signal: NodeJS.Signals): Promise<void> {
  node.kill(signal);
  await once(node, 'exit');
}

async function commandsOfPage(): Promise<string[][]> {
  const named = [...new Set(page.match(/\b[78]0\d\d\b/g))];
  const free = await freePorts(named.length);
  const text = page.replaceAll(/\b[78]0\d\d\b/g, (port) => String(free[named.indexOf(port)]));
  return [...text.matchAll(/^npx \S+ (.+)$/gm)].map(([, line]) => line!.split(' '));
}

test('data spreads over new nodes and comes back, and no write fails', async () => {
  const [standalone, ...commands] = await commandsOfPage();
  const port = standalone![standalone!.indexOf('--port') + 1]!;
  const url = `http://127.0.0.1:${port}`;
  const client = new ThemisClient({ url });
  const first = await start(standalone!);
  await client.request('POST', '/collections', { json: { name: 'c' } });
  await client.query('FOR n IN 1..2000 INSERT {n} INTO c').all();

  let isOver = false;
  let written = 0;
  const failures: unknown[] = [];
  const writing = (async () => {
    for (; !isOver; await sleep(5))
      await client
        .collection('c')
        .put(`w${written++}`, {})
        .catch((error: unknown) => failures.push(error));
  })();
  const printed = new Map<string, string>();
  const options = { env: { ...process.env, THEMIS_URL: url } };
  try {
    for (const args of commands) {
      if (args[0] === 'topology')
        await expect(open(join(folder, 'data'))).rejects.toThrow('a node of a cluster');
      if (args[0] === 'start') await start(args);
      else
        printed.set(
          args[0]!,
          (
            await promisify(execFile)(process.execPath, [commandPath, ...args], options).catch(
              (error: { code: number; stdout: string }) => {
                // The writes go on, so the replicas may not be comparable.
                if (args[0] !== 'verify-shards' || error.code !== 3) throw error;
                expect(error.stdout).toContain('not compared');
                return error;
              },
            )
          ).stdout,
        );
    }
    for (const node of running) if (node !== first) await end(node, 'SIGTERM');
  } finally {
    isOver = true;
    await writing;
  }

  expect(failures).toEqual([]);
  expect(printed.get('topology')!.match(/33\.3 %.* 1 \(dc1\), 2 \(dc1\), 3 \(dc1\)/g)).toHaveLength(
    3,
  );
  expect(printed.get('verify-shards')!.match(/ (sound|not compared)$/gm)).toHaveLength(3);
  expect(await client.query('RETURN SUM(FOR d IN c RETURN 1)').all()).toEqual([2000 + written]);
  await client.close();
});
