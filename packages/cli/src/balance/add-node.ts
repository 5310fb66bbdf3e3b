import { InvalidArgumentError, type Command } from 'commander';
import { hasCode } from '@themisdb/base';
import { ThemisClient } from '@themisdb/client';
import { themisError } from '@themisdb/protocol';
import { tlsOf } from '../connection.ts';
import type { Topology } from '../dev-cluster/topology-table.ts';
import type { Terminal } from '../terminal.ts';
import type { Balance } from './balance-text.ts';
import { untilBalanced } from './until-balanced.ts';

export interface NodeLocationFlags {
  readonly endpoint?: string;
  readonly region?: string;
  readonly datacenter?: string;
  readonly rack?: string;
}

/** The body of POST /api/admin/nodes. */
export interface NodePlace {
  readonly id: number;
  readonly address: string;
  readonly url: string;
  readonly region: string | undefined;
  readonly datacenter: string | undefined;
  readonly rack: string | undefined;
}

/** Adds the flags that describe a node's address and location. */
export function withPlace(command: Command): Command {
  return command
    .option('--endpoint <host:port>', 'client address of the node', checkedEndpoint)
    .option('--region <name>', "the node's region, which placement policies refer to")
    .option('--datacenter <name>', "the node's datacenter; replicas are spread across datacenters")
    .option('--rack <name>', "the node's rack within its datacenter")
    .hook('preAction', () => {
      const { endpoint, region, datacenter, rack } = command.opts<NodeLocationFlags>();
      if (endpoint === undefined && region !== undefined)
        command.error('error: --region describes a node: name it with --endpoint');
      if (endpoint === undefined && (datacenter ?? rack) !== undefined)
        command.error('error: --datacenter and --rack describe a node: name it with --endpoint');
    });
}

export function urlOfEndpoint(endpoint: string, terminal: Terminal): string {
  const scheme = tlsOf(terminal) === undefined ? 'http' : 'https';
  return new URL(endpoint.includes('://') ? endpoint : `${scheme}://${endpoint}`).href.replace(
    /\/+$/,
    '',
  );
}

/**
 * Looks up the id and peer address of the node at the endpoint. `known` is the cluster's topology.
 * @param newAddress The peer address to use if the node has none yet.
 */
export async function findNode(
  known: Topology,
  { endpoint, region, datacenter, rack }: NodeLocationFlags,
  terminal: Terminal,
  newAddress?: string,
): Promise<NodePlace> {
  const url = urlOfEndpoint(endpoint!, terminal);
  // Look for the node among the members first. A node that is not a member is asked directly and without
  // credentials, which works only for a new node, because it has no users yet.
  const members = known.nodes.filter((node) => node.url === url);
  const { id, address = newAddress } =
    members.find((node) => node.is_reachable) ??
    (await askNode(url, terminal).catch((error: unknown) => {
      if (!hasCode(error, 'UNAUTHENTICATED')) throw error;
      if (members[0] !== undefined) return members[0];
      throw themisError('MEMBER_CHANGE_REFUSED', {
        message: `the node at ${url} has users, so it is not new: start it in an empty folder, with cluster.join. If it is already a member, use the address shown by themisdb topology`,
      });
    }));
  if (address === undefined)
    throw themisError('MEMBER_CHANGE_REFUSED', {
      message: `the node at ${url} is a database of its own: start a new node in an empty folder, with --cluster-node NUMBER --cluster-listen HOST:PORT --cluster-join true`,
    });
  return {
    id,
    address: address.replace(/^(0\.0\.0\.0|\[::\])/, new URL(url).hostname),
    url,
    region,
    datacenter,
    rack,
  };
}

/** The body of POST /api/admin/members. */
export interface MemberChange {
  readonly type: string;
  readonly id: number;
  readonly by?: number | undefined;
}

/**
 * Changes the members of the cluster, and resolves only when the change is complete. The cluster
 * continues the change even if the request times out or the manager changes.
 *
 * @throws MEMBER_CHANGE_REFUSED if the change is rejected, or is lost or reverted during the wait.
 */
export async function changeMembers(
  client: ThemisClient,
  json: MemberChange,
  terminal: Terminal,
): Promise<Balance> {
  terminal.stderr.write('placing replicas …\n');
  await client.request('POST', '/api/admin/members', { json }).catch((error: unknown) => {
    if (!hasCode(error, 'REQUEST_TIMEOUT', 'UNKNOWN_OUTCOME', 'REQUEST_REPLAYED')) throw error;
  });
  const { type, id, by } = json;
  const [comes, goes] = type === 'add' ? [id, undefined] : [by, id];
  const findFault = async (): Promise<string | undefined> => {
    const members = await membersOf(client);
    if (comes !== undefined && !members.includes(comes)) return `node ${comes} is not a member`;
    return goes !== undefined && members.includes(goes)
      ? `node ${goes} is still a member`
      : undefined;
  };
  const balance = await untilBalanced(
    client,
    terminal,
    undefined,
    async () => !(await findFault()),
  );
  const fault = await findFault();
  if (fault === undefined) return balance;
  throw themisError('MEMBER_CHANGE_REFUSED', {
    message: `the change was not completed, and ${fault}: run the command again`,
  });
}

/** Returns the members as reported by the node whose replica of shard 1 is most up to date. */
export async function membersOf(client: ThemisClient): Promise<readonly number[]> {
  const { nodes } = await topologyOf(client);
  const [newest] = [...nodes].sort((a, b) => (b.applied_index ?? 0) - (a.applied_index ?? 0));
  return newest?.members?.map(({ id }) => id) ?? [];
}

export function topologyOf(client: ThemisClient): Promise<Topology> {
  return client.request('GET', '/api/admin/cluster');
}

async function askNode(url: string, terminal: Terminal): Promise<Topology['nodes'][number]> {
  const client = new ThemisClient({ url, tls: tlsOf(terminal) });
  try {
    // Reject a router first. It would forward the next request to a member, and that member's response would
    // be mistaken for the router's own.
    if ((await client.request<{ is_router?: boolean }>('GET', '/livez')).is_router === true)
      throw themisError('MEMBER_CHANGE_REFUSED', {
        message: `${url} is a router: it stores no data and does not need to be added`,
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
