import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { loadConfig } from '@themisdb/server';
import { describe, expect, onTestFinished, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { needs } from '@themisdb/testing/needs';
import { isInstalled, run } from './programs.ts';

interface Manifest {
  readonly kind: string;
  readonly data?: Readonly<Record<string, string>>;
  readonly spec?: { readonly template?: unknown };
}

async function rendered(...values: readonly string[]): Promise<Record<string, Manifest>> {
  const flags = ['image.repository=themisdb', ...values].map((value) => `--set=${value}`);
  const text = await run(
    'helm',
    'template',
    'shop',
    'deploy/helm/themisdb',
    '--namespace=db',
    '--kube-version=1.30.0',
    ...flags,
  );
  const manifests = parseAllDocuments(text).map((document) => document.toJS() as Manifest);
  return Object.fromEntries(manifests.map((manifest) => [manifest.kind, manifest]));
}

describe('the Helm chart', needs('Helm', isInstalled('helm')), () => {
  test('gives each pod a valid configuration', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'themis-chart-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const file = join(folder, 'themis.json');
    const { ConfigMap } = await rendered('settings.memoryBytes=2147483648');
    writeFileSync(file, ConfigMap!.data!['themis.json']!);
    const { cluster, memoryBytes } = loadConfig({ file, hostname: 'shop-4' }).config;
    expect(memoryBytes).toBe(2 ** 31);
    expect(cluster).toMatchObject({ id: 'shop', node: 4, join: true, shards: 6 });
    expect(cluster.peers[0]!.address).toBe('shop-1.shop-peers.db.svc.cluster.local:7080');
  });

  test('restarts the pods for a new setting, but not for scaling', async () => {
    const pod = async (...values: readonly string[]): Promise<unknown> =>
      (await rendered(...values))['StatefulSet']!.spec!.template;
    expect(await pod('replicas=5', 'join=true')).toEqual(await pod());
    const issuer = 'certManager.issuerRef.name=ca';
    expect(await pod(issuer, 'replicas=5')).toEqual(await pod(issuer));
    expect(await pod('settings.logLevel=debug')).not.toEqual(await pod());
  });

  test.each([
    ['replicas=2', 'replicas'],
    ['replica=5', 'replica'],
    ['settings.port=9090', 'port is set by the chart'],
    ['certManager.issuerRef.name=ca,routers.replicas=1', 'cannot restrict a certificate'],
    ['certManager.issuerRef.name=ca,replicas=19', 'certManager.nodesMax'],
    ['serviceMonitor.enabled=true', 'serviceMonitor.keySecret is required'],
  ])('refuses %s', async (value, message) => {
    await expect(rendered(value)).rejects.toMatchObject({
      stderr: expect.stringContaining(message),
    });
  });
});

test('systemd accepts the unit', needs('systemd', isInstalled('systemd-analyze')), async () => {
  // Some problems are only printed, and do not change the exit code.
  const output = await run(
    'sh',
    '-c',
    'systemd-analyze verify deploy/systemd/themisdb.service 2>&1',
  );
  expect(output).not.toContain('themisdb.service');
});
