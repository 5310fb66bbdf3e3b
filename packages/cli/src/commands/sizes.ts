import { totalBytes, type CollectionSize, type NodeSize, type SizesBody } from '@themisdb/protocol';
import { withClient, type ConnectionFlags } from '../connection.ts';
import { alignColumns } from '../render/columns.ts';
import { byteSize } from '../render/words.ts';
import { exitCodes } from '../terminal.ts';
import type { Setup } from './index.ts';
import { withUrl } from './login.ts';

export const setupSizes: Setup = (command, terminal, fail) => {
  withUrl(command)
    .option('-n, --namespace <name>', 'show only the collections of this namespace')
    .option('--json', 'print the response of the server', false)
    .addHelpText(
      'after',
      `
Collections and shards are counted once, however many replicas they have. The storage engine estimates the bytes.
Exits with 1 if a node does not respond or a shard could not be measured.`,
    )
    .action((flags: ConnectionFlags & { readonly json: boolean }) =>
      withClient(flags, terminal, async (client) => {
        const all = await client.request<SizesBody>('GET', '/api/admin/sizes');
        const { namespace: wanted } = flags;
        const collections = all.collections.filter(
          ({ namespace }) => wanted === undefined || namespace === wanted,
        );
        const sizes = { ...all, collections };
        terminal.stdout.write(flags.json ? `${JSON.stringify(sizes)}\n` : sizesText(sizes));
        for (const id of sizes.unreachable) terminal.stderr.write(`node ${id} did not respond\n`);
        for (const shard of sizes.unmeasured)
          terminal.stderr.write(
            `${shard} has no responding leader, so the sizes of the collections are too low\n`,
          );
        if (sizes.unreachable.length + sizes.unmeasured.length > 0) fail(exitCodes.failed);
      }),
    );
};

/** Formats the tables of collections, indexes, shards and nodes, and leaves out the empty ones. */
export function sizesText({ collections, shards, nodes }: SizesBody): string {
  const indexes = collections.flatMap((collection) =>
    collection.indexes.map(({ name, sql_name, bytes, memory_bytes }) => [
      `${collection.namespace}/${collection.sql_name ?? collection.name}`,
      sql_name ?? name,
      byteSize(bytes),
      byteSize(memory_bytes),
    ]),
  );
  const tables = [
    [
      ['collection', 'rows', 'data', 'history', 'indexes', 'total'],
      ...collections.map(collectionRow),
    ],
    [['collection', 'index', 'disk', 'memory'], ...indexes],
    [
      ['shard', 'rows', 'size'],
      ...shards.map(({ shard_id, rows, bytes }) => [
        shard_id,
        rows.toLocaleString('en'),
        byteSize(bytes),
      ]),
    ],
    [['node', 'replicas', 'data', 'log', 'disk free', 'memory', 'cpu'], ...nodes.map(nodeRow)],
  ];
  return tables
    .filter((rows) => rows.length > 1)
    .map(alignColumns)
    .join('\n');
}

function collectionRow(size: CollectionSize): string[] {
  const { namespace, sql_name: name = size.name, rows, data_bytes, history_bytes } = size;
  const total = totalBytes(size);
  const bytes = [data_bytes, history_bytes, total - data_bytes - history_bytes, total];
  return [`${namespace}/${name}`, rows.toLocaleString('en'), ...bytes.map(byteSize)];
}

function nodeRow({
  id,
  replicas,
  data_bytes,
  log_bytes,
  disk,
  processes,
  memory_bytes,
  cpu,
}: NodeSize): string[] {
  return [
    processes ? `${id} (${processes} session processes)` : String(id),
    String(replicas),
    byteSize(data_bytes),
    byteSize(log_bytes),
    disk === undefined ? '-' : `${byteSize(disk.free_bytes)} of ${byteSize(disk.total_bytes)}`,
    byteSize(memory_bytes),
    cpu === undefined ? '-' : `${Math.round(cpu)} %`,
  ];
}
