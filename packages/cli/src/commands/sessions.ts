import { Option } from 'commander';
import type { SessionBody, SessionsBody } from '@themisdb/protocol';
import { withClient, type ConnectionFlags } from '../connection.ts';
import { alignColumns } from '../render/columns.ts';
import { whole } from '../whole-number.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';
import { show } from './statements.ts';

interface Flags extends ConnectionFlags {
  readonly cancel?: number;
  readonly terminate?: number;
  readonly json: boolean;
}

const pid = whole(1, 2 ** 31 - 1);
const queryLengthMax = 80;

export const setupSessions: Setup = (command, terminal, fail) => {
  withUrl(command)
    .option(
      '-n, --namespace <name>',
      'a namespace in which you have query:manage; the list covers all such namespaces',
      'default',
    )
    .addOption(
      new Option('--cancel <pid>', 'cancel the running statement of a session')
        .argParser(pid)
        .conflicts('terminate'),
    )
    .option(
      '--terminate <pid>',
      'roll back the transaction of a session, and close its connection',
      pid,
    )
    .option('--json', 'print the response of the server', false)
    .action((flags: Flags) =>
      withClient(flags, terminal, async (client) => {
        const { cancel, terminate } = flags;
        if (cancel !== undefined) {
          await client.request('POST', `/api/admin/sessions/${cancel}/cancel`);
          terminal.stdout.write(
            `The running statement of session ${cancel}, if any, was cancelled.\n`,
          );
        } else if (terminate !== undefined) {
          await client.request('POST', `/api/admin/sessions/${terminate}/terminate`);
          terminal.stdout.write(`Session ${terminate} was terminated.\n`);
        } else {
          const body = await client.request<SessionsBody>('GET', '/api/admin/sessions');
          show(terminal, fail, flags, body, sessionsText(body.sessions));
        }
      }),
    );
};

function stateText({ state, waiting_for, progress }: SessionBody): string {
  if (waiting_for !== undefined) return `waiting for ${waiting_for}`;
  return progress === undefined ? state : `${state}, ${progress}`;
}

function sessionsText(sessions: readonly SessionBody[]): string {
  if (sessions.length === 0) return 'No SQL session is open.\n';
  const rows = sessions.map((each) => [
    String(each.pid),
    String(each.node),
    each.namespace,
    each.user,
    each.application,
    stateText(each),
    each.transaction_ms === undefined ? '' : `${(each.transaction_ms / 1000).toFixed(1)} s`,
    each.blocked_by.join(', '),
    each.query.replaceAll(/\s+/g, ' ').slice(0, queryLengthMax),
  ]);
  return alignColumns([
    [
      'pid',
      'node',
      'namespace',
      'user',
      'application',
      'state',
      'transaction',
      'blocked by',
      'last statement',
    ],
    ...rows,
  ]);
}
