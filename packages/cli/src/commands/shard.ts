import { InvalidArgumentError } from 'commander';
import { themisError } from '@themisdb/protocol';
import {
  changeMembers,
  findNode,
  topologyOf,
  urlOfEndpoint,
  withPlace,
  type NodeLocationFlags,
} from '../balance/add-node.ts';
import { withClient } from '../connection.ts';
import { peerPortOffset } from '../secure/addresses.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';
import { reportBalanced, untilBalanced } from '../balance/until-balanced.ts';

interface Flags extends NodeLocationFlags {
  readonly url?: string;
  readonly shardId?: number;
  readonly peerPort?: number;
  readonly empty?: boolean;
}

export const setupInitShard: Setup = (command, terminal) => {
  withPlace(command)
    .option(
      '--shard-id <shard>',
      'optional; the existing data is always in the first shard, so only shard-001 is accepted',
      shardNumber,
    )
    .option(
      '--peer-port <port>',
      'port to open for connections from other nodes (default: the port of --endpoint minus 1000)',
      portNumber,
    )
    .addHelpText(
      'after',
      `
A standalone server becomes node 1 of a cluster. It keeps its data and needs no restart. In --endpoint, use a
host name or address at which the other nodes can reach the server.

Example:
  $ npx themisdb init-shard --endpoint=node1:8080 --datacenter=dc1`,
    )
    .action(async (flags: Flags) => {
      const { shardId = 1, endpoint } = flags;
      if (endpoint === undefined) return command.error('error: name the node with --endpoint');
      if (shardId !== 1)
        command.error('error: the first shard is shard-001; add-shard adds the others');
      const url = urlOfEndpoint(endpoint, terminal);
      const { hostname, port } = new URL(url);
      const peerPort = flags.peerPort ?? Number(port) - peerPortOffset;
      await withClient({ url }, terminal, async (client) => {
        const known = await topologyOf(client);
        if (peerPort < 1 && known.nodes.every(({ address }) => address === undefined))
          command.error('error: choose a port for connections between nodes with --peer-port');
        const address = `${hostname}:${peerPort}`;
        const found = await findNode(known, flags, terminal, address);
        const json = flags.peerPort === undefined ? found : { ...found, address };
        await client.request('POST', '/api/admin/nodes', { json });
        terminal.stdout.write(
          `shard-001 is on node ${json.id}, whose peer address is ${json.address}.\n`,
        );
      });
    });
};

export const setupAddShard: Setup = (command, terminal) => {
  withPlace(withUrl(command))
    .option(
      '--shard-id <shard>',
      'id of the new shard, such as shard-002 (default: the next id)',
      shardNumber,
    )
    .option(
      '--empty',
      'move no data to the shard, for example to add several before one "rebalance"',
    )
    .addHelpText(
      'after',
      `
If you pass --endpoint, the node at that address is added to the cluster first. That node must already be running
with --cluster-join true. The command then moves the shard's share of the data to it, which continues in the
background after Ctrl-C. If you pass --shard-id, you can safely repeat an interrupted command; without it,
each run adds another shard.

Examples:
  $ npx themisdb add-shard --shard-id=shard-002 --endpoint=node2:8080 --datacenter=dc1
  $ npx themisdb add-shard`,
    )
    .action((flags: Flags) =>
      withClient(flags, terminal, async (client) => {
        const known = await topologyOf(client);
        const next = known.shards!.length + 1;
        const { shardId = next } = flags;
        // The cluster would also reject this, but only after adding the node.
        if (shardId > next && flags.endpoint !== undefined)
          throw themisError('MOVE_REFUSED', {
            message: `shards are numbered without gaps: the next one is ${next}, not ${shardId}`,
          });
        if (flags.endpoint !== undefined) {
          const node = await findNode(known, flags, terminal);
          await client.request('POST', '/api/admin/nodes', { json: node });
          await changeMembers(client, { type: 'add', id: node.id }, terminal);
        }
        // Only one job runs at a time.
        if (flags.empty !== true) await untilBalanced(client, terminal);
        const json = { shard_id: `shard-${shardId}`, empty: flags.empty };
        const { shard_id } = await client.request<typeof json>('POST', '/api/admin/shards', {
          json,
        });
        const done = shardId === next ? 'was added' : 'already exists';
        if (flags.empty === true)
          return void terminal.stdout.write(
            `${shard_id} ${done}. Run themisdb rebalance to move data to it.\n`,
          );
        terminal.stdout.write(`${shard_id} ${done}.\n`);
        await reportBalanced(client, terminal);
      }),
    );
};

function shardNumber(text: string): number {
  const number = Number(/^shard[-_](\d{1,9})$/.exec(text)?.[1]);
  if (number >= 1) return number;
  throw new InvalidArgumentError('Give a name such as shard-002.');
}

function portNumber(text: string): number {
  if (/^[1-9]\d{0,4}$/.test(text) && Number(text) <= 65_535) return Number(text);
  throw new InvalidArgumentError('Give a port from 1 to 65535.');
}
