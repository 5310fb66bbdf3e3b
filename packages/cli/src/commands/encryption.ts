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
  readonly copy_of?: string;
  readonly root_key?: { readonly line: number; readonly namespace?: string };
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
      const client = connect(flags, terminal);
      try {
        if (action === 'destroy') {
          const copies = (await keyringsOf(client, namespace)).filter(
            (one) => one.namespace !== namespace,
          );
          const names = [...new Set(copies.map((one) => one.namespace))].join(', ');
          const also = names && `, and in its copies ${names},`;
          const question = `All encrypted data in ${namespace}${also} will be lost. Type its name to confirm: `;
          const typed = await ask(terminal, question, { isSecret: false });
          if (typed.trim() !== namespace)
            command.error('error: the names differ; nothing was destroyed');
        }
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

/** Those of a namespace include those of its copies. */
async function keyringsOf(client: ThemisClient, only: string | undefined): Promise<Keyring[]> {
  const { keyrings } = await client.request<{ keyrings: Keyring[] }>('GET', path);
  return keyrings.filter(
    (one) => only === undefined || [one.namespace, one.copy_of].includes(only),
  );
}

function rootKeyText({ root_key: key, state }: Keyring): string {
  if (key === undefined) return state === 'destroyed' ? 'none' : 'missing';
  return `line ${key.line} (${key.namespace ?? 'shared'})`;
}

async function statusOf(
  client: ThemisClient,
  only: string | undefined,
  waits: boolean,
): Promise<string> {
  for (; ; await sleep(pollMs)) {
    const shown = await keyringsOf(client, only);
    if (waits && shown.some(({ state }) => state === 'rewriting')) continue;
    const rows = shown.map((one) => [
      one.namespace,
      one.collection,
      String(one.key_version),
      one.state,
      rootKeyText(one),
    ]);
    return alignColumns([['namespace', 'collection', 'key', 'state', 'root key'], ...rows]);
  }
}
