import type { ThemisClient } from '@themisdb/client';
import { connect } from '../connection.ts';
import { alignColumns } from '../render/columns.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';
import { namesIn } from './user.ts';

interface Flags {
  readonly url?: string;
  readonly permissions?: readonly string[];
}

interface Role {
  readonly name: string;
  readonly permissions: readonly string[];
}

const path = '/api/admin/roles';

const actions: Readonly<Record<string, (client: ThemisClient, role: Role) => Promise<string>>> = {
  async list(client) {
    const { roles } = await client.request<{ roles: readonly Role[] }>('GET', path);
    const rows = roles.map(({ name, permissions }) => [name, permissions.join(',')]);
    return alignColumns([['role', 'permissions'], ...rows]);
  },
  async set(client, { name, permissions }) {
    await client.request('PUT', `${path}/${encodeURIComponent(name)}`, { json: { permissions } });
    return `the role ${name} allows ${permissions.join(', ')}\n`;
  },
  async remove(client, { name }) {
    await client.request('DELETE', `${path}/${encodeURIComponent(name)}`);
    return `the role ${name} is removed\n`;
  },
};

export const setupRole: Setup = (command, terminal) => {
  withUrl(command)
    .option(
      '-p, --permissions <names>',
      'comma-separated permissions; for the full list, see the admin role in "role list"',
      namesIn,
    )
    .addHelpText(
      'after',
      `
Examples:
  $ npx themisdb role set support --permissions entity:read,query:run,collection:read
  $ npx themisdb user add sam --role support --namespace shop`,
    )
    .action(async (action: string, name: string | undefined, flags: Flags) => {
      const { permissions = [] } = flags;
      if (!Object.hasOwn(actions, action)) {
        command.error(`error: no such action: ${action}; allowed: list, set, remove`);
      }
      if (action !== 'list' && name === undefined) command.error('error: which role?');
      if (action === 'set' && permissions.length === 0) command.error('error: give --permissions');
      const client = connect(flags, terminal);
      try {
        terminal.stdout.write(await actions[action]!(client, { name: name ?? '', permissions }));
      } finally {
        await client.close();
      }
    });
};
