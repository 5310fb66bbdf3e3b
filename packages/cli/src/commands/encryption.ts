import { setTimeout as sleep } from 'node:timers/promises';
import type { ThemisClient } from '@themisdb/client';
import { ask } from '../ask.ts';
import { connect } from '../connection.ts';
import { alignColumns } from '../render/columns.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';

interface Keyring {
  readonly namespace: string;
  readonly collection: string;
  readonly key_version: number;
  readonly state: string;
}

const path = '/api/admin/encryption';
const actions = ['status', 'rotate', 'destroy'];
const pollMs = 500;

export const setupEncryption: Setup = (command, terminal) => {
  withUrl(command)
    .addHelpText(
      'after',
      `
"rotate" waits until all documents are encrypted with the new key. If you interrupt the command, the
rotation continues in the background.
"destroy" asks you to confirm the namespace's name, or reads the name from standard input.

Examples:
  $ npx themisdb encryption status
  $ npx themisdb encryption rotate shop
  $ npx themisdb encryption destroy shop`,
    )
    .action(async (action: string, namespace: string | undefined, flags: { url?: string }) => {
      if (!actions.includes(action)) {
        command.error(`error: no such action: ${action}; allowed: ${actions.join(', ')}`);
      }
      if (action !== 'status' && namespace === undefined) command.error('error: which namespace?');
      if (action === 'destroy') {
        const question = `All encrypted data in ${namespace} will be lost. Type its name to confirm: `;
        const typed = await ask(terminal, question, { isSecret: false });
        if (typed.trim() !== namespace)
          command.error('error: the names differ; nothing was destroyed');
      }
      const client = connect(flags, terminal);
      try {
        if (action !== 'status')
          await client.request('POST', `${path}/${action}`, { json: { namespace } });
        terminal.stdout.write(await statusOf(client, namespace, action === 'rotate'));
      } finally {
        await client.close();
      }
      if (action === 'rotate')
        terminal.stdout.write('Take a backup now, so that the new keys are backed up.\n');
      if (action !== 'destroy') return;
      terminal.stdout.write(
        `Earlier backups remain readable until you also destroy the root keys that ${namespace} has used.\n`,
      );
    });
};

async function statusOf(
  client: ThemisClient,
  only: string | undefined,
  waits: boolean,
): Promise<string> {
  for (; ; await sleep(pollMs)) {
    const { keyrings } = await client.request<{ keyrings: Keyring[] }>('GET', path);
    const shown = keyrings.filter(({ namespace }) => only === undefined || namespace === only);
    if (waits && shown.some(({ state }) => state === 'rewriting')) continue;
    const rows = shown.map((one) => [
      one.namespace,
      one.collection,
      String(one.key_version),
      one.state,
    ]);
    return alignColumns([['namespace', 'collection', 'key', 'state'], ...rows]);
  }
}
