import { InvalidArgumentError, type Command } from 'commander';
import { hasCode } from '@themisdb/base';
import { ThemisClient } from '@themisdb/client';
import { themisError } from '@themisdb/protocol';
import { tlsOf } from '../connection.ts';
import type { Topology } from '../dev-cluster/topology-table.ts';
import type { Terminal } from '../terminal.ts';

export interface PlaceFlags {
  readonly endpoint?: string;
  readonly datacenter?: string;
  readonly rack?: string;
}

/** The body of POST /api/admin/nodes. */
export interface NodePlace {
  readonly id: number;
  readonly address: string;
  readonly url: string;
  readonly datacenter: string | undefined;
  readonly rack: string | undefined;
}

/** The flags that say where a node is. */
export function withPlace(command: Command): Command {
  return command
    .option('--endpoint <host:port>', 'where clients reach the node', checkedEndpoint)
    .option('--datacenter <name>', 'where it stands; the replicas of a shard are kept apart')
    .option('--rack <name>', 'its rack in that datacenter')
    .hook('preAction', () => {
      const { endpoint, datacenter, rack } = command.opts<PlaceFlags>();
      if (endpoint === undefined && (datacenter ?? rack) !== undefined)
        command.error('error: --datacenter and --rack describe a node: name it with --endpoint');
    });
}

export function urlOfEndpoint(endpoint: string, terminal: Terminal): string {
  const scheme = tlsOf(terminal) === undefined ? 'http' : 'https';
  return new URL(endpoint.includes('://') ? endpoint : `${scheme}://${endpoint}`).origin;
}

/** Finds the number of the node at the endpoint, and its port for other nodes. `known` is the cluster's topology. */
export async function findNode(
  known: Topology,
  { endpoint, datacenter, rack }: PlaceFlags,
  terminal: Terminal,
): Promise<NodePlace> {
  const url = urlOfEndpoint(endpoint!, terminal);
  // A member may want a login, which a new node does not know yet.
  const there = known.nodes.filter((node) => node.url === url);
  const { id, address } =
    there.find((node) => node.is_reachable) ??
    (await askNode(url, terminal).catch((error: unknown) => {
      if (!hasCode(error, 'UNAUTHENTICATED')) throw error;
      if (there[0] !== undefined) return there[0];
      throw themisError('MEMBER_CHANGE_REFUSED', {
        message: `the node at ${url} has users, so it is not new: start it in an empty folder, with cluster.join. If it is a member, name it as themisdb topology does`,
      });
    }));
  if (address === undefined)
    throw themisError('MEMBER_CHANGE_REFUSED', {
      message: `the node at ${url} does not listen for others: start it again with --cluster-node NUMBER --cluster-listen HOST:PORT`,
    });
  return {
    id,
    address: address.replace(/^(0\.0\.0\.0|\[::\])/, new URL(url).hostname),
    url,
    datacenter,
    rack,
  };
}

/** Resolves when the change is made, or takes so long that the cluster goes on with it by itself. */
export async function changeMembers(
  client: ThemisClient,
  json: object,
  terminal: Terminal,
): Promise<void> {
  terminal.stderr.write('placing replicas …\n');
  await client.request('POST', '/api/admin/members', { json }).catch((error: unknown) => {
    if (!hasCode(error, 'REQUEST_TIMEOUT')) throw error;
  });
}

export function topologyOf(client: ThemisClient): Promise<Topology> {
  return client.request('GET', '/api/admin/topology');
}

async function askNode(url: string, terminal: Terminal): Promise<Topology['nodes'][number]> {
  const client = new ThemisClient({ url, tls: tlsOf(terminal) });
  try {
    // A router would pass the next question on, and be taken for the node that answers.
    if ((await client.request<{ is_router?: boolean }>('GET', '/livez')).is_router === true)
      throw themisError('MEMBER_CHANGE_REFUSED', {
        message: `${url} is a router: it stores nothing, and serves without being added`,
      });
    const { node, nodes } = await topologyOf(client);
    return nodes.find(({ id }) => id === node)!;
  } finally {
    await client.close();
  }
}

function checkedEndpoint(text: string): string {
  const [, hostAndPort] = /^(?:https?:\/\/)?([^/]+:\d+)\/?$/.exec(text) ?? [];
  if (hostAndPort !== undefined && URL.canParse(`http://${hostAndPort}`)) return text;
  throw new InvalidArgumentError('Give a host and a port, such as node2:8080.');
}
