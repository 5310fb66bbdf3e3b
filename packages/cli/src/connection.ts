import type { Command } from 'commander';
import { ThemisClient, type ClientTls, type Consistency } from '@themisdb/client';
import { passphrasesOf } from './key-passphrases.ts';
import { clientFolder, type ClientFolder } from './client-folder.ts';
import { operatorOf } from './operator-key.ts';
import { SavedLogins } from './saved-logins.ts';
import type { Terminal } from './terminal.ts';

export interface ConnectionFlags {
  readonly url?: string;
  readonly namespace?: string;
  readonly consistency?: Consistency;
}

/** The flags of every command that talks to a server. */
export function withConnection(command: Command): Command {
  return command
    .option(
      '-u, --url <url>',
      'server address, or a comma-separated list of node addresses (or THEMIS_URL)',
    )
    .option('-n, --namespace <name>', 'namespace to use', 'default')
    .option('--consistency <level>', 'read consistency: strong, bounded=<ms> or eventual');
}

export function connect(flags: ConnectionFlags, terminal: Terminal): ThemisClient {
  const url = urlOf(flags, terminal);
  const { namespace = 'default', consistency } = flags;
  const urls = url.split(',');
  const token = tokenFor(urls, terminal);
  const auth = token === undefined ? undefined : { token };
  const tls = tlsOf(terminal);
  const operator = operatorOf(terminal, tls);
  // Keep all calls on one node, because some commands request information about the node that responds.
  return new ThemisClient({
    url: urls,
    namespace,
    consistency,
    auth,
    tls,
    operator,
    spreadReads: false,
  });
}

/** Runs `work` with a client, which is closed afterwards. */
export async function withClient(
  flags: ConnectionFlags,
  terminal: Terminal,
  work: (client: ThemisClient) => Promise<void>,
): Promise<void> {
  const client = connect(flags, terminal);
  try {
    await work(client);
  } finally {
    await client.close();
  }
}

/** Returns `THEMIS_TOKEN`, or the access token that `themisdb login` saved for one of the servers. */
export function tokenFor(
  urls: readonly string[],
  { variables, folderPort }: Terminal,
): string | undefined {
  const given = folderPort?.()?.password ?? variables['THEMIS_TOKEN'];
  if (given !== undefined && given !== '') return given;
  const logins = new SavedLogins(variables);
  return urls.map((url) => logins.find(url)).find((token) => token !== undefined);
}

export function urlOf(flags: ConnectionFlags, terminal: Terminal): string {
  const given = flags.url ?? terminal.variables['THEMIS_URL'];
  return given ?? readClientFolder(terminal)?.url ?? 'http://127.0.0.1:8080';
}

/** The certificates in the folder THEMIS_CERTS. */
export function tlsOf(terminal: Terminal): ClientTls | undefined {
  return readClientFolder(terminal)?.tls;
}

function readClientFolder({ variables, folderPort }: Terminal): ClientFolder | undefined {
  if (folderPort?.() !== undefined) return undefined;
  const folder = variables['THEMIS_CERTS'];
  return folder === undefined || folder === ''
    ? undefined
    : clientFolder(folder, passphrasesOf({ variables }));
}
