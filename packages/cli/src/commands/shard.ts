import { InvalidArgumentError } from 'commander';
import { themisError } from '@themisdb/protocol';
import {
  changeMembers,
  findNode,
  topologyOf,
  urlOfEndpoint,
  withPlace,
  type PlaceFlags,
} from '../balance/add-node.ts';
import { withClient } from '../connection.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';

interface Flags extends PlaceFlags {
  readonly url?: string;
  readonly shardId?: number;
}

export const setupInitShard: Setup = (command, terminal) => {
  withPlace(command)
    .option(
      '--shard-id <shard>',
      "shard that holds the node's data; must be shard_001",
      shardNumber,
    )
    .addHelpText(
      'after',
      `
The node must be running with --cluster-node 1 and --cluster-listen. Its data is kept.

Example:
  $ npx themis-admin init-shard --shard-id=shard_001 --endpoint=node1:8080 --datacenter=dc1`,
    )
    .action(async (flags: Flags) => {
      const { shardId = 1, endpoint } = flags;
      if (endpoint === undefined) return command.error('error: name the node with --endpoint');
      if (shardId !== 1)
        command.error('error: the first shard is shard_001; add-shard adds the others');
      await withClient({ url: urlOfEndpoint(endpoint, terminal) }, terminal, async (client) => {
        const json = await findNode(await topologyOf(client), flags, terminal);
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
      'id of the new shard, such as shard_002 (default: the next id)',
      shardNumber,
    )
    .addHelpText(
      'after',
      `
With --endpoint, that node is added first; it must be running with --cluster-join true. The new shard stays empty
until you run "rebalance". With --shard-id, it is safe to repeat an interrupted command.

Examples:
  $ npx themis-admin add-shard --shard-id=shard_002 --endpoint=node2:8080 --datacenter=dc1
  $ npx themis-admin add-shard`,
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
        const json = { shard_id: `shard-${shardId}` };
        const { shard_id } = await client.request<typeof json>('POST', '/api/admin/shards', {
          json,
        });
        const done = shardId === next ? 'was added' : 'already exists';
        terminal.stdout.write(`${shard_id} ${done}. Run themisdb rebalance to move data to it.\n`);
      }),
    );
};

function shardNumber(text: string): number {
  const number = Number(/^shard[-_](\d{1,9})$/.exec(text)?.[1]);
  if (number >= 1) return number;
  throw new InvalidArgumentError('Give a name such as shard_002.');
}
