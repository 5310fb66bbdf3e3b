import { InvalidArgumentError } from 'commander';
import type { ThemisClient } from '@themisdb/client';
import { connect } from '../connection.ts';
import { renderTable } from '../render/table.ts';
import type { Terminal } from '../terminal.ts';
import type { Setup } from './index.ts';
import { describeGrants, grantsOf, withGrant, type Grant, type GrantFlags } from './user.ts';

interface KeyFlags extends GrantFlags {
  readonly user?: string;
  readonly label?: string;
  readonly days?: number;
}

interface ApiKey {
  readonly id: string;
  readonly user: string;
  readonly label?: string;
  readonly grants?: readonly Grant[];
  readonly expires?: string;
}

const path = '/api/admin/api-keys';
const dayMs = 86_400_000;

export const setupKey: Setup = (command, terminal) => {
  withGrant(command)
    .option('--user <name>', 'user that the key authenticates as')
    .option('--label <text>', 'description of the key')
    .option('--days <count>', 'days until the key expires (default: never)', days)
    .addHelpText(
      'after',
      `
Use --role to give the key fewer permissions than its user has.

Examples:
  $ export THEMIS_TOKEN=$(npx themisdb key add --user anna --label reports --role viewer)
  $ npx themisdb key list
  $ npx themisdb key remove 1f0c…`,
    )
    .action(async (action: string, id: string | undefined, flags: KeyFlags) => {
      if (!['list', 'add', 'remove'].includes(action)) {
        command.error(`error: no such action: ${action}; allowed: list, add, remove`);
      }
      if (action === 'add' && flags.user === undefined) command.error('error: give --user');
      if (action === 'remove' && id === undefined) command.error('error: which key? See: key list');
      const client = connect(flags.url === undefined ? {} : { url: flags.url }, terminal);
      try {
        if (action === 'add') await add(client, flags, terminal);
        else if (action === 'list') terminal.stdout.write(`${await list(client, terminal)}\n`);
        else {
          await client.request('DELETE', `${path}/${encodeURIComponent(id!)}`);
          terminal.stderr.write(`key ${id} is removed\n`);
        }
      } finally {
        await client.close();
      }
    });
};

function days(text: string): number {
  if (/^[1-9]\d{0,4}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Give a whole number of days, at least 1.');
}

/** Writes only the key to standard output, so that a shell variable can capture it. */
async function add(client: ThemisClient, flags: KeyFlags, terminal: Terminal): Promise<void> {
  const { user, label, days: lasts } = flags;
  const expires_in_ms = lasts === undefined ? undefined : lasts * dayMs;
  const json = { user, label, grants: grantsOf(flags), expires_in_ms };
  const made = await client.request<ApiKey & { key: string }>('POST', path, { json });
  terminal.stderr.write(`API key for ${made.user}, shown once:\n`);
  terminal.stdout.write(`${made.key}\n`);
}

async function list(client: ThemisClient, { width }: Terminal): Promise<string> {
  const { keys } = await client.request<{ keys: readonly ApiKey[] }>('GET', path);
  const rows = keys.map(({ id, user, label = '', grants, expires }) => ({
    id,
    user,
    label,
    permissions: grants === undefined ? 'same as the user' : describeGrants(grants),
    expires: expires?.slice(0, 10) ?? 'never',
  }));
  return renderTable(rows, { width });
}
