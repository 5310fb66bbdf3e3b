import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, describe, expect, test } from 'vitest';
import { ThemisClient } from '@themisdb/client';
import { freePorts } from '@themisdb/testing/server-process';
import { until } from '@themisdb/testing/until';
import { sleep } from '../testing/processes.ts';

const command = fileURLToPath(new URL('../../dist/bin/themis.js', import.meta.url));
/** Makes the command treat its standard input as a terminal. */
const asTerminal = 'data:text/javascript,process.stdin.isTTY=true';

const canSeeChildren = existsSync(childrenPath(process.pid));

describe('themisdb dev-cluster', () => {
  const folder = mkdtempSync(join(tmpdir(), 'themis-dev-'));
  let child: ChildProcess;
  let out: string;
  let pids: readonly number[];

  afterEach(() => {
    for (const pid of [...childrenOf(child.pid!), ...pids, child.pid!])
      if (isAlive(pid)) process.kill(pid, 'SIGKILL');
    rmSync(folder, { recursive: true, force: true });
  });

  async function start(
    nodes: number,
    nodeFlags: readonly string[] = [],
    { secure = false } = {},
  ): Promise<string[]> {
    const port = await freeRange(2 * nodes);
    const ports = ['--port', String(port), '--peer-port', String(port + nodes)];
    const flags = ['--nodes', String(nodes), '--data', folder, '--engine', 'memory', ...ports];
    if (secure) flags.push('--secure');
    child = spawn(process.execPath, [...nodeFlags, command, 'dev-cluster', ...flags]);
    [out, pids] = ['', []];
    for (const stream of [child.stdout!, child.stderr!]) {
      stream.on('data', (chunk: Buffer) => (out += chunk.toString()));
    }
    await untilWritten('Stop with Ctrl-C');
    pids = childrenOf(child.pid!);
    const scheme = secure ? 'https' : 'http';
    return Array.from({ length: nodes }, (_, n) => `${scheme}://127.0.0.1:${port + n}`);
  }

  async function untilWritten(text: string): Promise<void> {
    await until(() => {
      if (child.exitCode !== null) throw new Error(`it ended without ${text}:\n${out}`);
      return out.includes(text);
    });
  }

  /** Expects this exit code, and that no node is left running. */
  async function expectEnd(code: number, urls: readonly string[]): Promise<void> {
    if (child.exitCode === null) await once(child, 'exit');
    expect(child.exitCode, out).toBe(code);
    expect(pids.filter(isAlive)).toEqual([]);
    for (const url of urls) await expect(fetch(`${url}/livez`)).rejects.toThrow('fetch failed');
  }

  test('a secured cluster admits its administrator and the users they add', async () => {
    const urls = await start(3, [], { secure: true });
    const admin = { THEMIS_CERTS: join(folder, 'certs', 'admin') };
    const run = (args: readonly string[], variables: Record<string, string>): string =>
      execFileSync(process.execPath, [command, ...args], {
        env: { ...process.env, THEMIS_CLI_LOGINS: join(folder, 'logins'), ...variables },
      }).toString();
    const topology = run(['topology'], admin);
    expect(topology.match(/ https:\S+ +365 days$/gm)).toHaveLength(3);
    expect(topology).toMatch(/ leader /);
    const made = run(['user', 'add', 'anna', '--role', 'owner'], admin);
    const password = /shown once: (\S+)/.exec(made)![1]!;

    const ca = readFileSync(join(admin.THEMIS_CERTS, 'root.crt'), 'utf8');
    const anna = new ThemisClient({ url: urls, tls: { ca }, auth: { user: 'anna', password } });
    await anna.createCollection({ name: 'c' });
    await anna.put('c/a', { n: 1 });
    expect(await anna.get('c/a')).toMatchObject({ n: 1 });
    const anonymous = new ThemisClient({ url: urls, tls: { ca } });
    await expect(anonymous.get('c/a')).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
    const trusting = new ThemisClient({ url: urls, retry: { attemptsMax: 1 } });
    await expect(trusting.get('c/a')).rejects.toThrow(/is not trusted/);
    await Promise.all([anna, anonymous, trusting].map((client) => client.close()));
    child.kill('SIGINT');
    await expectEnd(0, urls);
  });

  test('three nodes accept writes, k kills one, and q stops all', async () => {
    const urls = await start(3, ['--import', asTerminal]);
    expect(out).toContain(`3 nodes are ready:  ${urls.join('  ')}`);
    if (canSeeChildren) expect(pids).toHaveLength(3);
    await put(`${urls[0]}/collections`, 'POST', { name: 'films' });
    await put(`${urls[1]}/entity/films/alien`, 'PUT', { year: 1979 });
    const read = async (url: string): Promise<unknown> =>
      (await fetch(`${url}/entity/films/alien`)).json();
    for (const url of urls) expect(await read(url)).toMatchObject({ year: 1979 });

    child.stdin!.write('k 2\n');
    await untilWritten('node 2 is killed');
    await expect(fetch(`${urls[1]}/livez`)).rejects.toThrow('fetch failed');
    expect(await read(urls[2]!)).toMatchObject({ year: 1979 });
    child.stdin!.write('t\n');
    await untilWritten('not reachable');
    child.stdin!.write('q\n');
    await expectEnd(0, urls);
  });

  test('Ctrl-C stops all nodes', async () => {
    const urls = await start(2);
    child.kill('SIGINT');
    await untilWritten('stopping the nodes one by one');
    await expectEnd(0, urls);
  });
});

async function put(url: string, method: string, body: object): Promise<void> {
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(url, { method, headers, body: JSON.stringify(body) });
  expect(response.status, await response.text()).toBe(201);
}

/** Returns the child process ids. Works only on Linux. */
function childrenOf(pid: number): number[] {
  const path = childrenPath(pid);
  if (!existsSync(path)) return [];
  return (readFileSync(path, 'utf8').match(/\d+/g) ?? []).map(Number);
}

function childrenPath(pid: number): string {
  return `/proc/${pid}/task/${pid}/children`;
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

/** Returns the first of `count` consecutive free ports. */
async function freeRange(count: number): Promise<number> {
  for (;;) {
    const [first] = (await freePorts(1)) as [number];
    const rest = Array.from({ length: count }, (_, n) => first + n);
    const free = await Promise.all(rest.map(isFree));
    if (free.every(Boolean)) return first;
    await sleep(1);
  }
}

async function isFree(port: number): Promise<boolean> {
  if (port > 65_000) return false;
  const server = createServer().listen(port, '127.0.0.1');
  try {
    await once(server, 'listening');
    await once(server.close(), 'close');
    return true;
  } catch {
    return false;
  }
}
