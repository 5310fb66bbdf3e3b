import { Option, type Command } from 'commander';
import {
  adviceText,
  type SlowQueriesBody,
  type SlowQueryBody,
  type StatementBody,
  type StatementsBody,
} from '@themisdb/protocol';
import { withClient, type ConnectionFlags } from '../connection.ts';
import { alignColumns } from '../render/columns.ts';
import { byteSize, plural } from '../render/words.ts';
import { exitCodes, type Terminal } from '../terminal.ts';
import { whole } from '../whole-number.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';

interface Flags extends ConnectionFlags {
  readonly allNamespaces: boolean;
  readonly limit: number;
  readonly json: boolean;
}

function withScope(command: Command): Command {
  return withUrl(command)
    .option('-n, --namespace <name>', 'namespace of the queries', 'default')
    .option('-A, --all-namespaces', 'cover all namespaces', false)
    .option('--limit <count>', 'how many to show', whole(1, 1000), 10)
    .option('--json', 'print the response of the server', false);
}

export const setupStatements: Setup = (command, terminal, fail) => {
  withScope(command)
    .addOption(
      new Option(
        '--sort <key>',
        'order by total, mean or maximum time, calls, errors, or rows read',
      )
        .choices(['total', 'mean', 'max', 'calls', 'errors', 'rows'])
        .default('total'),
    )
    .option(
      '--unused-indexes',
      'instead of statements, list the indexes that no recorded statement uses',
      false,
    )
    .option('--reset', 'forget the statistics and the slow queries', false)
    .action(
      (
        flags: Flags & {
          readonly sort: string;
          readonly reset: boolean;
          readonly unusedIndexes: boolean;
        },
      ) =>
        withClient(flags, terminal, async (client) => {
          const path = `/api/admin/statements?all=${flags.allNamespaces}`;
          if (flags.reset) {
            const body = await client.request<Pick<StatementsBody, 'unreachable'>>('DELETE', path);
            return show(terminal, fail, flags, body, 'The statistics were reset.\n');
          }
          const body = await client.request<StatementsBody>(
            'GET',
            `${path}&limit=${flags.limit}&sort=${flags.sort}`,
          );
          if (flags.unusedIndexes) return show(terminal, fail, flags, body, unusedText(body));
          const text = body.statements.map(statementText).join('\n');
          show(
            terminal,
            fail,
            flags,
            body,
            text || `No statements are recorded${scopeText(flags)}.\n`,
          );
          if (text === '') suggestOtherNamespaces(terminal, flags);
        }),
    );
};

export const setupSlowQueries: Setup = (command, terminal, fail) => {
  withScope(command).action((flags: Flags) =>
    withClient(flags, terminal, async (client) => {
      const path = `/api/admin/slow-queries?all=${flags.allNamespaces}&limit=${flags.limit}`;
      const body = await client.request<SlowQueriesBody>('GET', path);
      const text = body.queries.map(slowQueryText).join('\n');
      show(
        terminal,
        fail,
        flags,
        body,
        text || `No query has taken query.slowMs or longer${scopeText(flags)}.\n`,
      );
      if (text === '') suggestOtherNamespaces(terminal, flags);
    }),
  );
};

export function show(
  terminal: Terminal,
  fail: (code: number) => void,
  { json }: Pick<Flags, 'json'>,
  body: Pick<StatementsBody, 'unreachable'>,
  text: string,
): void {
  terminal.stdout.write(json ? `${JSON.stringify(body)}\n` : text);
  for (const id of body.unreachable) terminal.stderr.write(`node ${id} did not respond\n`);
  if (body.unreachable.length > 0) fail(exitCodes.failed);
}

function scopeText({ allNamespaces, namespace }: Flags): string {
  return allNamespaces ? '' : ` in the namespace ${namespace!}`;
}

function suggestOtherNamespaces({ stderr }: Terminal, { allNamespaces, json }: Flags): void {
  if (!allNamespaces && !json) stderr.write('To include other namespaces, add --all-namespaces.\n');
}

function unusedText({ unused_indexes: unused }: StatementsBody): string {
  if (unused === undefined)
    return 'Unused indexes cannot be determined without the statistics of all nodes.\n';
  if (unused.length === 0) return 'No unused index was found.\n';
  const rows = unused.map(({ namespace, collection, index, fields }) => [
    `${namespace}/${collection}`,
    index,
    fields.join(', '),
  ]);
  return `${alignColumns([['collection', 'unused index', 'fields'], ...rows])}
These indexes slow down writes. Before you drop one, make sure that the statistics cover your rare queries, too.\n`;
}

function statementText(body: StatementBody): string {
  const { namespace, calls, errors, last_error } = body;
  const failed = errors === 0 ? '' : `, ${plural(errors, 'error')} (last: ${last_error!})`;
  const retried = body.retries === 0 ? '' : `, ${plural(body.retries, 'restart')} after conflicts`;
  const perCall = (rows: number): string => Math.round(rows / calls).toLocaleString('en');
  return block(body.statement, [
    `namespace ${namespace}, fingerprint ${body.fingerprint}, last run ${body.last_run}`,
    `${plural(calls, 'call')}${failed}${retried}; total ${ms(body.total_ms)}, mean ${ms(body.mean_ms)}, p99 ${ms(body.p99_ms)}, max ${ms(body.max_ms)}`,
    `rows per call: ${perCall(body.rows_read)} read, ${perCall(body.rows_discarded)} discarded, ${perCall(body.rows_returned)} returned`,
    ...(body.spilled_bytes === 0
      ? []
      : [`spilled per call: ${byteSize(body.spilled_bytes / calls)}`]),
    ...(body.lock_wait_ms === 0 ? [] : [`waited for locks: ${ms(body.lock_wait_ms)}`]),
    planText(body.plan),
    ...body.advice.map((advice) => `advice: ${adviceText(advice, namespace)}`),
  ]);
}

function slowQueryText(body: SlowQueryBody): string {
  const { user, error } = body;
  return block(body.statement, [
    `namespace ${body.namespace}, fingerprint ${body.fingerprint}${user === undefined ? '' : `, user ${user}`}`,
    `${ms(body.duration_ms)} on node ${body.node} at ${body.time}${error === undefined ? '' : `, failed with ${error}`}`,
    `rows: ${body.rows_read.toLocaleString('en')} read, ${body.rows_returned.toLocaleString('en')} returned`,
    planText(body.plan),
  ]);
}

function block(statement: string, lines: readonly string[]): string {
  return `${statement}\n${lines.map((line) => `  ${line}\n`).join('')}`;
}

function planText(plan: string): string {
  return `plan: ${plan.replaceAll('\n', '\n        ')}`;
}

function ms(value: number): string {
  return `${value.toLocaleString('en', { maximumFractionDigits: value < 10 ? 2 : 0 })} ms`;
}
