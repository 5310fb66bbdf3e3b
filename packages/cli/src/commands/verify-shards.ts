import { ThemisClient } from '@themisdb/client';
import { connect, tlsOf, tokenFor, urlOf } from '../connection.ts';
import type { Topology } from '../dev-cluster/topology-table.ts';
import { alignColumns } from '../render/columns.ts';
import { exitCodes } from '../terminal.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';

interface Checked {
  readonly shard_id: string;
  readonly applied_index: number;
  readonly records: number;
  readonly entries: number;
  readonly checksum: string;
  readonly faults: readonly { readonly collection: string; readonly what: string }[];
}

interface CheckedNode {
  readonly node: number;
  readonly shards: readonly Checked[];
}

const timeoutMs = 3_600_000;

export const setupVerifyShards: Setup = (command, terminal, fail) => {
  withUrl(command)
    .option(
      '--checksums',
      'optional; the checksums of the replicas are compared even without this flag',
    )
    .addHelpText(
      'after',
      `
Each node reads all of its data while it continues to serve requests. The checksums of two replicas can be
compared only if no write came between their readings, so a busy shard may be listed as "not compared".
The exit code is 1 if a check fails, and otherwise 3 if a shard was not compared.
Unique indexes and foreign keys are also checked, across all shards.`,
    )
    .action(async (flags: { readonly url?: string }) => {
      const first = connect(flags.url === undefined ? {} : { url: flags.url }, terminal);
      try {
        const { nodes } = await first.request<Topology>('GET', '/api/admin/cluster');
        const own = urlOf(flags, terminal).split(',')[0]!;
        const token = tokenFor([own], terminal);
        const unchecked: number[] = [];
        const results = await Promise.all(
          nodesWithReplicas(nodes).map(async ({ id, url = own }) => {
            const client = new ThemisClient({
              url,
              tls: tlsOf(terminal),
              auth: token === undefined ? undefined : { token },
              timeoutMs,
            });
            try {
              return await client.request<CheckedNode>('POST', '/api/admin/verify');
            } catch (error) {
              terminal.stderr.write(`node ${id} was not checked: ${(error as Error).message}\n`);
              unchecked.push(id);
              return { node: id, shards: [] };
            } finally {
              await client.close();
            }
          }),
        );
        terminal.stdout.write(table(results));
        const problems = [...problemsIn(results), ...(await brokenConstraints(first))];
        for (const problem of problems) terminal.stderr.write(`${problem}\n`);
        const uncompared = uncomparedShards(results);
        for (const shard of uncompared)
          terminal.stderr.write(
            `${shard} was written during the check, so its replicas were not compared\n`,
          );
        if (problems.length > 0 || unchecked.length > 0) fail(exitCodes.failed);
        else if (uncompared.size > 0) fail(exitCodes.incomplete);
      } finally {
        await first.close();
      }
    });
};

async function brokenConstraints(client: ThemisClient): Promise<readonly string[]> {
  const path = '/api/admin/verify/constraints';
  try {
    const { faults } = await client.request<Pick<Checked, 'faults'>>('POST', path, { timeoutMs });
    return faults.map(({ collection, what }) => `collection "${collection}": ${what}`);
  } catch (error) {
    return [`the constraints were not checked: ${(error as Error).message}`];
  }
}

/** Filters out nodes without replicas: those that are still joining or have been removed. */
function nodesWithReplicas(nodes: Topology['nodes']): Topology['nodes'] {
  const shards = nodes.flatMap((node) => node.shards ?? []);
  const holding = new Set(shards.flatMap(({ members }) => members.map(({ id }) => id)));
  return nodes.filter(({ id }) => holding.has(id));
}

/** Equal checksums prove that replicas agree. Different ones prove nothing, unless their log positions are equal. */
function uncomparedShards(results: readonly CheckedNode[]): ReadonlySet<string> {
  const all = results.flatMap(({ shards }) => shards);
  const uncompared = all.filter((one) =>
    all.some(
      (other) =>
        other.shard_id === one.shard_id &&
        other.checksum !== one.checksum &&
        other.applied_index !== one.applied_index,
    ),
  );
  return new Set(uncompared.map(({ shard_id }) => shard_id));
}

function table(results: readonly CheckedNode[]): string {
  const uncompared = uncomparedShards(results);
  const rows = results.flatMap(({ node, shards }) =>
    shards.map(({ shard_id, applied_index, records, entries, checksum, faults }) => {
      const verdict = uncompared.has(shard_id) ? 'not compared' : 'sound';
      const state = faults.length === 0 ? verdict : `${faults.length} faults`;
      const numbers = [applied_index, records, entries].map((value) => value.toLocaleString('en'));
      return [shard_id, String(node), ...numbers, checksum, state];
    }),
  );
  rows.sort(([a], [b]) => (a! < b! ? -1 : a! > b! ? 1 : 0));
  return alignColumns([
    ['shard', 'node', 'log index', 'records', 'index entries', 'checksum', 'state'],
    ...rows,
  ]);
}

function problemsIn(results: readonly CheckedNode[]): string[] {
  const problems: string[] = [];
  /** The first checksum seen for each shard and log position, and the node that reported it. */
  const seen = new Map<string, { readonly checksum: string; readonly node: number }>();
  for (const { node, shards } of results)
    for (const { shard_id, applied_index, checksum, faults } of shards) {
      for (const { collection, what } of faults)
        problems.push(`${shard_id} on node ${node}, collection "${collection}": ${what}`);
      const place = `${shard_id} ${applied_index}`;
      const other = seen.get(place);
      if (other === undefined) seen.set(place, { checksum, node });
      else if (other.checksum !== checksum)
        problems.push(`${shard_id} differs between node ${other.node} and node ${node}`);
    }
  return problems;
}
