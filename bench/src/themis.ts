import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { fileURLToPath } from 'node:url';
import { ThemisClient } from '@themisdb/client';

/** A server in a child process, started with the normal command, with its own folder and port. */
export interface ThemisServer {
  readonly url: string;
  readonly client: ThemisClient;
  readonly pid: number;
  stop(): Promise<void>;
}

export async function startThemis(
  folder: string,
  moreFlags: readonly string[] = [],
): Promise<ThemisServer> {
  const port = await freePort();
  const url = `http://127.0.0.1:${port}`;
  const binary = fileURLToPath(new URL('../../packages/cli/dist/bin/themis.js', import.meta.url));
  const flags = ['start', '--port', String(port), '--data', folder, '--log-level', 'warn'];
  const child = spawn(
    process.execPath,
    ['--disallow-code-generation-from-strings', binary, ...flags, ...moreFlags],
    {
      stdio: ['ignore', 'ignore', 'inherit'],
      env: { UV_THREADPOOL_SIZE: '8', MALLOC_ARENA_MAX: '2', ...process.env },
    },
  );
  const client = new ThemisClient({ url, connectionsMax: 64, timeoutMs: 600_000 });
  await untilReady(url, child);
  return {
    url,
    client,
    pid: child.pid!,
    stop: async () => {
      await client.close();
      child.kill('SIGTERM');
      if (child.exitCode === null) await once(child, 'exit');
    },
  };
}

async function untilReady(url: string, child: ChildProcess): Promise<void> {
  for (let i = 0; i < 1200; i++) {
    if (child.exitCode !== null) throw new Error(`the server ended with code ${child.exitCode}`);
    try {
      if ((await fetch(`${url}/readyz`)).ok) return;
    } catch {
      // Not listening yet.
    }
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  throw new Error('the server was not ready within two minutes');
}

export async function freePort(): Promise<number> {
  const server = createServer();
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as { port: number };
  server.close();
  await once(server, 'close');
  return port;
}
