import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Containers, type ContainerSpec } from './containers.ts';
import { run } from './programs.ts';

interface Service {
  readonly hostname?: string;
  readonly entrypoint: readonly string[] | null;
  readonly command: readonly string[] | null;
  readonly working_dir?: string;
  readonly environment?: Readonly<Record<string, string>>;
  readonly volumes: readonly {
    type: string;
    source: string;
    target: string;
    read_only?: boolean;
    volume?: { subpath?: string };
  }[];
}

async function servicesOf(...files: readonly string[]): Promise<Record<string, Service>> {
  const flags = [...files.map((file) => `--file=deploy/compose/${file}.yaml`), '--profile=cli'];
  const text = await run('docker-compose', ...flags, 'config', '--format=json');
  return (JSON.parse(text) as { services: Record<string, Service> }).services;
}

function specIn(containers: Containers, service: Service): ContainerSpec {
  return {
    entrypoint: service.entrypoint,
    args: service.command,
    workingDir: service.working_dir,
    variables: service.environment,
    mounts: service.volumes.map(({ type, source, target, read_only, volume }) => ({
      source: type === 'bind' ? source : join(containers.volume(source), volume?.subpath ?? ''),
      target,
      isReadOnly: read_only,
    })),
  };
}

test.each([
  ['one-node', 1],
  ['three-nodes', 3],
])('%s.yaml starts, takes backups, and keeps its data at new addresses', async (file, count) => {
  const { certificates, cli, ...nodes } = await servicesOf(file);
  const containers = await Containers.open();
  onTestFinished(() => containers.close());
  const specOf = (service: Service): ContainerSpec => specIn(containers, service);
  const other = await containers.addHost('cli');
  const themisdb = (...args: readonly string[]): Promise<string> =>
    containers.complete(other, { ...specOf(cli!), args });
  const healthCheck = { entrypoint: containers.image.Healthcheck.Test.slice(1) };

  // The secrets and the settings are those of the guide.
  const guide = readFileSync('docs/how-to/deploy.md', 'utf8');
  const args = ['-c', /'(umask 077.*)'/.exec(guide)![1]!];
  const lines = /themisdb\.env <<END\n(.*?)\nEND/s.exec(guide)![1]!.split('\n');
  const variables = Object.fromEntries(lines.map((line) => line.split('=') as [string, string]));

  for (const isFirst of [true, false]) {
    const output = await containers.complete(other, specOf(certificates!));
    expect(output.includes('Passphrase')).toBe(isFirst);
    if (isFirst) await containers.complete(other, { ...specOf(cli!), entrypoint: ['sh'], args });
    const started = [];
    for (const [name, service] of Object.entries(nodes)) {
      const host = await containers.addHost(service.hostname!, [name]);
      await expect(containers.complete(host, healthCheck)).rejects.toThrow('failed');
      started.push({ host, container: containers.start(host, { ...specOf(service), variables }) });
    }
    for (const { host } of started)
      await vi.waitFor(() => containers.complete(host, healthCheck), {
        timeout: 120_000,
        interval: 500,
      });
    expect((await themisdb('topology')).match(/(leader|follower) +https:/g)).toHaveLength(count);
    if (isFirst) await themisdb('user', 'add', 'anna', '--role', 'viewer');
    expect(await themisdb('user', 'list')).toContain('anna');
    if (isFirst) await themisdb('backup', 'schedule');
    await vi.waitFor(() => themisdb('backup', 'verify'), { timeout: 60_000, interval: 1000 });
    for (const { host, container } of started) {
      expect(await container.stop(), container.log).toBe(0);
      await containers.removeHost(host);
    }
  }
});

test('monitoring.yaml lets Prometheus scrape the three nodes', async () => {
  const services = await servicesOf('three-nodes', 'monitoring');
  const containers = await Containers.open();
  onTestFinished(() => containers.close());
  const specOf = (name: string): ContainerSpec => specIn(containers, services[name]!);
  const host = await containers.addHost('prometheus');
  const patiently = { timeout: 120_000, interval: 1000 };
  await containers.complete(host, specOf('certificates'));
  for (const name of ['node1', 'node2', 'node3'])
    containers.start(await containers.addHost(name), specOf(name));
  await vi.waitFor(() => containers.complete(host, specOf('monitor-key')), patiently);
  // The Prometheus of this machine stands in for the image.
  const mounts = [...specOf('prometheus').mounts!, { source: '/usr/bin', target: '/host' }];
  const entrypoint = ['/host/prometheus', '--config.file=/etc/prometheus/prometheus.yml'];
  containers.start(host, { mounts, entrypoint, args: ['--storage.tsdb.path=/prometheus'] });
  const script = `fetch('http://prometheus:9090/api/v1/query?query=sum(up)').then((r) => r.text()).then(console.log)`;
  const up = (): Promise<string> =>
    containers.complete(host, { entrypoint: ['node', '-e', script] });
  await vi.waitFor(async () => expect(await up()).toContain('"3"'), patiently);
  for (const { type, source } of services['grafana']!.volumes)
    if (type === 'bind') expect(existsSync(source), source).toBe(true);
});
