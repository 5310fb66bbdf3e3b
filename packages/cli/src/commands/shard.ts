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
    .option('--shard-id <shard>', 'shard_001, which has the data of the node', shardNumber)
    .addHelpText(
      'after',
      `
The node must be running, with --cluster-node 1 and --cluster-listen. Its data stays as it is.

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
          `shard-001 is on node ${json.id}, which others reach at ${json.address}.\n`,
        );
      });
    });
};

export const setupAddShard: Setup = (command, terminal) => {
  withPlace(withUrl(command))
    .option('--shard-id <shard>', 'such as shard_002; default: the next one', shardNumber)
    .addHelpText(
      'after',
      `
With --endpoint that node is added first. It must be running, with --cluster-join true. The new shard owns nothing until
"rebalance" gives it its part. With --shard-id, a command that was interrupted can be repeated.

Examples:
  $ npx themis-admin add-shard --shard-id=shard_002 --endpoint=node2:8080 --datacenter=dc1
  $ npx themis-admin add-shard`,
    )
    .action((flags: Flags) =>
      withClient(flags, terminal, async (client) => {
        const known = await topologyOf(client);
        const next = known.shards!.length + 1;
        const { shardId = next } = flags;
        // The cluster would refuse it, too, but only after it has added the node.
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
        const done = shardId === next ? 'was added' : 'is there already';
        terminal.stdout.write(
          `${shard_id} ${done}. themisdb rebalance gives it its part of the data.\n`,
        );
      }),
    );
};

function shardNumber(text: string): number {
  const number = Number(/^shard[-_](\d{1,9})$/.exec(text)?.[1]);
  if (number >= 1) return number;
  throw new InvalidArgumentError('Give a name such as shard_002.');
}
