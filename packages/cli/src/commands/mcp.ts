import type { Readable, Writable } from 'node:stream';
import { serveStdio, StdioServerTransport } from '@modelcontextprotocol/server/stdio';
import { connect, withConnection, type ConnectionFlags } from '../connection.ts';
import { mustHaveDatabase, serveFolder } from '../data-folder.ts';
import { onInterrupt } from '../interrupt.ts';
import { AgentDatabase, type WithLogin } from '../mcp/agent-database.ts';
import { makeMcpServer } from '../mcp/tools.ts';
import type { SqlLogin } from '../shell/sql-connection.ts';
import { sqlLoginOf } from '../shell/sql-login.ts';
import type { Terminal } from '../terminal.ts';
import type { Setup } from './index.ts';
import { dataStream } from '../clean-output.ts';

interface McpFlags extends ConnectionFlags {
  readonly data?: string;
  readonly role?: string;
  readonly allowWrites: boolean;
}

export const setupMcp: Setup = (command, terminal) => {
  withConnection(command)
    .option('--role <name>', 'with --data: log in as this role (default: the superuser)')
    .option('--allow-writes', 'add a tool that changes data and the schema', false)
    .addHelpText(
      'after',
      `
On a server, the agent has the rights of THEMIS_TOKEN or of the saved login.

Examples:
  $ npx themisdb mcp --data ./data
  $ npx themisdb mcp --data ./data --role analyst
  $ npx themisdb mcp --url https://db.example.com:8080 --namespace shop`,
    )
    .action(async (flags: McpFlags) => {
      if (flags.role !== undefined && flags.data === undefined)
        command.error(
          'error: --role needs --data; on a server, set THEMIS_TOKEN to a key of that role',
        );
      // Without a name, node-postgres would take PGUSER, which may be the superuser.
      if (flags.role === '') command.error('error: --role is empty; give the name of a role');
      const database = new AgentDatabase(
        await loginsFor(flags, terminal),
        flags.namespace ?? 'default',
      );
      // A wrong role or namespace fails here, where its user sees the message.
      await database.read('SELECT', [], new AbortController().signal);

      const { stdin, stderr } = terminal;
      const server = serveStdio(() => makeMcpServer(database, flags.allowWrites), {
        transport: new StdioServerTransport(stdin as Readable, dataStream(terminal) as Writable),
        onerror: (error) => void stderr.write(`${error.message}\n`),
      });
      let release = (): void => undefined;
      await new Promise<void>((stop) => {
        stdin.once('end', stop).once('close', stop);
        release = onInterrupt(stop);
      });
      release();
      await server.close();
    });
};

/**
 * An editor starts this command long before the application. A folder is therefore open only during a call: as its owner,
 * this process would refuse an application that has options.
 */
async function loginsFor(flags: McpFlags, terminal: Terminal): Promise<WithLogin> {
  const { data } = flags;
  if (data === undefined) {
    const login = await loginOf(flags, terminal);
    return (work) => work(login);
  }
  return async (work) => {
    mustHaveDatabase(data);
    const folder = await serveFolder(data);
    const { port } = folder;
    try {
      return await work(
        await loginOf({ ...flags, url: port.httpUrl }, { ...terminal, folderPort: () => port }),
      );
    } finally {
      await folder.close();
    }
  };
}

async function loginOf(flags: McpFlags, terminal: Terminal): Promise<SqlLogin> {
  const client = connect(flags, terminal);
  try {
    const login = await sqlLoginOf(client, flags, terminal);
    return { ...login, user: flags.role ?? login.user };
  } finally {
    await client.close();
  }
}
