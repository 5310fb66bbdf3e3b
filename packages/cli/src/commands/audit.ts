import { createReadStream, existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { ThemisClient } from '@themisdb/client';
import { isThemisError } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import {
  AuditCheck,
  entryOf,
  matchesFilter,
  type AuditFilter,
  type AuditHead,
} from '@themisdb/server';
import { connect } from '../connection.ts';
import { exitCodes, type Terminal } from '../terminal.ts';
import { parseEndTime, parseTime } from '../time.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';
import { dataStream } from '../clean-output.ts';

interface Flags {
  readonly url?: string;
  readonly event?: string;
  readonly user?: string;
  readonly namespace?: string;
  readonly table?: string;
  readonly row?: string;
  readonly since?: number;
  readonly until?: number;
}

const conditions = ['event', 'user', 'namespace', 'table', 'row', 'since', 'until'] as const;

interface Topology {
  /** The node that responded. */
  readonly node: number;
  readonly nodes: readonly {
    readonly id: number;
    readonly url?: string;
    readonly members?: readonly { readonly id: number }[];
  }[];
}

type Heads = readonly (AuditHead & { readonly node: number })[];

/**
 * The audit log of one node. `known` holds the checkpoints of this log that are stored in the database,
 * against which the log is verified.
 */
interface Log {
  readonly name: string;
  readonly lines: AsyncIterable<string>;
  readonly known: readonly AuditHead[];
}

export const setupAudit: Setup = (command, terminal, fail) => {
  withUrl(command)
    .option('--event <name>', 'with show: only this event, such as ROWS_READ')
    .option('--user <name>', 'only the entries of this user, operator or subject of a token')
    .option('-n, --namespace <name>', 'only the entries of this namespace')
    .option('--table <name>', 'only the entries of this table')
    .option('--row <key>', 'only the reads of the row with this _key; needs --namespace')
    .option(
      '--since <time>',
      'only entries from this time on, such as 2026-12-17T18:00:00Z',
      parseTime,
    )
    .option('--until <time>', 'only entries up to this time', parseEndTime)
    .addHelpText(
      'after',
      `
"show" prints the audit logs of all nodes, oldest entry first. "verify" checks the hash chain of each log,
or of a local copy, and reports the first entry that was modified, removed or reordered. If the log of a node is
missing, as after its removal, both say so, and the exit code is 3.

Examples:
  $ npx themisdb audit verify
  $ npx themisdb audit verify data/audit
  $ npx themisdb audit show --event LOGIN_FAILED
  $ npx themisdb audit show --namespace nord --table patients --row 4711`,
    )
    .action(async (action: string, folder: string | undefined, flags: Flags) => {
      if (action !== 'show' && action !== 'verify') {
        command.error(`error: no such action: ${action}; allowed: show, verify`);
      }
      const condition = conditions.find((name) => flags[name] !== undefined);
      if (action === 'verify' && condition !== undefined)
        command.error(`error: --${condition} applies only to show; verify checks whole logs`);
      if (flags.row !== undefined && flags.namespace === undefined)
        command.error('error: --row needs --namespace');
      if (action === 'verify' && folder !== undefined) {
        return fail(
          await verify([{ name: folder, lines: linesOfFile(folder), known: [] }], terminal),
        );
      }
      const clients: ThemisClient[] = [];
      try {
        const { logs, missing } = await logsOfNodes(flags, terminal, clients);
        const onGap = (text: string): void => {
          terminal.stderr.write(`${text}\n`);
          fail(exitCodes.incomplete);
        };
        for (const node of missing)
          onGap(
            `the log of node ${node} is missing, because that node has left the cluster; check a copy with: themisdb audit verify FOLDER`,
          );
        if (action === 'show') {
          const filter = condition && (await filterOf(flags, clients[0]!));
          let hasMatch = filter === undefined;
          for await (const line of oldestFirst(logs, onGap)) {
            if (filter !== undefined && !passes(line, filter)) continue;
            hasMatch = true;
            dataStream(terminal).write(`${line}\n`);
          }
          if (!hasMatch)
            terminal.stderr.write('No entry meets these conditions. Names must match exactly.\n');
        } else if ((await verify(logs, terminal)) !== exitCodes.ok) fail(exitCodes.failed);
      } finally {
        for (const client of clients) await client.close();
      }
    });
};

async function filterOf(flags: Flags, client: ThemisClient): Promise<AuditFilter> {
  const { event, user, namespace, table, row, since: sinceMs, until: untilMs } = flags;
  const filter = { event: event?.toUpperCase(), user, namespace, table, sinceMs, untilMs };
  if (row === undefined) return filter;
  const path = `/api/admin/audit/row-hashes?${new URLSearchParams({ namespace: namespace!, row })}`;
  return { ...filter, rowHashes: (await client.request<{ hashes: string[] }>('GET', path)).hashes };
}

function passes(line: string, filter: AuditFilter): boolean {
  const entry = entryOf(line);
  return entry !== undefined && matchesFilter(entry, filter);
}

/** Opens the logs of all members. `missing` has the former nodes that are known to have had one. The caller must close `clients`. */
async function logsOfNodes(
  flags: Flags,
  terminal: Terminal,
  clients: ThemisClient[],
): Promise<{ readonly logs: readonly Log[]; readonly missing: ReadonlySet<number> }> {
  const open = (url: string | undefined): ThemisClient => {
    const client = connect(url === undefined ? {} : { url }, terminal);
    clients.push(client);
    return client;
  };
  const any = open(flags.url);
  const topology = await any.request<Topology>('GET', '/api/admin/cluster');
  // A node that waits to join, or was removed, serves no requests.
  const { members } = topology.nodes.find(({ id }) => id === topology.node)!;
  const nodes = topology.nodes.filter(
    ({ id }) => id === topology.node || members?.some((member) => member.id === id),
  );
  const { heads } = await any.request<{ heads: Heads }>('GET', '/api/admin/audit/heads');
  const logs = nodes.map(({ id, url }) => ({
    name: `node ${id}`,
    lines: linesOfNode(nodes.length === 1 ? any : open(url)),
    known: heads.filter(({ node }) => node === id),
  }));
  const former = heads.filter(({ node }) => !nodes.some(({ id }) => id === node));
  return { logs, missing: new Set(former.map(({ node }) => node)) };
}

async function verify(logs: readonly Log[], { stdout }: Terminal): Promise<number> {
  let code: number = exitCodes.ok;
  for (const { name, lines, known } of logs) {
    const audit = new AuditCheck(known);
    const fault = await faultOf(lines, audit);
    const { entries, removed } = audit;
    const gone = removed === 0 ? '' : `; the first ${removed} of them were removed`;
    stdout.write(`  ${name}   ${fault ?? `${entries} entries, hash chain intact${gone}`}\n`);
    if (fault !== undefined) code = exitCodes.failed;
  }
  return code;
}

async function faultOf(
  lines: AsyncIterable<string>,
  audit: AuditCheck,
): Promise<string | undefined> {
  try {
    for await (const line of lines) {
      const fault = audit.add(line);
      if (fault !== undefined) return fault;
    }
  } catch (error) {
    if (!isThemisError(error)) throw error;
    return `cannot be read: ${error.message}`;
  }
  return audit.end();
}

/** Merges the logs by entry time. Unreadable logs are reported and skipped. */
async function* oldestFirst(
  logs: readonly Log[],
  onGap: (text: string) => void,
): AsyncGenerator<string> {
  const next = async (lines: AsyncIterator<string>): Promise<Next | undefined> => {
    const { done, value: line } = await lines.next();
    if (done === true) return undefined;
    return { lines, line, time: /"time":"([^"]*)"/.exec(line)?.[1] ?? '' };
  };
  const first = await Promise.all(
    logs.map(async ({ name, lines }) => {
      try {
        return await next(lines[Symbol.asyncIterator]());
      } catch (error) {
        if (!isThemisError(error)) throw error;
        onGap(`the log of ${name} cannot be read: ${error.message}`);
        return undefined;
      }
    }),
  );
  const waiting = first.filter((one) => one !== undefined);
  while (waiting.length > 0) {
    const oldest = waiting.reduce((a, b) => (b.time < a.time ? b : a));
    yield oldest.line;
    const following = await next(oldest.lines);
    waiting.splice(waiting.indexOf(oldest), 1, ...(following === undefined ? [] : [following]));
  }
}

interface Next {
  readonly lines: AsyncIterator<string>;
  readonly line: string;
  readonly time: string;
}

async function* linesOfNode(client: ThemisClient): AsyncGenerator<string> {
  let from: number | undefined = 0;
  while (from !== undefined) {
    const page: { readonly lines: readonly string[]; readonly next?: number } =
      await client.request('GET', `/api/admin/audit?from=${from}`);
    yield* page.lines;
    from = page.next;
  }
}

function linesOfFile(given: string): AsyncIterable<string> {
  const isFolder = existsSync(given) && statSync(given).isDirectory();
  const path = isFolder ? join(given, 'log.jsonl') : given;
  if (existsSync(path)) return createInterface({ input: createReadStream(path) });
  throw themisError('FILE_NOT_FOUND', { message: `there is no audit log ${path}` });
}
