import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, describe, expect, test } from 'vitest';
import { ThemisClient } from '@themisdb/client';
import { freePorts } from '@themisdb/testing/server-process';
import { readRevokedSerials } from '@themisdb/pki';
import { until } from '@themisdb/testing/until';

const command = fileURLToPath(new URL('../../dist/bin/themis.js', import.meta.url));
const run = promisify(execFile);

describe('themisdb secure', () => {
  const folder = mkdtempSync(join(tmpdir(), 'themis-secure-'));
  const nodes: ChildProcess[] = [];
  let passphrase = '';

  afterAll(async () => {
    for (const node of nodes) if (node.kill('SIGKILL')) await once(node, 'exit');
    rmSync(folder, { recursive: true, force: true });
  });

  async function themis(...args: readonly string[]): Promise<string> {
    const env = { ...process.env, HOME: folder, THEMIS_CERTS: join(folder, 'shop/admin') };
    const running = run(process.execPath, [command, ...args], { cwd: folder, env });
    if (args[0] === 'crl') running.child.stdin!.end(`${passphrase}\n`);
    return (await running).stdout;
  }

  test('on a machine with data, prints a start command that keeps it', async () => {
    const cwd = mkdtempSync(join(folder, 'used-'));
    mkdirSync(join(cwd, 'data/log'), { recursive: true });
    const { stdout } = await run(process.execPath, [command, 'secure'], { cwd });
    expect(stdout).toContain('--certs themis/node1 --data ./data');
  });

  /** Runs the commands in docs/how-to/secure.md in order, without editing any file. */
  test('sets up a three-node cluster that requires authentication', async () => {
    const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
    const made = await themis('secure', '--cluster', 'shop', ...addresses);
    expect(made).toMatch(/Passphrase of shop\/ca, shown once: {3}(\w{4}-){5}\w{4}\n/);
    passphrase = /shown once: +(\S+)/.exec(made)![1]!;
    for (const node of ['node1', 'node2', 'node3']) {
      const cwd = join(folder, 'shop', node);
      const args = [command, 'start', '--config', 'themis.yaml'];
      nodes.push(spawn(process.execPath, args, { cwd, stdio: 'ignore' }));
    }
    await until(() =>
      themis('topology').then(
        (text) => /leader/.test(text) && !/not reachable/.test(text),
        () => false,
      ),
    );
    const topology = (await themis('topology')).split('\n').map((line) => line.trim());
    expect(topology[0]).toBe('node  role      address                  certificate');
    expect(topology.slice(1, 4).map((line) => line.replace(/leader {2}|follower/, '…'))).toEqual(
      addresses.map((address, n) => `${n + 1}     …  https://${address}  365 days`),
    );

    const anna = await themis('user', 'add', 'anna', '--role', 'owner', '--namespace', 'shop');
    const [, password] = /^anna can log in\. Password, shown once: (\S+)\n$/.exec(anna)!;
    const client = new ThemisClient({
      url: addresses.map((address) => `https://${address}`),
      namespace: 'shop',
      tls: { ca: readFileSync(join(folder, 'shop/admin/root.crt'), 'utf8') },
      auth: { user: 'anna', password: password! },
    });
    await client.createCollection({ name: 'films' });
    await client.collection('films').put('alien', { year: 1979 });
    expect(await client.collection('films').get('alien')).toMatchObject({ year: 1979 });
    await client.close();

    for (const name of ['root.crt', 'url'])
      cpSync(join(folder, 'shop/admin', name), join(folder, 'anna', name));
    const env = { ...process.env, HOME: join(folder, 'anna'), THEMIS_CERTS: join(folder, 'anna') };
    const login = run(process.execPath, [command, 'login', 'anna', '--new-password'], { env });
    login.child.stdin!.end(`${password}\nblue lamp river\n`);
    await login;
    const query = ['shell', '-n', 'shop', '--json', '-e', 'RETURN CURRENT_USER()'];
    expect((await run(process.execPath, [command, ...query], { env })).stdout).toBe('"anna"\n');
    const sql = ['shell', '-n', 'shop', '--json', '-e', 'SELECT current_user AS name'];
    expect((await run(process.execPath, [command, ...sql], { env })).stdout).toBe(
      '{"name":"anna"}\n',
    );
    expect(await themis('shell', '--json', '-e', 'SELECT 1 AS n')).toBe('{"n":1}\n');
    expect(await themis('console')).toMatch(
      /^ {2}https:\/\/127\.0\.0\.1:\d+\/ui#code=thc_\w+_[\w-]{43} {3}valid for one login within 60 s\n$/,
    );
  });

  test('a revoked node is disconnected, and the audit log records who revoked it', async () => {
    const revoked = await themis('revoke', 'shop/node1', '--reason', 'stolen');
    expect(revoked).toBe('shop/node1 is revoked and can no longer be used to connect\n');
    await until(async () => /1 +not reachable[^]*leader/.test(await themis('topology')));
    // The revoked node does not hand out its log, so the result is incomplete.
    const audit = (): Promise<string> =>
      themis('audit', 'show').then(
        () => 'complete',
        ({ code, stdout }: { code: number; stdout: string }) => (code === 3 ? stdout : 'failed'),
      );
    await until(async () => (await audit()).includes('CERTIFICATE_REVOKED'));
    expect(await audit()).toMatch(
      /"CERTIFICATE_REVOKED","who":"operator admin".*"reason":"stolen"/,
    );
    expect(await themis('crl', 'shop')).toContain('revoked certificates: 1');
    expect(readRevokedSerials(readFileSync(join(folder, 'shop/crl.pem'), 'utf8'))).toHaveLength(3);
    const log = await themis('audit', 'verify', 'shop/node2/data/audit');
    expect(log).toMatch(/ entries, hash chain intact\n$/);
  });
});
