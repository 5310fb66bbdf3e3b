import { expect, test } from 'vitest';
import { loadConfig, type ConfigInput } from './config.ts';

const shared = { host: '0.0.0.0', certs: '/certs', 'cluster.hostPattern': 'db-{node}.peers.svc' };
const clusterOn = (hostname: string, flags: ConfigInput['flags'] = {}) =>
  loadConfig({ flags: { ...shared, ...flags }, hostname }).config.cluster;

test('an initial node takes its ID from its host name and forms the cluster with its peers', () => {
  expect(clusterOn('db-2')).toMatchObject({
    node: 2,
    join: false,
    listen: '0.0.0.0:7080',
    peers: [1, 2, 3].map((id) => ({
      id,
      address: `db-${id}.peers.svc:7080`,
      url: `https://db-${id}.peers.svc:8080`,
    })),
  });
});

test('the list of regions repeats over the nodes', () => {
  const { peers } = clusterOn('db-6', { 'cluster.regions': 'eu,eu,us' });
  expect(peers.map(({ region }) => region)).toEqual(['eu', 'eu', 'us', 'us']);
});

test('a later node waits to be added', () => {
  const { node, join, peers } = clusterOn('DB-12.peers.svc');
  expect([node, join, peers.map(({ id }) => id)]).toEqual([12, true, [1, 2, 3, 12]]);
});

test('a router takes its ID from the end of its host name, and is not its own peer', () => {
  const { node, peers } = clusterOn('db-router-1001.svc', { roles: 'router' });
  expect([node, peers.map(({ id }) => id)]).toEqual([1001, [1, 2, 3]]);
});

test('explicit settings take precedence', () => {
  const flags = { 'cluster.node': 1, 'cluster.join': true, 'cluster.listen': '[::]:9000' };
  const { node, join, peers } = clusterOn('laptop', flags);
  expect([node, join, peers[2]!.address]).toEqual([1, true, 'db-3.peers.svc:9000']);
});

test.each([
  ['db-0', {}, 'the host name "db-0" does not match db-{node}'],
  ['router-2', { roles: 'router' }, 'a node ID that no member uses'],
  ['web-1', {}, 'rename the host, or set cluster.node'],
  ['db-1', { 'cluster.hostPattern': 'db.peers' }, 'contains {node} once'],
  ['db-1', { 'cluster.hostPattern': 'db-({node}' }, 'contains {node} once'],
  ['db-1', { 'cluster.hostPattern': 'db.{node}.org' }, 'does not match'],
  ['db-1', { 'cluster.peers': '2=a:1=https://a:2' }, 'set only one of them'],
  ['db-1', { port: 0 }, 'the same port'],
])('refuses the host %s with %j', (hostname, flags, message) => {
  expect(() => clusterOn(hostname, flags)).toThrow(message);
});
