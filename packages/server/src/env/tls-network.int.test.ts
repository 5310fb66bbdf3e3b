import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import { afterAll, expect, test } from 'vitest';
import { silentLog, type Network, type NetworkConnection } from '@themisdb/base';
import { openChannel } from '@themisdb/channel';
import { makeAuthorities } from '@themisdb/pki';
import { runNetworkContract } from '@themisdb/testing/network-contract';
import { until } from '@themisdb/testing/until';
import { TestCertificates } from '../testing/test-certificates.ts';
import { CertificateFolder } from './certificate-folder.ts';
import { nodeClock } from './node-clock.ts';
import { nodeNetwork } from './node-network.ts';
import { nodeTimers } from './node-timers.ts';
import { makeTlsNetwork } from './tls-network.ts';

const root = mkdtempSync(join(tmpdir(), 'themis-tls-'));
const certificates = new TestCertificates(root);
const folders: CertificateFolder[] = [];
const env = { clock: nodeClock, timers: nodeTimers, log: silentLog };

function networkOf(folder: string): Network {
  const watched = new CertificateFolder(folder, env);
  folders.push(watched);
  return makeTlsNetwork(watched);
}
const first = networkOf(certificates.node(1));
afterAll(() => {
  for (const folder of folders) folder.close();
  rmSync(root, { recursive: true });
});

runNetworkContract('node:tls', async () => ({
  network: first,
  address: '127.0.0.1:0',
  run: (body) => body(),
  settle: () => new Promise((resolve) => setTimeout(resolve, 100)),
  dispose: async () => {},
}));

/**
 * Tries to connect to the first node over `network`, and returns the connections that the node accepted.
 */
async function tryConnect(network: Network): Promise<readonly NetworkConnection[]> {
  const accepted: NetworkConnection[] = [];
  const listener = await first.listen('127.0.0.1:0', (connection) => accepted.push(connection));
  try {
    const connection = await network.connect(listener.address, { timeoutMs: 5000 });
    await new Promise<void>((resolve) =>
      connection.start({ data: () => undefined, close: () => resolve() }),
    );
  } catch (error) {
    expect(error).toMatchObject({ code: 'CONNECTION_FAILED' });
  } finally {
    await listener.close();
  }
  return accepted;
}

test('rejects certificates of another authority or cluster, and connections without TLS', async () => {
  const foreign = new TestCertificates(join(root, 'foreign'), makeAuthorities('test', Date.now()));
  expect(await tryConnect(networkOf(foreign.node(2)))).toEqual([]);
  const other = new TestCertificates(join(root, 'other'), certificates.authorities);
  expect(await tryConnect(networkOf(other.node(2, { cluster: 'other' })))).toEqual([]);
  const plain = await first.listen('127.0.0.1:0', () => expect.unreachable());
  const connection = await nodeNetwork.connect(plain.address);
  const closed = new Promise<void>((resolve) =>
    connection.start({ data: () => undefined, close: () => resolve() }),
  );
  connection.write(Buffer.from('hello, it is me, and I have no certificate'));
  await closed;
  await plain.close();
});

test('rejects client certificates on the cluster port', async () => {
  const listener = await first.listen('127.0.0.1:0', () => expect.unreachable());
  const port = Number(listener.address.split(':')[1]);
  for (const kind of ['operator', 'user'] as const) {
    const socket = connectTls({
      port,
      host: '127.0.0.1',
      ...certificates.client(kind, 'anna'),
      checkServerIdentity: () => undefined,
    });
    await new Promise((resolve) => socket.on('error', () => undefined).on('close', resolve));
  }
  await listener.close();
});

test('a node cannot impersonate another node', async () => {
  const second = networkOf(certificates.node(2));
  const identity = (nodeId: number) => ({ nodeId, clusterId: 'test', role: 'node' });
  const responses: Promise<unknown>[] = [];
  const listener = await first.listen('127.0.0.1:0', (connection) => {
    const response = openChannel(connection, { env, identity: identity(1) });
    responses.push(response.catch((error: unknown) => error));
  });
  const honest = await openChannel(await second.connect(listener.address), {
    env,
    identity: identity(2),
  });
  await honest.close();
  const posing = openChannel(await second.connect(listener.address), {
    env,
    identity: identity(3),
  });
  await posing.then(
    (channel) => channel.close(),
    () => undefined,
  );
  expect(await responses[1]).toMatchObject({ details: { reason: 'wrong-node' } });
  await listener.close();
});

test('revoking a certificate closes its connections and prevents new ones', async () => {
  const folder = new CertificateFolder(certificates.node(1), env);
  folders.push(folder);
  const accepted: NetworkConnection[] = [];
  const listener = await makeTlsNetwork(folder).listen('127.0.0.1:0', (connection) =>
    accepted.push(connection),
  );
  const peer = certificates.node(6);
  const { serialNumber } = new X509Certificate(readFileSync(join(peer, 'node.crt')));
  const connection = await networkOf(peer).connect(listener.address);
  const ended = new Promise<void>((resolve) =>
    connection.start({ data: () => undefined, close: () => resolve() }),
  );
  await until(() => accepted.length > 0);
  folder.isRevokedByCluster = (serial) => serial === serialNumber;
  folder.endInvalid();
  await ended;
  const again = await networkOf(peer).connect(listener.address);
  await new Promise<void>((resolve) =>
    again.start({ data: () => undefined, close: () => resolve() }),
  );
  expect(accepted.length).toBe(1);
  await listener.close();
});

test('new certificates are loaded without a restart, unless they are inconsistent', async () => {
  const folder = certificates.node(5);
  const logged: string[] = [];
  const log = { write: (_: unknown, message: string) => void logged.push(message) };
  const watched = new CertificateFolder(folder, { ...env, log });
  folders.push(watched);
  const before = watched.current.context.cert;
  const renewed = new Promise((resolve) => watched.onChange(resolve));
  certificates.node(5);
  await renewed;
  expect(watched.current.context.cert).not.toBe(before);
  const yearsAgo = Date.now() - 3 * 365 * 86_400_000;
  certificates.node(5, { nowMs: yearsAgo });
  await until(
    () => logged.join('\n'),
    (text) => text.includes('cannot be used'),
  );
  expect(watched.current.expiresMs).toBeGreaterThan(Date.now());
});

test.each(['dials', 'is dialled'])('a revoked node that %s is told so', async (role) => {
  const [peer, revoked] = [2, 3].map((id) => new CertificateFolder(certificates.node(id), env)) as [
    CertificateFolder,
    CertificateFolder,
  ];
  folders.push(peer, revoked);
  peer.isRevokedByCluster = (serial) => serial === revoked.current.serial;
  const told = new Promise((resolve) => (revoked.onOwnRevocation = resolve));
  const [dialling, listening] = role === 'dials' ? [revoked, peer] : [peer, revoked];
  const greet = (connection: NetworkConnection): void => {
    connection.start({ data: () => undefined, close: () => undefined });
    connection.write(Buffer.from('hello'));
  };
  const listener = await makeTlsNetwork(listening).listen('127.0.0.1:0', greet);
  await makeTlsNetwork(dialling)
    .connect(listener.address)
    .then(greet, () => undefined);
  expect(await told).toBe(revoked.current.serial);
  await listener.close();
});
