import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFailed, test, vi } from 'vitest';
import { Containers, type Container, type ContainerSpec, type Host } from './containers.ts';
import { startControlPlane, type ControlPlane } from './control-plane.ts';
import { Kubelet } from './kubelet.ts';

// Follows docs/how-to/kubernetes.md. The tests build on each other.
const chart = 'deploy/helm/themisdb';
const urls = [1, 2, 3].map((n) => `https://shop-${n}.shop-peers.db.svc.cluster.local:8080`);
const patiently = { timeout: 300_000, interval: 2000 };

let containers: Containers;
let plane: ControlPlane;
let kubelet: Kubelet;
let laptop: Host;
let work: string;
let writer: Container;

const onLaptop = (spec: ContainerSpec): ContainerSpec => ({
  mounts: [{ source: work, target: '/tmp' }],
  variables: { THEMIS_CERTS: '/tmp/shop/admin', THEMIS_URL: urls.join() },
  ...spec,
});
const themisdb = (...args: readonly string[]): Promise<string> =>
  containers.complete(laptop, onLaptop({ args, workingDir: '/tmp' }));
const upgrade = (...flags: readonly string[]): Promise<string> =>
  plane.helm('upgrade', 'shop', chart, '--reuse-values', '--timeout=10m', ...flags);
const waiting = ['--wait=legacy', '--wait-for-jobs'];

/** Writes until SIGTERM, and then reads everything back. Any failed request ends it with an error. */
const writerScript = `
  import { readFileSync } from 'node:fs';
  import { setTimeout as sleep } from 'node:timers/promises';
  import { ThemisClient } from 'themisdb';
  const read = (name) => readFileSync(process.env.THEMIS_CERTS + '/' + name, 'utf8');
  const tls = { ca: read('root.crt'), cert: read('client.crt'), key: read('client.key') };
  const client = new ThemisClient({ url: process.env.THEMIS_URL.split(','), tls });
  await client.createCollection({ name: 'events' });
  let [written, isOver] = [0, false];
  process.on('SIGTERM', () => (isOver = true));
  console.log('writing');
  for (; !isOver; await sleep(100)) await client.collection('events').put('e' + written++, {});
  const [found] = await client.query('RETURN COUNT(FOR e IN events RETURN 1)').all();
  console.log(JSON.stringify({ written, found }));
  await client.close();`;

async function expectMembers(...ids: readonly number[]): Promise<void> {
  await vi.waitFor(async () => {
    const lines = (await themisdb('topology', '--shards')).trim().split('\n').slice(1);
    const nodes = (await themisdb('topology')).trim().split('\n').slice(1);
    expect(lines).toHaveLength(6);
    expect(nodes.map((line) => parseInt(line, 10))).toEqual(ids);
    expect(nodes.join()).not.toContain('not reachable');
    expect(await themisdb('rebalance-status')).toContain('balanced');
  }, patiently);
}

function step(name: string, body: () => Promise<void>): void {
  test(name, async () => {
    onTestFailed(() => {
      for (const { pod, container } of kubelet.runs.slice(-8))
        console.log(`== ${pod.metadata.name}\n${container?.log.slice(-2000)}`);
    });
    await body();
  });
}

beforeAll(async () => {
  containers = await Containers.open();
  plane = await startControlPlane(containers.folder, 'db');
  kubelet = new Kubelet(plane, containers);
  laptop = await containers.addHost('laptop');
  work = containers.volume('work');
});

afterAll(async () => {
  await kubelet?.close();
  await plane?.close();
  await containers?.close();
});

step('installs a secured cluster in a restricted namespace', async () => {
  const passphrase = /shown once: +(\S+)/.exec(await themisdb('secure', '--cluster', 'shop'))![1]!;
  const files = ['root.crt', 'nodes.crt', 'operators.crt', 'users.crt', 'nodes.key'];
  await plane.kubectl(
    ...'create secret generic shop-ca'.split(' '),
    ...files.map((name) => `--from-file=${join(work, 'shop/ca', name)}`),
    `--from-literal=passphrase=${passphrase}`,
  );
  await plane.kubectl(
    'create',
    'secret',
    'generic',
    'shop-admin',
    `--from-file=${work}/shop/admin`,
  );
  await plane.helm('install', 'shop', chart, '--set=image.repository=themisdb', ...waiting);
  await expectMembers(1, 2, 3);
  const entrypoint = ['node', '--input-type=module', '--eval', writerScript];
  writer = containers.start(laptop, onLaptop({ entrypoint }));
  await expect.poll(() => writer.log, patiently).toContain('writing');
});

step('raising replicas adds nodes, and restarts none', async () => {
  await upgrade('--set=replicas=5', ...waiting);
  await expectMembers(1, 2, 3, 4, 5);
  expect(kubelet.runsOf('shop-1')).toHaveLength(1);
});

step('lowering replicas drains the nodes before their pods stop', async () => {
  await upgrade('--set=replicas=3', ...waiting);
  const drain = kubelet.runs.findLast(({ pod }) => pod.metadata.name.startsWith('shop-drain'))!;
  expect(drain.container!.log).toMatch(/Node 5 was removed[^]*Node 4 was removed/);
  await expectMembers(1, 2, 3);
});

step('a removed node joins again with its old volume', async () => {
  await upgrade('--set=replicas=4', ...waiting);
  await expectMembers(1, 2, 3, 4);
});

step('a changed setting restarts the nodes one by one, each at a new address', async () => {
  await upgrade('--set=settings.query\\.slowMs=100', ...waiting);
  await plane.kubectl('rollout', 'status', 'statefulset/shop');
  const [before, after] = kubelet.runsOf('shop-1');
  expect(await before!.container!.exited).toBe(0);
  expect(after!.host!.address).not.toBe(before!.host!.address);
  await expectMembers(1, 2, 3, 4);
});

step('a node that has lost its volume is rebuilt', async () => {
  await upgrade('--set=join=true', ...waiting);
  await themisdb('node', 'remove', '2');
  await plane.kubectl('delete', 'pvc/data-shop-2', 'pod/shop-2');
  await upgrade(...waiting);
  await expectMembers(1, 2, 3, 4);
  expect(kubelet.runsOf('shop-1')).toHaveLength(2);
});

step('a router serves reads and writes, but no administration', async () => {
  const runs = kubelet.runsOf('shop-1').length;
  await upgrade('--set=routers.replicas=1', ...waiting);
  const host = kubelet.runsOf('shop-router-1001')[0]!.host!;
  const atRouter = (...args: readonly string[]): Promise<string> =>
    containers.complete(host, onLaptop({ args: [...args, '--url=https://shop-router-1001:8080'] }));
  expect(
    await atRouter('shell', '--json', '-e', 'UPDATE "e0" WITH { n: 7 } IN events RETURN NEW.n'),
  ).toBe('7\n');
  await expect(atRouter('user', 'list')).rejects.toThrow('PERMISSION_DENIED');
  expect(kubelet.runsOf('shop-1')).toHaveLength(runs);
});

step('no request has failed, and no write is lost', async () => {
  expect(await writer.stop(), writer.log).toBe(0);
  const { written, found } = JSON.parse(writer.log.split('\n')[1]!) as Record<string, number>;
  console.log(`${written} writes`);
  expect(found).toBe(written);
  await themisdb('verify-shards', '--checksums');
});
