import {
  changeMembers,
  findNode,
  topologyOf,
  withPlace,
  type NodeLocationFlags,
} from '../balance/add-node.ts';
import { balanceText } from '../balance/balance-text.ts';
import { connect } from '../connection.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';

interface Flags extends NodeLocationFlags {
  readonly url?: string;
  readonly by?: string;
}

const actions = ['add', 'remove', 'replace'];

export const setupNode: Setup = (command, terminal) => {
  withPlace(withUrl(command))
    .option('--by <id>', 'with replace: the id of the new node')
    .addHelpText(
      'after',
      `
A new node must already be running with --cluster-join true. An added node receives its share of the
replicas; a removed node first hands its replicas to the others. Reads and writes continue meanwhile.
The command waits until all replicas have moved. If you press Ctrl-C, the change continues in the background.
You can omit --endpoint if all other nodes list the new node in cluster.peers.

Examples:
  $ npx themisdb node add 4 --endpoint node4:8080 --datacenter dc2
  $ npx themisdb node replace 3 --by 4 --endpoint node4:8080
  $ npx themisdb node remove 2`,
    )
    .action(async (type: string, id: string, flags: Flags) => {
      const { url, by } = flags;
      if (!actions.includes(type))
        command.error(`error: no such action: ${type}; allowed: ${actions.join(', ')}`);
      const [node, other] = [id, by].map((text) => (text === undefined ? text : Number(text)));
      for (const [name, value] of Object.entries({ id: node, by: other }))
        if (value !== undefined && (!Number.isInteger(value) || Number(value) < 1))
          command.error(`error: ${name} must be the number of a node, as in themisdb topology`);
      const client = connect(url === undefined ? {} : { url }, terminal);
      try {
        if (flags.endpoint !== undefined) {
          const json = await findNode(await topologyOf(client), flags, terminal);
          if (json.id !== (other ?? node))
            command.error(`error: the node at ${json.url} has number ${json.id}, not ${by ?? id}`);
          await client.request('POST', '/api/admin/nodes', { json });
        }
        const balance = await changeMembers(client, { type, id: node!, by: other }, terminal);
        terminal.stdout.write(balanceText(balance));
      } finally {
        await client.close();
      }
    });
};
