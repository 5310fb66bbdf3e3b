import { join } from 'node:path';
import type { NodeAddress } from '@themisdb/cluster';
import { themisError } from '@themisdb/protocol';
import { isRouter } from '../config/cluster.ts';
import { processMemoryBytes } from '../config/memory.ts';
import { hostOf } from '../config/loopback.ts';
import type { ClusterConfig, ServerConfig } from '../config/server-config.ts';
import { Certificates } from '../env/certificates.ts';
import { urlOf } from '../http/transport/http-front.ts';
import { processFolder } from '../node/storage/process-folders.ts';
import { nodeIdsOf, nodeNumberMax, processNodeId } from '../config/process-ids.ts';

export type MultiProcessConfig = ServerConfig & { readonly processes: number };

export interface ProcessSlot {
  /** The process number, starting at 1. */
  readonly process: number;
  /** The folder for the Unix sockets between the processes of a standalone node. */
  readonly sockets: string;
  readonly hasData: boolean;
}

/**
 * The default number of shards per process, which is a compromise. With more shards, shard 1 holds less
 * of the data, which helps because every process has a replica of shard 1. With fewer shards, a query
 * that must contact all shards is cheaper.
 */
const shardsPerProcess = 4;

/** Returns the reason why these settings cannot run in several processes, if any. */
export function multiProcessObstacle(config: ServerConfig): string | undefined {
  const { engine, port, processes, cluster } = config;
  if (engine === 'memory')
    return 'with engine memory, a process that is restarted would have lost its part of the data';
  if (port === 0) return 'the processes have to agree on a port, so it cannot be 0';
  if (cluster.shards === 1)
    return 'one shard keeps only one process busy, so cluster.shards has to be higher';
  if (cluster.node === 0) return undefined;
  if (processes === 'auto') return 'in a cluster it has to be a number, the same on every node';
  if ([cluster.node, ...cluster.peers.map(({ id }) => id)].some((id) => id > nodeNumberMax)) {
    return `the numbers of nodes have to be ${nodeNumberMax} at most`;
  }
  if (isRouter(config)) return undefined;
  if (cluster.shards === 0)
    return 'in a cluster it needs cluster.shards, at least as many as all nodes have processes';
  if (cluster.peers.every(({ id }) => id !== cluster.node))
    return 'cluster.peers has to list this node, too';
  return undefined;
}

export function multiProcessError({ processes }: ServerConfig, why: string): Error {
  return themisError('CONFIG_INVALID', { message: `processes is ${processes}: ${why}` });
}

/**
 * Derives the settings of one process. The cluster treats each process as a separate node.
 *
 * @throws CONFIG_INVALID
 */
export function processConfig(config: MultiProcessConfig, slot: ProcessSlot): ServerConfig {
  return {
    ...config,
    port: isRouter(config) ? config.port : portAfter(config.port, slot.process),
    data: join(config.data, processFolder(slot.process)),
    memoryBytes: processMemoryBytes(config.memoryBytes, config.processes),
    cluster:
      config.cluster.node === 0 ? standaloneConfig(config, slot) : clusteredConfig(config, slot),
  };
}

function standaloneConfig(
  config: MultiProcessConfig,
  { process, sockets, hasData }: ProcessSlot,
): ClusterConfig {
  const { cluster, certs, port, processes } = config;
  const peers = nodeIdsOf(1, processes).map((id, n) => ({
    id,
    address: join(sockets, String(n + 1)),
    url: urlOf(config, portAfter(port, n + 1)),
    machine: 'node 1',
  }));
  const { id: node, address: listen } = peers[process - 1]!;
  const id = certs === '' ? cluster.id : Certificates.read(certs).identity.cluster;
  const shards = cluster.shards || (hasData ? 0 : shardsPerProcess * processes);
  return { ...cluster, id, node, listen, peers, shards, replicas: 1 };
}

function clusteredConfig(config: MultiProcessConfig, { process }: ProcessSlot): ClusterConfig {
  const { cluster, processes } = config;
  const peers = cluster.peers.flatMap((peer) => processesOf(peer, processes));
  const addresses = peers.flatMap(({ address, url }) => [address, new URL(url).host]);
  const twice = addresses.find((address, n) => addresses.indexOf(address) !== n);
  if (twice !== undefined) {
    throw multiProcessError(
      config,
      `two processes would listen at ${twice}; leave ${processes} ports free after each one in cluster.peers`,
    );
  }
  const listen = isRouter(config) ? '' : addressAfter(cluster.listen, process - 1);
  return { ...cluster, node: processNodeId(cluster.node, process), listen, peers };
}

function processesOf(node: NodeAddress, processes: number): NodeAddress[] {
  const { protocol, hostname, port } = new URL(node.url);
  const sharedPort = Number(port || (protocol === 'https:' ? 443 : 80));
  return nodeIdsOf(node.id, processes).map((id, n) => ({
    ...node,
    id,
    address: addressAfter(node.address, n),
    url: `${protocol}//${hostname}:${portAfter(sharedPort, n + 1)}`,
    machine: node.machine ?? `node ${node.id}`,
  }));
}

function addressAfter(address: string, steps: number): string {
  const host = hostOf(address);
  return `${host}:${portAfter(Number(address.slice(host.length + 1)), steps)}`;
}

function portAfter(port: number, steps: number): number {
  if (port + steps <= 65_535) return port + steps;
  throw themisError('CONFIG_INVALID', {
    message: `the processes need the ports after ${port}, and there are not enough: choose a lower one`,
  });
}
