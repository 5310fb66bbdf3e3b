import { setTimeout as sleep } from 'node:timers/promises';
import { hasCode, isThemisError } from '@themisdb/base';
import type { ThemisClient } from '@themisdb/client';
import { themisError } from '@themisdb/protocol';
import { discoveredAddress, loadConfig, type ServerConfig } from '@themisdb/server';
import { changeMembers, membersOf, topologyOf } from '../balance/add-node.ts';
import { withClient } from '../connection.ts';
import type { Terminal } from '../terminal.ts';
import { whole } from '../whole-number.ts';
import type { Setup } from './index.ts';

interface Flags {
  readonly config: string;
  readonly shrinkOnly: boolean;
  readonly timeout: number;
}

const retryMs = 500;
const nodesMax = 1000;

export const setupScale: Setup = (command, terminal) => {
  command
    .requiredOption('--config <file>', 'configuration file of the nodes, with cluster.hostPattern')
    .option(
      '--shrink-only',
      'remove surplus nodes, but do not add missing ones; fails while another member is down',
      false,
    )
    .option(
      '--timeout <seconds>',
      'how long to wait for the cluster, or for a new node, to start',
      whole(1, 86_400),
      600,
    )
    .addHelpText(
      'after',
      `
Makes the nodes 1 to <nodes> the members of the cluster. Each missing node is added as soon as it runs. Each node
with a higher ID hands its replicas to the others, and can then be stopped. The command is safe to repeat.
The Helm chart runs it for every installation and upgrade.

Example:
  $ npx themisdb scale 5 --config themis.yaml`,
    )
    .action(async (given: string, flags: Flags) => {
      const { config } = loadConfig({ file: flags.config, flags: { 'cluster.node': 1 } });
      const { hostPattern, initialNodes, peers } = config.cluster;
      if (hostPattern === '')
        throw themisError('CONFIG_INVALID', {
          message: `${flags.config} does not set cluster.hostPattern: set it, or use themisdb node add and themisdb node remove`,
        });
      const count = Number(given);
      if (!Number.isInteger(count) || count < initialNodes || count > nodesMax)
        command.error(
          `error: nodes must be a number from ${initialNodes} (cluster.initialNodes) to ${nodesMax}`,
        );
      await withClient({ url: peers.map(({ url }) => url).join() }, terminal, (client) =>
        scale(client, { ...flags, count, settings: config }, terminal),
      );
    });
};

async function scale(
  client: ThemisClient,
  wanted: Flags & { readonly count: number; readonly settings: ServerConfig },
  terminal: Terminal,
): Promise<void> {
  const { count, settings, shrinkOnly, timeout } = wanted;
  const members = await retrying(timeout, terminal, async () => {
    // Only the manager answers this request, so the member list is read after an election.
    await client.request('GET', '/api/v1/shards');
    return membersOf(client);
  });
  // Kubernetes would restart the next pod although another is down, and so take the majority away.
  if (shrinkOnly)
    await retrying(timeout, terminal, () =>
      mustBeUp(
        client,
        members.filter((id) => id <= count),
      ),
    );
  for (let id = 1; id <= count && !shrinkOnly; id++) {
    if (members.includes(id)) continue;
    await retrying(timeout, terminal, async () => {
      await client.request('POST', '/api/admin/nodes', { json: discoveredAddress(settings, id) });
      await changeMembers(client, { type: 'add', id }, terminal);
    });
    terminal.stdout.write(`Node ${id} was added.\n`);
  }
  for (const id of members.filter((member) => member > count).sort((a, b) => b - a)) {
    await retrying(timeout, terminal, () =>
      changeMembers(client, { type: 'remove', id }, terminal),
    );
    terminal.stdout.write(`Node ${id} was removed, and can be stopped.\n`);
  }
  const final = await retrying(timeout, terminal, () => membersOf(client));
  terminal.stdout.write(`The members are ${final.toSorted((a, b) => a - b).join(', ')}.\n`);
}

async function mustBeUp(client: ThemisClient, ids: readonly number[]): Promise<void> {
  const { nodes } = await topologyOf(client);
  const down = ids.find((id) => !nodes.some((node) => node.id === id && node.is_reachable));
  if (down === undefined) return;
  throw themisError('MEMBER_CHANGE_REFUSED', {
    message: `node ${down} is down, so stopping another could take the majority away; start it first`,
  });
}

/** The errors that are expected while nodes start or restart. */
const transientCodes = ['MEMBER_CHANGE_REFUSED', 'CONNECTION_FAILED', 'UNKNOWN_OUTCOME'];

/** Repeats `work` for up to `seconds` after its first transient failure, and reports each new reason. */
async function retrying<Result>(
  seconds: number,
  { stderr }: Terminal,
  work: () => Promise<Result>,
): Promise<Result> {
  let endMs: number | undefined;
  for (let reason = ''; ; await sleep(retryMs)) {
    try {
      return await work();
    } catch (error) {
      if (!isThemisError(error)) throw error;
      endMs ??= performance.now() + seconds * 1000;
      const isTransient = error.kind === 'unavailable' || hasCode(error, ...transientCodes);
      if (!isTransient || performance.now() > endMs) throw error;
      if (error.message !== reason) stderr.write(`waiting: ${(reason = error.message)}\n`);
    }
  }
}
