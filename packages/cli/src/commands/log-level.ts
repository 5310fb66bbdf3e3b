import { withClient } from '../connection.ts';
import { exitCodes } from '../terminal.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';

export const setupLogLevel: Setup = (command, terminal, fail) => {
  withUrl(command)
    .addHelpText(
      'after',
      `
The levels are debug, info, warn and error. At debug, every request is logged. A node returns to the setting
logLevel when it restarts or receives SIGHUP. The exit code is 1 if a node does not respond.`,
    )
    .action((level: string, flags: { readonly url?: string }) =>
      withClient(flags, terminal, async (client) => {
        const { nodes, unreachable } = await client.request<
          Record<'nodes' | 'unreachable', number[]>
        >('PUT', '/api/admin/log-level', { json: { level } });
        for (const id of nodes) terminal.stdout.write(`Node ${id} logs at the level ${level}.\n`);
        for (const id of unreachable) terminal.stderr.write(`Node ${id} did not respond.\n`);
        if (unreachable.length > 0) fail(exitCodes.failed);
      }),
    );
};
