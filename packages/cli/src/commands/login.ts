import { userInfo } from 'node:os';
import type { Command } from 'commander';
import { ThemisClient, type ClientOptions } from '@themisdb/client';
import { askEach } from '../ask.ts';
import { connect, tlsOf, urlOf } from '../connection.ts';
import { SavedLogins } from '../saved-logins.ts';
import type { Setup } from './index.ts';

interface Flags {
  readonly url?: string;
  readonly newPassword?: boolean;
}

/** Adds `--url`, the only connection flag of commands that are not tied to a namespace. */
export function withUrl(command: Command): Command {
  return command.option('-u, --url <url>', 'address of the server (or THEMIS_URL)');
}

export const setupLogin: Setup = (command, terminal) => {
  withUrl(command)
    .option('--new-password', 'also change your password, which ends your other sessions')
    .addHelpText(
      'after',
      `
Prompts for the password, or reads it from standard input. The login is saved in ~/.themis_logins and expires
after 12 hours, or after one hour of inactivity. Applications should use an API key instead: themisdb key add.`,
    )
    .action(async (given: string | undefined, flags: Flags) => {
      const url = urlOf(flags, terminal);
      const user = given ?? userInfo().username;
      const questions = [`Password of ${user}: `, ...(flags.newPassword ? ['New password: '] : [])];
      const [password, chosen] = (await askEach(terminal, questions, { isSecret: true })) as [
        string,
        string?,
      ];
      // Do not present a client certificate. The server would authenticate the certificate and ignore the
      // password.
      const { cert, key: _key, ...trust } = tlsOf(terminal) ?? {};
      const tls = trust.ca === undefined ? undefined : trust;
      const client = new ThemisClient({ url: url.split(','), tls });
      try {
        if (chosen !== undefined)
          await changePassword(
            { url: url.split(','), tls, auth: { user, password } },
            { old: password, new: chosen },
          );
        const json = { user, password: chosen ?? password, client: 'program' };
        const { token } = await client.request<{ token: string }>('POST', '/auth/login', { json });
        const logins = new SavedLogins(terminal.variables);
        for (const one of url.split(',')) logins.save(one, token);
        terminal.stderr.write(`logged in to ${url} as ${user}\n`);
        if (cert !== undefined)
          terminal.stderr.write(
            'Commands still authenticate with the certificate in THEMIS_CERTS. To use this login, point THEMIS_CERTS to a folder with only root.crt and url.\n',
          );
      } finally {
        await client.close();
      }
    });
};

async function changePassword(
  options: ClientOptions,
  json: { old: string; new: string },
): Promise<void> {
  const client = new ThemisClient(options);
  try {
    await client.request('PUT', '/auth/password', { json });
  } finally {
    await client.close();
  }
}

export const setupLogout: Setup = (command, terminal) => {
  withUrl(command).action(async (flags: Flags) => {
    const url = urlOf(flags, terminal);
    const logins = new SavedLogins(terminal.variables);
    const client = connect(flags, terminal);
    try {
      await client.request('POST', '/auth/logout');
    } finally {
      for (const one of url.split(',')) logins.forget(one);
      await client.close();
    }
    terminal.stderr.write(`logged out of ${url}\n`);
  });
};
