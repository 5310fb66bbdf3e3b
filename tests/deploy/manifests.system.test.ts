import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { clusterVersions } from '@themisdb/base';
import { loadConfig, startServer } from '@themisdb/server';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { needs } from '@themisdb/testing/needs';
import { isInstalled, run } from './programs.ts';

interface Manifest {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly data?: Readonly<Record<string, string>>;
  readonly spec?: { readonly template?: unknown };
}

interface Pod {
  readonly spec: {
    containers: [
      {
        args: string[];
        env: { name: string; value: string }[];
        volumeMounts: { name: string; mountPath: string }[];
      },
    ];
    volumes: { name: string; secret?: { defaultMode: number } }[];
  };
}

async function manifestsOf(...values: readonly string[]): Promise<Manifest[]> {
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
  return parseAllDocuments(text).map((document) => document.toJS() as Manifest);
}

async function rendered(...values: readonly string[]): Promise<Record<string, Manifest>> {
  const manifests = await manifestsOf(...values);
  return Object.fromEntries(manifests.map((manifest) => [manifest.kind, manifest]));
}

describe('the Helm chart', needs('Helm', isInstalled('helm')), () => {
  test('refuses to roll an upgrade that needs a full stop', async () => {
    // Without a cluster, `lookup` finds nothing, so a copy of the chart takes its result from a value.
    const chart = mkdtempSync(join(tmpdir(), 'themis-chart-'));
    onTestFinished(() => rmSync(chart, { recursive: true }));
    cpSync('deploy/helm/themisdb', chart, { recursive: true });
    const nodes = join(chart, 'templates/nodes.yaml');
    const text = readFileSync(nodes, 'utf8');
    const upgrade = (running: object): Promise<string> => {
      const found = `fromJson ${JSON.stringify(JSON.stringify(running))} `;
      writeFileSync(nodes, text.replace(/lookup "apps\/v1" "StatefulSet"[^}]*/, found));
      return run('helm', 'template', chart, '--kube-version=1.30.0', '--set=image.repository=a');
    };
    await expect(upgrade({ status: { replicas: 3 } })).rejects.toThrow('--replicas=0');
    const annotations = { 'themisdb/cluster-version': String(clusterVersions.newest) };
    expect(await upgrade({ status: { replicas: 0 } })).toContain(
      `themisdb/cluster-version: "${clusterVersions.newest}"`,
    );
    expect(text).toContain(`$oldest := ${clusterVersions.oldest} `);
    await upgrade({ metadata: { annotations }, status: { replicas: 3 } });
  });

  test('can leave out the hook, which Argo CD would run before the first installation', async () => {
    const jobsOf = async (...values: string[]): Promise<string[]> =>
      (await manifestsOf(...values))
        .filter(({ kind }) => kind === 'Job')
        .map(({ metadata }) => metadata.name);
    expect(await jobsOf()).toEqual(['shop-join-1', 'shop-drain']);
    expect(await jobsOf('upgradeHook=null')).toEqual(['shop-join-1', 'shop-drain']);
    expect(await jobsOf('upgradeHook=false')).toEqual(['shop-join-1']);
  });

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

  test('gives each node its region, and a volume there', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'themis-chart-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const file = join(folder, 'themis.json');
    const all = await manifestsOf(
      'regions={eu/a,us}',
      'storage.classNames.eu/a=paris',
      'storage.classNames.us=ohio',
    );
    writeFileSync(file, all.find(({ kind }) => kind === 'ConfigMap')!.data!['themis.json']!);
    const paris = { region: 'eu', datacenter: 'a' };
    expect(loadConfig({ file, hostname: 'shop-1' }).config.cluster.peers).toMatchObject([
      paris,
      { region: 'us' },
      paris,
    ]);
    expect(all.filter(({ kind }) => kind === 'PersistentVolumeClaim')).toMatchObject(
      ['paris', 'ohio', 'paris'].map((storageClassName, n) => ({
        metadata: { name: `data-shop-${n + 1}` },
        spec: { storageClassName },
      })),
    );
  });

  test('restarts the pods for a new setting, but not for scaling', async () => {
    const pod = async (...values: readonly string[]): Promise<unknown> =>
      (await rendered(...values))['StatefulSet']!.spec!.template;
    expect(await pod('replicas=5', 'join=true')).toEqual(await pod());
    const issuer = 'certManager.issuerRef.name=ca';
    expect(await pod(issuer, 'replicas=5')).toEqual(await pod(issuer));
    expect(await pod('settings.logLevel=debug')).not.toEqual(await pod());
  });

  // As in a pod, the files of Secrets belong to root, and their group can read them.
  test(
    'gives the nodes their keys, and schedules backups',
    needs('root', process.getuid?.() === 0),
    async () => {
      const folder = mkdtempSync(join(tmpdir(), 'themis-chart-'));
      onTestFinished(() => rmSync(folder, { recursive: true }));
      const values =
        'backup.target=/backups/shop,backup.volumeClaim=nfs,backup.every=45s,secrets.backupPassphrase=a,secrets.encryptionKeys=b';
      const all = await manifestsOf(values);
      const podOf = (name: string) =>
        (
          all.find(({ metadata, spec }) => metadata.name === name && spec?.template)!.spec!
            .template as Pod
        ).spec;
      const {
        containers: [node],
        volumes,
      } = podOf('shop');
      for (const { name, mountPath } of node.volumeMounts) {
        const secret = volumes.find((volume) => volume.name === name)?.secret;
        mkdirSync(join(folder, mountPath), { recursive: true });
        if (secret)
          writeFileSync(join(folder, mountPath, 'value'), btoa('k'.repeat(32)), {
            mode: secret.defaultMode,
          });
      }
      const variables = Object.fromEntries(
        node.env.map(({ name, value }) => [name, join(folder, value)]),
      );
      const { config } = loadConfig({
        variables,
        flags: { port: 0, engine: 'memory', 'log-level': 'error' },
      });
      expect([config.encryptionKeys, config.backup.passphraseFile]).not.toContain('');
      const server = await startServer(config);
      onTestFinished(() => server.stop({ graceMs: 1_000 }));
      const themisdb = (...args: string[]) =>
        run(process.execPath, 'packages/cli/dist/bin/themis.js', ...args, '--url', server.url);
      await themisdb(...podOf('shop-backup-schedule').containers[0].args);
      await vi.waitFor(() => themisdb('backup', 'verify'), { timeout: 120_000 });
      expect(await themisdb('backup', 'status')).toMatch(/45 ?s/);
    },
  );

  test.each([
    ['backup.target=/tmp/backups', 'backup.volumeClaim'],
    ['backup.every=30s', 'needs backup.target'],
    ['regions={eu}', 'storage.classNames.eu must name'],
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
