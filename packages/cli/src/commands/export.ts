import { extname } from 'node:path';
import { Option } from 'commander';
import { themisError, type CollectionBody } from '@themisdb/protocol';
import { aql, collectionName, type QueryCursor, type ThemisClient } from '@themisdb/client';
import { connect, withConnection, type ConnectionFlags } from '../connection.ts';
import { declaredTypes, type CellType } from '../input/csv-cells.ts';
import { formatOfName, type FileFormat } from '../input/records.ts';
import { onInterrupt } from '../interrupt.ts';
import { CsvWriter, jsonlWriter, jsonWriter, type RowWriter } from '../output/row-writers.ts';
import { fileTarget, streamTarget, type Target } from '../output/target.ts';
import { Progress } from '../render/progress.ts';
import { plural } from '../render/words.ts';
import { exitCodes, progressSink, type Terminal } from '../terminal.ts';
import type { Setup } from './index.ts';

interface ExportFlags extends ConnectionFlags {
  readonly query?: string;
  readonly format?: FileFormat;
  readonly output?: string;
  readonly fields?: readonly string[];
  readonly system: boolean;
}

export const setupExport: Setup = (command, terminal, fail) => {
  withConnection(command)
    .option('-q, --query <aql>', 'export the rows of this query instead of a collection')
    .option(
      '-o, --output <file>',
      'output file, compressed if its name ends in .gz (default: standard output)',
    )
    .addOption(
      new Option(
        '-f, --format <format>',
        'output format (default: from the file extension, or jsonl)',
      ).choices(['jsonl', 'json', 'csv']),
    )
    .option('--fields <names>', 'comma-separated attributes to export (default: all)', namesOf)
    .option('--system', 'include _id, _rev and _urn', false)
    .addHelpText(
      'after',
      `
Examples:
  $ npx themisdb export films > films.jsonl
  $ npx themisdb export -q 'FOR f IN films FILTER f.year > 2000 RETURN f' -o new.csv`,
    )
    .action(async (name: string | undefined, flags: ExportFlags) => {
      if ((name === undefined) === (flags.query === undefined)) {
        command.error('error: give either a collection or --query', { exitCode: 2 });
      }
      const format = formatOf(flags);
      const client = connect(flags, terminal);
      const stop = new AbortController();
      const release = onInterrupt(() => stop.abort());
      try {
        const info = name === undefined ? undefined : await client.collection(name).info();
        const types = declaredTypes(info ?? {});
        const cursor = cursorOf(client, info, flags.query, stop.signal);
        await runExport(
          cursor,
          (target) => writerOf(format, target, flags.fields, types),
          flags,
          terminal,
        );
      } catch (error) {
        if (!stop.signal.aborted) throw error;
        terminal.stderr.write('interrupted; nothing was written\n');
        fail(exitCodes['interrupted']!);
      } finally {
        release();
        await client.close();
      }
    });
};

function namesOf(text: string): string[] {
  return text.split(',').map((name) => name.trim());
}

function formatOf({ format, output }: ExportFlags): FileFormat {
  if (format !== undefined || output === undefined) return format ?? 'jsonl';
  const found = formatOfName(output);
  if (found !== undefined) return found;
  const ending = extname(output.replace(/\.gz$/i, ''));
  const what =
    ending === ''
      ? `cannot infer the format from the name ${output}`
      : `${ending} files cannot be written`;
  throw themisError('INVALID_FIELD', {
    message: `${what}; name the file .csv, .json or .jsonl, or give --format`,
  });
}

function cursorOf(
  client: ThemisClient,
  collection: CollectionBody | undefined,
  query: string | undefined,
  signal: AbortSignal,
): QueryCursor {
  const options = { batchSize: 2000, signedZeros: true, signal, timeoutMs: 3_600_000 };
  if (collection === undefined) return client.query(query!, {}, options);
  const source = collectionName(collection.name);
  if (collection.columns === undefined)
    return client.query(aql`FOR d IN ${source} RETURN d`, options);
  // A row that is older than a column lacks it, and an import would give it the default instead of null.
  const nulls = Object.fromEntries(collection.columns.map(({ name }) => [name, null]));
  return client.query(
    aql`FOR d IN ${source} RETURN MERGE(d, UNSET(${nulls}, ATTRIBUTES(d)))`,
    options,
  );
}

async function runExport(
  cursor: QueryCursor,
  openWriter: (target: Target) => RowWriter,
  flags: ExportFlags,
  terminal: Terminal,
): Promise<void> {
  const { output, fields, system } = flags;
  const progress = new Progress(progressSink(terminal), 'rows');
  const target = output === undefined ? streamTarget(terminal.stdout) : await fileTarget(output);
  const writer = openWriter(target);
  let count = 0;
  try {
    for await (const page of cursor.pages()) {
      await writer.write(page.map((row) => select(row, fields, system)));
      count += page.length;
      progress.update(count);
    }
    const notes = await writer.finish();
    await target.finish();
    progress.end();
    for (const { code, message } of cursor.warnings)
      terminal.stderr.write(`warning ${code}: ${message}\n`);
    for (const note of notes) terminal.stderr.write(`${note}\n`);
    if (output !== undefined) terminal.stderr.write(`${plural(count, 'row')} in ${output}\n`);
  } catch (error) {
    writer.discard();
    target.discard();
    throw error;
  }
}

function writerOf(
  format: FileFormat,
  target: Target,
  fields: readonly string[] | undefined,
  types: ReadonlyMap<string, CellType>,
): RowWriter {
  if (format === 'csv') return new CsvWriter(target, fields, types);
  return format === 'json' ? jsonWriter(target) : jsonlWriter(target);
}

const derived = new Set(['_id', '_rev', '_urn']);

function select(row: unknown, fields: readonly string[] | undefined, system: boolean): unknown {
  if (typeof row !== 'object' || row === null || Array.isArray(row)) return row;
  const entries = Object.entries(row);
  // Remove system attributes only from stored entities. An object that the query constructed is exported
  // unchanged.
  const isEntity = Object.hasOwn(row, '_key') && Object.hasOwn(row, '_urn');
  const kept =
    fields === undefined
      ? entries.filter(([name]) => !isEntity || system || !derived.has(name))
      : fields
          .filter((name) => Object.hasOwn(row, name))
          .map((name): [string, unknown] => [name, (row as Record<string, unknown>)[name]]);
  return Object.fromEntries(kept);
}
