import { join } from 'node:path';
import type { NodeAddress } from '@themisdb/cluster';
import { themisError } from '@themisdb/protocol';
import { isRouter } from '../config/cluster.ts';
import { hostOf } from '../config/peers.ts';
import type { ClusterConfig, ServerConfig } from '../config/server-config.ts';
import { Certificates } from '../env/certificates.ts';
import { urlOf } from '../http/wire/http-front.ts';
import { defaultCacheBytes, defaultIndexMemoryBytes } from '../node-data/open.ts';
import { processFolder } from './folders.ts';
import { nodeIdsOf, nodeNumberMax, processNodeId } from './numbers.ts';

export type DividedConfig = ServerConfig & { readonly processes: number };

export interface ProcessPlace {
  /** From 1. */
  readonly process: number;
  /** The folder for the sockets between the processes of a node that runs alone. */
  readonly sockets: string;
  readonly hasData: boolean;
}

/** Every process has a replica of shard 1, so that shard should not hold much; but each query asks all shards. */
const shardsPerProcess = 4;

/** Why these settings cannot run in several processes; undefined if they can. */
export function obstacleOf(config: ServerConfig): string | undefined {
  const { engine, store, port, processes, cluster } = config;
  if (engine === 'memory')
    return 'with engine memory, a process that is restarted would have lost its part of the data';
  if (store.thread === 'worker') return 'store.thread has to be main';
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

export function cannotDivide({ processes }: ServerConfig, why: string): Error {
  return themisError('CONFIG_INVALID', { message: `processes is ${processes}: ${why}` });
}

/** The settings of one process, which is a node of its own to the cluster. CONFIG_INVALID. */
export function processConfig(config: DividedConfig, place: ProcessPlace): ServerConfig {
  const share = (bytes: number): number => Math.ceil(bytes / config.processes);
  return {
    ...config,
    port: isRouter(config) ? config.port : portAfter(config.port, place.process),
    data: join(config.data, processFolder(place.process)),
    cacheBytes: share(config.cacheBytes || defaultCacheBytes()),
    indexMemoryBytes: share(config.indexMemoryBytes || defaultIndexMemoryBytes()),
    cluster: config.cluster.node === 0 ? alone(config, place) : amongMachines(config, place),
  };
}

function alone(config: DividedConfig, { process, sockets, hasData }: ProcessPlace): ClusterConfig {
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

function amongMachines(config: DividedConfig, { process }: ProcessPlace): ClusterConfig {
  const { cluster, processes } = config;
  const peers = cluster.peers.flatMap((peer) => processesOf(peer, processes));
  const addresses = peers.flatMap(({ address, url }) => [address, new URL(url).host]);
  const twice = addresses.find((address, n) => addresses.indexOf(address) !== n);
  if (twice !== undefined) {
    throw cannotDivide(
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
