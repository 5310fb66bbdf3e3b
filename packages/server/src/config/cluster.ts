import { themisError } from '@themisdb/protocol';
import { isAddress } from './peers.ts';
import type { ServerConfig } from './server-config.ts';

/** Whether the node is a pure router, which only proxies requests. */
export function isRouter({ roles }: Pick<ServerConfig, 'roles'>): boolean {
  return roles.every((role) => role === 'router');
}

/**
 * Checks that the cluster settings are consistent with each other. Throws CONFIG_INVALID or UNSAFE_BIND.
 */
export function checkCluster(
  config: Pick<ServerConfig, 'cluster' | 'roles'>,
  sources: Readonly<Record<string, string>> = {},
): void {
  const { cluster, roles } = config;
  if (cluster.node === 0 && !roles.includes('shard'))
    throw refused(
      'roles',
      sources,
      'a node without the role shard needs a cluster, and a cluster.node that no other has',
    );
  if (isRouter(config)) {
    if (cluster.peers.some(({ id }) => id !== cluster.node)) return;
    throw refused(
      'cluster.peers',
      sources,
      'a router needs at least one node from which to discover the others',
    );
  }
  if (cluster.node === 0) return mustBeUnused(sources);
  const { listen, electionMs, heartbeatMs, leaseMs } = cluster;
  if (!isAddress(listen)) {
    throw refused('cluster.listen', sources, 'a cluster node needs an address host:port');
  }
  if (electionMs < 2 * heartbeatMs) {
    throw refused('cluster.electionMs', sources, 'it must be twice cluster.heartbeatMs or more');
  }
  if (leaseMs >= electionMs) {
    throw refused('cluster.leaseMs', sources, 'it must be below cluster.electionMs');
  }
}

/** The settings by which a node finds its place in a cluster. A server that has grown into one has stored its own. */
const ofMembers = ['id', 'listen', 'peers', 'join', 'hostPattern', 'initialNodes', 'regions'];

/** Rejects these settings without `cluster.node`, because the node would silently run standalone. */
function mustBeUnused(sources: Readonly<Record<string, string>>): void {
  const name = ofMembers
    .map((each) => `cluster.${each}`)
    .find((each) => (sources[each] ?? 'default') !== 'default');
  if (name === undefined) return;
  throw refused(
    name,
    sources,
    'cluster.node is needed with it: set the ID of this node, 1 or higher',
  );
}

function refused(name: string, sources: Readonly<Record<string, string>>, why: string): Error {
  const source = sources[name];
  const from = source === undefined || source === 'default' ? '' : ` (${source})`;
  return themisError('CONFIG_INVALID', {
    message: `${name}${from}: ${why}`,
    ...(source === undefined ? {} : { details: { source } }),
  });
}
