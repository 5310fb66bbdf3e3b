import { readFile } from 'node:fs/promises';
import type { ReplicationBody } from '@themisdb/protocol';
import { withClient, type ConnectionFlags } from '../connection.ts';
import { alignColumns } from '../render/columns.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';

interface StandbyFlags extends ConnectionFlags {
  readonly of?: string;
  readonly keyFile?: string;
  readonly discardData: boolean;
  readonly json: boolean;
}

export const setupStandby: Setup = (command, terminal) => {
  withUrl(command)
    .option('--of <urls>', 'comma-separated URLs of nodes of the primary')
    .option('--key-file <path>', 'a file with an API key of an administrator of the primary')
    .option('--discard-data', 'replace the data that this cluster has', false)
    .option('--json', 'print the state as JSON', false)
    .action((flags: StandbyFlags) =>
      withClient(flags, terminal, async (client) => {
        const key =
          flags.keyFile &&
          (await readFile(flags.keyFile, 'utf8').catch((error: Error) =>
            command.error(`error: --key-file cannot be read: ${error.message}`, { exitCode: 2 }),
          ));
        const body = await (flags.of === undefined
          ? client.request<ReplicationBody>('GET', '/api/admin/replication')
          : client.request<ReplicationBody>('POST', '/api/admin/standby', {
              json: {
                of: flags.of.split(','),
                token: key?.trim(),
                discard_data: flags.discardData,
              },
            }));
        terminal.stdout.write(
          flags.json ? `${JSON.stringify(body, undefined, 2)}\n` : replicationText(body),
        );
      }),
    );
};

const roles = {
  primary: 'a primary',
  standby: 'a read-only standby',
  demoted: 'read-only, because it has handed over to its standby',
};

function replicationText({ role, followers }: ReplicationBody): string {
  const rows = followers.map(({ kind, name, namespace, state, up_to = '', lag_ms, problem }) => [
    kind,
    namespace === undefined ? name : `${namespace}/${name}`,
    up_to,
    lag_ms === undefined ? '' : `${(lag_ms / 1000).toFixed(1)} s`,
    problem === undefined ? state : `${state}: ${problem}`,
  ]);
  return `This cluster is ${roles[role]}.\n${rows.length > 0 ? alignColumns([['kind', 'name', 'up to', 'lag', 'state'], ...rows]) : ''}`;
}

export const setupPromote: Setup = (command, terminal) => {
  withUrl(command)
    .option(
      '--force',
      'give up the primary, and the transactions that have not arrived; it becomes read-only when it returns',
      false,
    )
    .option('--detach', 'become an independent copy, and leave the primary writable', false)
    .action((flags: ConnectionFlags & { readonly force: boolean; readonly detach: boolean }) =>
      withClient(flags, terminal, async (client) => {
        const { force, detach } = flags;
        const { up_to, is_partial } = await client.request<{ up_to?: string; is_partial?: true }>(
          'POST',
          '/api/admin/promote',
          {
            json: { force, detach },
            timeoutMs: 600_000,
          },
        );
        const later = is_partial
          ? ', and the later changes of the shards that stayed available, so it may have only a part of a transaction'
          : '';
        const extent =
          up_to === undefined
            ? ''
            : ` It has the old primary's transactions up to ${up_to}${later}.`;
        // A cluster that has handed over has no position, and does not know the address of the other.
        const warning =
          up_to === undefined
            ? 'If the other cluster is a primary, it stays writable until you make it a standby.'
            : 'Keep clients away from the other cluster until it is read-only.';
        terminal.stdout.write(
          `This cluster is now a primary.${detach ? extent : force ? `${extent} ${warning}` : ' It has all transactions of the old primary, which is read-only.'}\n`,
        );
      }),
    );
};
