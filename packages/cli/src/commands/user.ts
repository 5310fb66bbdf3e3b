import type { Command } from 'commander';
import type { ThemisClient } from '@themisdb/client';
import { ask } from '../ask.ts';
import { connect } from '../connection.ts';
import { renderTable } from '../render/table.ts';
import type { Terminal } from '../terminal.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';

/** A role and the namespaces it applies to, as in the HTTP API. */
export interface Grant {
  readonly role: string;
  readonly namespaces: readonly string[];
  readonly collections?: readonly string[];
}

export interface GrantFlags {
  readonly url?: string;
  readonly role?: string;
  readonly namespace: string;
  readonly collections?: string;
}

interface User {
  readonly name: string;
  readonly grants: readonly Grant[];
  readonly created: string;
  readonly password?: string;
  readonly password_expires?: string;
}

interface Work {
  readonly client: ThemisClient;
  readonly terminal: Terminal;
  readonly name: string;
  readonly flags: GrantFlags & { readonly oidc?: boolean };
}

const path = '/api/admin/users';

/** Adds the flags that describe a grant: a role and its scope. */
export function withGrant(command: Command): Command {
  return withUrl(command)
    .option(
      '-r, --role <role>',
      'role to grant: viewer, editor, owner, monitor, operator, replicator, admin, or a custom role',
    )
    .option(
      '-n, --namespace <names>',
      'comma-separated namespaces in which the role applies, or * for all',
      '*',
    )
    .option('--collections <names>', 'restrict the role to these comma-separated collections');
}

/** The grant that the flags describe; undefined without a role. */
export function grantsOf(flags: GrantFlags): readonly Grant[] | undefined {
  const { role, namespace, collections } = flags;
  if (role === undefined) return undefined;
  const only = collections === undefined ? {} : { collections: namesIn(collections) };
  return [{ role, namespaces: namesIn(namespace), ...only }];
}

export function namesIn(list: string): readonly string[] {
  return list.split(',').map((name) => name.trim());
}

export function describeGrants(grants: readonly Grant[]): string {
  const texts = grants.map(({ role, namespaces, collections }) => {
    const where = namespaces.includes('*') ? 'everywhere' : `in ${namespaces.join(', ')}`;
    const only = collections === undefined ? '' : `, only ${collections.join(', ')}`;
    return `${role} ${where}${only}`;
  });
  return texts.join('; ');
}

const actions: Readonly<Record<string, (work: Work) => Promise<string>>> = {
  async add({ client, terminal, name, flags }) {
    const grants = grantsOf({ ...flags, role: flags.role ?? 'viewer' });
    const made = await client.request<User>('POST', path, {
      json: { name, grants, oidc: flags.oidc },
    });
    if (made.password === undefined) return `${name} can log in with tokens from the OIDC issuer`;
    if (made.password_expires !== undefined)
      terminal.stderr.write(
        `This password expires on ${made.password_expires.slice(0, 10)}; ${name} can change it with: themisdb login ${name} --new-password\n`,
      );
    return `${name} can log in. Password, shown once: ${made.password}`;
  },
  async grant({ client, name, flags }) {
    const json = { grants: grantsOf(flags) };
    const { grants } = await client.request<User>('PATCH', pathOf(name), { json });
    return `${name} is ${describeGrants(grants)}`;
  },
  async password({ client, terminal, name }) {
    const password = await ask(terminal, `New password of ${name}: `, { isSecret: true });
    await client.request('PATCH', pathOf(name), { json: { password } });
    return `${name} has a new password; earlier logins have ended`;
  },
  async remove({ client, name }) {
    await client.request('DELETE', pathOf(name));
    return `${name} is removed`;
  },
};

function pathOf(name: string): string {
  return `${path}/${encodeURIComponent(name)}`;
}

export const setupUser: Setup = (command, terminal) => {
  withGrant(command)
    .option('--oidc', 'with add: authenticate with tokens from oidc.issuer instead of a password')
    .addHelpText(
      'after',
      `
Actions:
  list      Show all users and their roles.
  add       Create a user and print a generated password. The default role is viewer.
  grant     Replace the roles of a user with the role given by --role.
  password  Prompt for a new password for a user.
  remove    Delete a user, together with the user's API keys and logins.

A server without users requires no login. Adding the first user turns authentication on, so that user must have
the role admin.

Examples:
  $ npx themisdb user add root --role admin
  $ npx themisdb user add anna --role editor --namespace shop
  $ npx themisdb user grant anna --role viewer
  $ npx themisdb user list`,
    )
    .action(async (action: string, name: string | undefined, flags: GrantFlags) => {
      const run = Object.hasOwn(actions, action) ? actions[action] : undefined;
      if (action !== 'list' && run === undefined) {
        command.error(
          `error: no such action: ${action}; allowed: list, ${Object.keys(actions).join(', ')}`,
        );
      }
      if (run !== undefined && name === undefined) command.error('error: which user?');
      if (action === 'grant' && flags.role === undefined) command.error('error: give --role');
      const client = connect(flags.url === undefined ? {} : { url: flags.url }, terminal);
      try {
        const text =
          run === undefined
            ? await list(client, terminal)
            : await run({ client, terminal, name: name!, flags });
        terminal.stdout.write(`${text}\n`);
      } finally {
        await client.close();
      }
    });
};

async function list(client: ThemisClient, { width }: Terminal): Promise<string> {
  const { users } = await client.request<{ users: readonly User[] }>('GET', path);
  const rows = users.map(({ name, grants, created }) => {
    return { name, may: describeGrants(grants), since: created.slice(0, 10) };
  });
  return renderTable(rows, { width });
}
