import { withClient, type ConnectionFlags } from '../connection.ts';
import { addNodeNumber } from '../whole-number.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';

export const setupInitCluster: Setup = (command, terminal) => {
  withUrl(command)
    .requiredOption('--without <nodes...>', 'the initial nodes that are not running', addNodeNumber)
    .addHelpText(
      'after',
      `
Nodes form their cluster without this command once all of them are running. Use it only if the missing nodes
have no data, because they can join later only with an empty folder.

Example:
  $ npx themisdb init-cluster --without 3 --url http://node1:8080`,
    )
    .action((flags: ConnectionFlags & { readonly without: number[] }) =>
      withClient(flags, terminal, async (client) => {
        const { cluster_uuid } = await client.request<{ cluster_uuid: string }>(
          'POST',
          '/api/admin/init',
          { json: { without: flags.without } },
        );
        terminal.stdout.write(
          `The cluster ${cluster_uuid} is formed. To bring in a missing node, run "themisdb node remove", start the node with cluster.join, and run "themisdb node add".\n`,
        );
      }),
    );
};
