import { setTimeout as sleep } from 'node:timers/promises';
import { hasCode } from '@themisdb/base';
import type { ThemisClient } from '@themisdb/client';
import type { RecoveredShard } from '@themisdb/protocol';
import { ask } from '../ask.ts';
import { topologyOf } from '../balance/add-node.ts';
import { withClient, type ConnectionFlags } from '../connection.ts';
import { alignColumns } from '../render/columns.ts';
import { addNodeNumber } from '../whole-number.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';

const confirmation = 'accept data loss';
const timeoutMs = 180_000;
const attemptsMax = 20;
const retryMs = 500;

export const setupRecover: Setup = (command, terminal) => {
  withUrl(command)
    .requiredOption(
      '--lost <nodes...>',
      'the numbers of all nodes that are permanently lost',
      addNodeNumber,
    )
    .option('--dry-run', 'only show what would be done', false)
    .addHelpText(
      'after',
      `
This is a last resort: acknowledged writes that reached only the lost nodes are lost. All other nodes must be
running. The command shows the affected shards, and asks you to type "${confirmation}", or reads these words
from standard input. If it is interrupted, run it again.

Example:
  $ npx themisdb recover --lost 2 3 --url http://node1:8080`,
    )
    .action((flags: ConnectionFlags & { readonly lost: number[]; readonly dryRun: boolean }) =>
      withClient(flags, terminal, async (client) => {
        const lost = [...new Set(flags.lost)];
        const request = (json: object): Promise<{ shards: RecoveredShard[] }> =>
          client.request('POST', '/api/admin/recover', { json, timeoutMs });
        terminal.stdout.write(planText((await request({ lost, dry_run: true })).shards, lost));
        if (flags.dryRun) return;
        if ((await ask(terminal, `Type "${confirmation}" to continue: `)).trim() !== confirmation)
          command.error('error: not confirmed; nothing was changed');
        await request({ lost });
        terminal.stdout.write('Every shard has a majority again. Removing the lost nodes …\n');
        for (const id of lost) await remove(client, id);
        terminal.stdout.write(
          'The cluster has recovered. Run "themisdb verify-shards", take a full backup, and add new nodes.\n',
        );
      }),
    );
};

function planText(shards: readonly RecoveredShard[], lost: readonly number[]): string {
  const shutOut = `These nodes can never return with their old data: ${lost.join(', ')}.\n`;
  if (shards.length === 0) return `Every shard has a majority. ${shutOut}`;
  const rows = shards.map(({ shard_id, voters, source, last_write_ms }) => [
    shard_id,
    voters.join(', '),
    `node ${source}`,
    last_write_ms === 0 ? 'its creation' : new Date(last_write_ms).toISOString(),
  ]);
  return `${alignColumns([['shard', 'voters', 'continues from', 'writes may be lost after'], ...rows])}
Acknowledged writes after these times may be lost, and a transaction on several shards may be lost in part.
${shutOut}`;
}

/** Removes a node, and waits out the elections that follow a recovery. */
async function remove(client: ThemisClient, id: number): Promise<void> {
  for (
    let attempt = 1;
    (await topologyOf(client)).nodes.some(({ members }) => members?.some((each) => each.id === id));
    attempt++
  ) {
    try {
      await client.request('POST', '/api/admin/members', {
        json: { type: 'remove', id },
        timeoutMs,
      });
      return;
    } catch (error) {
      const isPassing = hasCode(
        error,
        'NO_LEADER',
        'NOT_LEADER',
        'REQUEST_TIMEOUT',
        'UNKNOWN_OUTCOME',
        'METADATA_UNAVAILABLE',
      );
      if (!isPassing || attempt === attemptsMax) throw error;
      await sleep(retryMs);
    }
  }
}
