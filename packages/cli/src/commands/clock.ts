import { connect } from '../connection.ts';
import { alignColumns } from '../render/columns.ts';
import { exitCodes } from '../terminal.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';

interface NodeClock {
  readonly id: number;
  readonly error?: string;
  readonly cluster_time?: string;
  readonly offset_ms?: number;
  readonly retention_time?: string;
  readonly hold_remaining_ms?: number;
}

const path = '/api/admin/clock';

export const setupClock: Setup = (command, terminal, fail) => {
  withUrl(command)
    .addHelpText(
      'after',
      `
A node cannot tell downtime from a clock that was set forward by mistake. To avoid deleting data too early, it
postpones expiry after either event: data expires as if the clock had not jumped. This hold ends automatically
after 1/24 of the jump's duration, for example one hour after a jump of one day.

To end the hold sooner, check the cluster time with "status". If that time is correct, run "confirm". All data
that has expired by that time is then deleted permanently.

The exit code is 1 if a node does not respond, or if a node is still on hold after "confirm".`,
    )
    .action(async (action: string | undefined, flags: { readonly url?: string }) => {
      if (action !== undefined && action !== 'status' && action !== 'confirm')
        command.error(`error: no such action: ${action}; allowed: status, confirm`);
      const client = connect(flags, terminal);
      try {
        const { nodes } = await (action === 'confirm'
          ? client.request<{ nodes: NodeClock[] }>('POST', `${path}/confirm`)
          : client.request<{ nodes: NodeClock[] }>('GET', path));
        const rows = nodes.filter(({ error }) => error === undefined).map(rowOf);
        terminal.stdout.write(
          alignColumns([['node', 'cluster time', 'clock offset', 'retention'], ...rows]),
        );
        for (const { id, error, retention_time } of nodes) {
          if (error !== undefined) terminal.stderr.write(`node ${id} did not respond: ${error}\n`);
          if (error !== undefined || (action === 'confirm' && retention_time !== undefined))
            fail(exitCodes.failed);
        }
      } finally {
        await client.close();
      }
    });
};

function rowOf(clock: NodeClock): string[] {
  const { id, cluster_time = '', offset_ms = 0, retention_time, hold_remaining_ms = 0 } = clock;
  const hours = (hold_remaining_ms / 3_600_000).toFixed(2);
  const retention =
    retention_time === undefined ? 'running' : `held at ${retention_time}, ${hours} h left`;
  return [String(id), cluster_time, `${offset_ms.toLocaleString('en')} ms`, retention];
}
