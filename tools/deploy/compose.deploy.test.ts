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
    source: string;
    target: string;
    read_only?: boolean;
    volume: { subpath?: string };
  }[];
}

test.each([
  ['one-node', 1],
  ['three-nodes', 3],
])('%s.yaml starts, and keeps its data at new addresses', async (file, count) => {
  const flags = [`--file=deploy/compose/${file}.yaml`, '--profile=cli'];
  const { certificates, cli, ...nodes } = (
    JSON.parse(await run('docker-compose', ...flags, 'config', '--format=json')) as {
      services: Record<string, Service>;
    }
  ).services;
  const containers = await Containers.open();
  onTestFinished(() => containers.close());
  const specOf = (service: Service): ContainerSpec => ({
    entrypoint: service.entrypoint,
    args: service.command,
    workingDir: service.working_dir,
    variables: service.environment,
    mounts: service.volumes.map(({ source, target, read_only, volume }) => ({
      source: join(containers.volume(source), volume.subpath ?? ''),
      target,
      isReadOnly: read_only,
    })),
  });
  const other = await containers.addHost('cli');
  const themisdb = (...args: readonly string[]): Promise<string> =>
    containers.complete(other, { ...specOf(cli!), args });
  const healthCheck = { entrypoint: containers.image.Healthcheck.Test.slice(1) };

  for (const isFirst of [true, false]) {
    const output = await containers.complete(other, specOf(certificates!));
    expect(output.includes('Passphrase')).toBe(isFirst);
    const started = [];
    for (const [name, service] of Object.entries(nodes)) {
      const host = await containers.addHost(service.hostname!, [name]);
      await expect(containers.complete(host, healthCheck)).rejects.toThrow('failed');
      started.push({ host, container: containers.start(host, specOf(service)) });
    }
    for (const { host } of started)
      await vi.waitFor(() => containers.complete(host, healthCheck), {
        timeout: 120_000,
        interval: 500,
      });
    expect((await themisdb('topology')).match(/(leader|follower) +https:/g)).toHaveLength(count);
    if (isFirst) await themisdb('user', 'add', 'anna', '--role', 'viewer');
    expect(await themisdb('user', 'list')).toContain('anna');
    for (const { host, container } of started) {
      expect(await container.stop(), container.log).toBe(0);
      await containers.removeHost(host);
    }
  }
});
