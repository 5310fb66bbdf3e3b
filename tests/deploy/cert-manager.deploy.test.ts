import { appendFileSync, cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { Containers, type ContainerSpec } from './containers.ts';
import { run } from './programs.ts';

interface PodContainer {
  readonly command?: readonly string[];
  readonly args?: readonly string[];
  readonly volumeMounts: readonly { name: string; mountPath: string }[];
}

interface Manifest {
  readonly kind: string;
  readonly data: Readonly<Record<string, string>>;
  readonly metadata: { readonly name: string };
  readonly spec: Readonly<Record<'uris' | 'dnsNames', readonly string[]>> & {
    readonly template: { spec: Record<'initContainers' | 'containers', readonly PodContainer[]> };
  };
}

// Follows "Use cert-manager" in docs/how-to/kubernetes.md. OpenSSL stands in for cert-manager.
test('the nodes form a cluster with the certificates that the chart requests', async () => {
  const values = '--set=image.repository=themisdb,certManager.issuerRef.name=ca';
  const flags = ['--namespace=db', '--kube-version=1.30.0', values];
  const text = await run('helm', 'template', 'shop', 'deploy/helm/themisdb', ...flags);
  const manifests = parseAllDocuments(text).map((document) => document.toJS() as Manifest);
  const all = (kind: string): Manifest[] => manifests.filter((each) => each.kind === kind);
  const containers = await Containers.open();
  onTestFinished(() => containers.close());
  const [work, ca, issued, config] = ['work', 'ca', 'issued', 'config'].map((name) =>
    containers.volume(name),
  ) as [string, string, string, string];
  const laptop = await containers.addHost('laptop');
  const mounts = [{ source: work, target: '/tmp' }];
  await containers.complete(laptop, {
    mounts,
    workingDir: '/tmp',
    args: ['secure', '--cluster=shop'],
  });

  const issue = (name: string, crt: string, key: string, ...more: readonly string[]) =>
    run(
      'openssl',
      ...'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes'.split(' '),
      '-subj',
      `/CN=${name}`,
      '-out',
      crt,
      '-keyout',
      key,
      ...more,
    );
  const [issuer, issuerKey] = [join(ca, 'nodes.crt'), join(work, 'issuer.key')];
  await issue('issuer', issuer, issuerKey);
  for (const name of ['root.crt', 'operators.crt', 'users.crt'])
    cpSync(join(work, 'shop/ca', name), join(ca, name));
  for (const folder of [ca, join(work, 'shop/admin')])
    appendFileSync(join(folder, 'root.crt'), readFileSync(issuer));
  writeFileSync(join(config, 'themis.json'), all('ConfigMap')[0]!.data['themis.json']!);

  const pod = all('StatefulSet')[0]!.spec.template.spec;
  const urls = [];
  for (const { metadata, spec } of all('Certificate')) {
    const folder = join(issued, metadata.name);
    mkdirSync(folder);
    const names = [
      ...spec.uris.map((uri) => `URI:${uri}`),
      ...spec.dnsNames.map((name) => `DNS:${name}`),
    ];
    const extensions = [
      `subjectAltName=${names.join()}`,
      'basicConstraints=CA:FALSE',
      'extendedKeyUsage=serverAuth,clientAuth',
    ];
    const signing = [
      '-CA',
      issuer,
      '-CAkey',
      issuerKey,
      ...extensions.flatMap((each) => ['-addext', each]),
    ];
    await issue(metadata.name, join(folder, 'node.crt'), join(folder, 'node.key'), ...signing);
    await run('chmod', '-R', 'a+rX', issued, ca);
    const host = await containers.addHost(metadata.name, [spec.dnsNames[0]!]);
    const shared: Readonly<Record<string, string>> = { ca, issued, config };
    const specOf = ({ command, args, volumeMounts }: PodContainer): ContainerSpec => ({
      entrypoint: command,
      args,
      mounts: volumeMounts.map(({ name, mountPath }) => ({
        source: shared[name] ?? containers.volume(`${metadata.name}/${name}`),
        target: mountPath,
      })),
    });
    await containers.complete(host, specOf(pod.initContainers[0]!));
    containers.start(host, specOf(pod.containers[0]!));
    urls.push(`https://${spec.dnsNames[0]}:8080`);
  }
  const variables = { THEMIS_CERTS: '/tmp/shop/admin', THEMIS_URL: urls.join() };
  await vi.waitFor(
    async () => {
      const topology = await containers.complete(laptop, { mounts, variables, args: ['topology'] });
      expect(topology.match(/shard-\d+/g)).toHaveLength(6);
      expect(topology.match(/https:\S+ +\d+ days/g)).toHaveLength(3);
      expect(topology).not.toContain('not reachable');
    },
    { timeout: 180_000, interval: 3000 },
  );
});
