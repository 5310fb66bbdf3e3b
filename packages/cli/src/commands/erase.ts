import { setTimeout as sleep } from 'node:timers/promises';
import type { ThemisClient } from '@themisdb/client';
import type { ErasurePreview, ErasureStatus, SignedReceipt } from '@themisdb/protocol';
import { withClient, withConnection, type ConnectionFlags } from '../connection.ts';
import { alignColumns } from '../render/columns.ts';
import type { Terminal } from '../terminal.ts';
import type { Setup } from './index.ts';

interface Flags extends ConnectionFlags {
  readonly dryRun: boolean;
  readonly yes: boolean;
  readonly json: boolean;
}

const path = '/erasures';
const pollMs = 500;

export const setupErase: Setup = (command, terminal) => {
  withConnection(command)
    .option('--dry-run', 'show what would be removed', false)
    .option('--yes', 'confirm the erasure, which cannot be undone', false)
    .option('--json', 'print the result, with the signed receipt, as JSON', false)
    .action(async (collection: string, key: string, flags: Flags) => {
      if (flags.yes === flags.dryRun)
        command.error('error: an erasure cannot be undone; give either --dry-run or --yes');
      await withClient(flags, terminal, async (client) => {
        const json = { collection, key, dry_run: flags.dryRun };
        if (flags.dryRun) {
          const preview = await client.request<ErasurePreview>('POST', path, { json });
          return print(terminal, flags, preview, `${effectsText(preview)}Nothing was removed.\n`);
        }
        const { id } = await client.request<ErasureStatus>('POST', path, { json });
        terminal.stderr.write(
          `The rows are removed. Waiting for the purge, which continues if you interrupt; "themisdb erasures ${id}" then shows the receipt.\n`,
        );
        await printReceipt(client, terminal, flags, id);
      });
    });
};

export const setupErasures: Setup = (command, terminal) => {
  withConnection(command)
    .option('--json', 'print the result, with the signed receipts, as JSON', false)
    .action((id: string | undefined, flags: Flags) =>
      withClient(flags, terminal, async (client) => {
        if (id !== undefined) return await printReceipt(client, terminal, flags, id);
        const body = await client.request<{ erasures: ErasureStatus[] }>('GET', path);
        const rows = body.erasures.map((each) => [
          each.id,
          each.erased_at,
          each.state,
          each.collection,
          each.requested_by,
        ]);
        const text =
          rows.length === 0
            ? 'Nobody has been erased in this namespace.\n'
            : alignColumns([['erasure', 'time', 'state', 'collection', 'by'], ...rows]);
        print(terminal, flags, body, text);
      }),
    );
};

async function printReceipt(
  client: ThemisClient,
  terminal: Terminal,
  flags: Flags,
  id: string,
): Promise<void> {
  for (; ; await sleep(pollMs)) {
    const status = await client.request<ErasureStatus>('GET', `${path}/${encodeURIComponent(id)}`);
    if (status.state === 'done') return print(terminal, flags, status, receiptText(status));
  }
}

function print({ stdout }: Terminal, flags: Flags, body: object, text: string): void {
  stdout.write(flags.json ? `${JSON.stringify(body, undefined, 2)}\n` : text);
}

function effectsText({ effects, warnings }: ErasurePreview): string {
  const rows = effects.map(({ collection, removed, already_deleted, cleared }) => [
    collection,
    ...[removed, already_deleted, cleared].map(String),
  ]);
  return (
    alignColumns([['collection', 'removed', 'already deleted', 'reference cleared'], ...rows]) +
    warnings.map((warning) => alignColumns([[`warning: ${warning}`]])).join('')
  );
}

function receiptText({ receipt, signed }: SignedReceipt): string {
  const facts = [
    ['erasure', receipt.id],
    ['requested by', receipt.requested_by],
    ['removed at', receipt.erased_at],
    ['purged at', `${receipt.completed_at}, on node ${receipt.nodes.join(', ')}`],
    ...receipt.backups.map(({ target, chain, kept_until, awaits_list }) => [
      'still in backup',
      `${target}/${chain}, until ${kept_until ?? 'you delete it'}${awaits_list === true ? '; run "themisdb backup" on this target now, or a restore brings the person back' : ''}`,
    ]),
    ...receipt.followers.map(({ kind, name, is_lagging }) => [
      kind,
      is_lagging === true ? `${name}, which has not confirmed the removal` : name,
    ]),
  ];
  return `${effectsText(receipt)}\n${alignColumns(facts)}\nSigned receipt:\n${signed}\n`;
}
