import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { ThemisClient } from '@themisdb/client';
import { needs } from '@themisdb/testing/needs';
import { freePorts } from '@themisdb/testing/server-process';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { commandPath } from '../testing/processes.ts';

const run = promisify(execFile);
const data = mkdtempSync(join(tmpdir(), 'themis-password-'));
const root = join(data, 'certs/root.crt');
const [port] = await freePorts(1);
const password = 'plum-tractor-violin';
const dockerfile = readFileSync(new URL('../../../../Dockerfile', import.meta.url), 'utf8');
const command = JSON.parse(/^CMD (.*)/m.exec(dockerfile)![1]!) as string[];

afterAll(() => rmSync(data, { recursive: true }));

/** Runs the command of the image, and returns the function that stops it. */
async function start(variables: Record<string, string>): Promise<() => Promise<unknown>> {
  const env = { ...process.env, THEMIS_DATA: data, THEMIS_PORT: String(port), ...variables };
  const child = spawn(process.execPath, [commandPath, ...command], { env });
  const closed = once(child, 'close');
  const stop = (): Promise<unknown> => {
    child.kill();
    return closed;
  };
  onTestFinished(async () => void (await stop()));
  let log = '';
  child.stderr.on('data', (chunk) => (log += String(chunk)));
  for await (const chunk of child.stdout) if (String(chunk).includes('is ready')) return stop;
  await closed;
  throw new Error(log);
}

test('the server refuses to start without a good password', async () => {
  await expect(start({})).rejects.toThrow(/UNSAFE_BIND.*THEMIS_PASSWORD/);
  await expect(start({ THEMIS_PASSWORD: 'password' })).rejects.toThrow('too easy to guess');
});

test(
  'a password gives a server with TLS and authentication, which keeps both after a restart',
  needs('psql', spawnSync('psql', ['--version']).status === 0),
  async () => {
    const psql = async (secret: string, options = ''): Promise<string> => {
      const url = `postgres://postgres:${secret}@localhost:${port}?${options}`;
      return (await run('psql', ['-XAtw', '-c', 'SHOW is_superuser', url])).stdout;
    };
    const stop = await start({ THEMIS_PASSWORD: password });
    expect(await psql(password)).toBe('on\n');
    await expect(psql('wrong')).rejects.toThrow('authentication failed');
    await expect(psql(password, 'sslmode=disable')).rejects.toThrow('only encrypted');
    const ca = readFileSync(root, 'utf8');
    const anonymous = new ThemisClient({ url: `https://localhost:${port}`, tls: { ca } });
    await expect(anonymous.sql('SELECT 1')).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
    await anonymous.close();
    await stop();

    await start({ THEMIS_PASSWORD: 'another-long-phrase' });
    expect(readFileSync(root, 'utf8')).toBe(ca);
    expect(await psql(password, `sslmode=verify-full&sslrootcert=${root}`)).toBe('on\n');
    // A single server is shown at the address that reaches it, which it cannot know itself.
    const url = `https://127.0.0.1:${port}`;
    const env = { ...process.env, THEMIS_CERTS: join(data, 'certs/admin') };
    const { stdout } = await run(process.execPath, [commandPath, 'topology', '--url', url], {
      env,
    });
    expect(stdout).toMatch(new RegExp(`${url} +\\d+ days`));
  },
);
