import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { issue, keyText, makeAuthority } from '@themisdb/pki';
import { startEtcd, type Etcd, type EtcdOptions } from '@themisdb/testing/etcd-process';
import { freePorts } from '@themisdb/testing/server-process';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import type { MetadataStore } from '../contract.ts';
import { openMetadata } from './index.ts';

const folder = mkdtempSync(join(tmpdir(), 'themis-etcd-'));
afterAll(() => rmSync(folder, { recursive: true }));

async function start(count: number, options?: EtcdOptions): Promise<Etcd | undefined> {
  const etcd = await startEtcd(mkdtempSync(join(folder, 'etcd-')), count, options);
  for (const member of etcd?.members ?? []) onTestFinished(() => member.end('SIGKILL'));
  return etcd;
}

function open(url: string, timeoutMs = 60_000): MetadataStore {
  const store = openMetadata(url, { timeoutMs });
  onTestFinished(() => store.close());
  return store;
}

function write(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

test('a hanging member is skipped, and a minority serves no reads', async ({ skip }) => {
  const { members } = (await start(3)) ?? skip('needs etcd');
  const store = open(`etcd://${members.map(({ endpoint }) => endpoint).join(',')}`, 3000);
  const waitOptions = { timeout: 120_000 };
  await vi.waitFor(() => store.put('key', 'value', undefined), waitOptions);
  process.kill(members[0]!.pid, 'SIGSTOP');
  expect(await vi.waitFor(() => store.get('key'), waitOptions)).toMatchObject({ value: 'value' });
  await members[1]!.end('SIGKILL');
  await expect(store.get('key')).rejects.toMatchObject({ code: 'METADATA_UNAVAILABLE' });
});

test('with TLS both sides show their certificates', async ({ skip }) => {
  const authority = makeAuthority('test', Date.now());
  const identity = { kind: 'node', cluster: 'test', name: '1' } as const;
  const issued = issue(authority, { identity, hosts: ['127.0.0.1'], nowMs: Date.now(), days: 1 });
  const ca = write('ca.crt', authority.certificate.toString());
  const cert = write('node.crt', issued.certificate.toString());
  const key = write('node.key', keyText(issued.key));
  const endpoint = `127.0.0.1:${(await freePorts(1))[0]}`;
  const flags = {
    'trusted-ca-file': ca,
    'cert-file': cert,
    'key-file': key,
    'client-cert-auth': 'true',
  };
  if (!(await start(1, { flags, secondUrl: `https://${endpoint}` }))) skip('needs etcd');

  const put = (query: string): Promise<unknown> =>
    open(`etcds://${endpoint}?${query}`).put('key', 'value', undefined);
  await expect(put(`ca=${ca}`)).rejects.toMatchObject({ code: 'METADATA_UNAVAILABLE' });
  await expect(put(`cert=${cert}&key=${key}`)).rejects.toThrow('certificate');
  expect(await put(`ca=${ca}&cert=${cert}&key=${key}`)).toBeDefined();
});

test('a user logs in, and again when etcd has dropped the token', async ({ skip }) => {
  const { endpoint } = ((await start(1)) ?? skip('needs etcd')).members[0]!;
  const auth = async (
    method: string,
    body: object,
    token?: string,
  ): Promise<{ token?: string }> => {
    const response = await fetch(`http://${endpoint}/v3/auth/${method}`, {
      method: 'POST',
      body: JSON.stringify(body),
      headers: token === undefined ? {} : { authorization: token },
    });
    expect(response.status).toBe(200);
    return (await response.json()) as { token?: string };
  };
  const root = { name: 'root', password: 'p/w' };
  await auth('user/add', { ...root, options: {} });
  await auth('user/grant', { user: 'root', role: 'root' });
  const early = open(`etcd://root:p%2Fw@${endpoint}`);
  expect(await early.get('key')).toBeUndefined();
  await auth('enable', {});
  expect(await early.get('key')).toBeUndefined();

  await expect(open(`etcd://root:wrong@${endpoint}`).get('key')).rejects.toThrow(
    'authentication failed',
  );
  const store = open(`etcd://root:p%2Fw@${endpoint}`);
  const revision = await store.put('key', 'value', undefined);
  await auth('user/changepw', root, (await auth('authenticate', root)).token);
  expect(await store.get('key')).toEqual({ value: 'value', revision });
});
