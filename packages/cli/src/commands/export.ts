import { extname } from 'node:path';
import { Option } from 'commander';
import { hasCode, isArray, isObject, type Value } from '@themisdb/base';
import { keptDigitsOf, parseJson, themisError, type CollectionBody } from '@themisdb/protocol';
import { aql, collectionName, type QueryCursor, type ThemisClient } from '@themisdb/client';
import { declaredTypes, extensionOf, type CellType } from '@themisdb/files';
import { jsonNullsAttribute } from '@themisdb/models';
import { collectionNamed } from '../collection-name.ts';
import { connect, withConnection, type ConnectionFlags } from '../connection.ts';
import { type FileFormat, fileFormats, formatOfName, isColumnar } from '../input/records.ts';
import { onInterrupt } from '../interrupt.ts';
import { CsvWriter, jsonlWriter, jsonWriter, type RowWriter } from '../output/row-writers.ts';
import { fileTarget, streamTarget, type Target } from '../output/target.ts';
import { Progress } from '../render/progress.ts';
import { plural } from '../render/words.ts';
import { exitCodes, progressSink, type Terminal } from '../terminal.ts';
import type { Setup } from './index.ts';
import { dataStream } from '../clean-output.ts';

interface ExportFlags extends ConnectionFlags {
  readonly query?: string;
  readonly sql?: string;
  readonly format?: FileFormat;
  readonly output?: string;
  readonly fields?: readonly string[];
  readonly system: boolean;
  readonly formulaGuard: boolean;
}

/** In a row of the cursor: the names and texts of its JSON columns that may have a long number. */
const longJsonAttribute = '$longJson';

/** For one page of a cursor. */
const timeoutMs = 3_600_000;

export const setupExport: Setup = (command, terminal, fail) => {
  withConnection(command)
    .option('-q, --query <aql>', 'export the rows of this query instead of a collection')
    .addOption(
      new Option('--sql <query>', 'Parquet and Arrow: export the rows of this SQL query').conflicts(
        ['query', 'fields', 'system'],
      ),
    )
    .option(
      '-o, --output <file>',
      'output file, compressed if its name ends in .gz (default: standard output)',
    )
    .addOption(
      new Option(
        '-f, --format <format>',
        'output format (default: from the file extension, or jsonl)',
      ).choices(fileFormats.filter((format) => format !== 'xlsx')),
    )
    .option('--fields <names>', 'comma-separated attributes to export (default: all)', namesOf)
    .option('--system', 'include _id, _rev and _urn', false)
    .option(
      '--no-formula-guard',
      'CSV: put no apostrophe before text that a spreadsheet would evaluate',
    )
    .addHelpText(
      'after',
      `
Examples:
  $ npx themisdb export films > films.jsonl
  $ npx themisdb export -q 'FOR f IN films FILTER f.year > 2000 RETURN f' -o new.csv
  $ npx themisdb export --sql 'SELECT * FROM orders WHERE total > 100' -o large.parquet`,
    )
    .action(async (name: string | undefined, flags: ExportFlags) => {
      if ((name === undefined) === ((flags.query ?? flags.sql) === undefined)) {
        command.error('error: give either a collection or --query or --sql', { exitCode: 2 });
      }
      const format = formatOf(flags);
      if (flags.sql !== undefined && !isColumnar(format))
        command.error('error: --sql writes Parquet or Arrow; for CSV, use \\copy in psql', {
          exitCode: 2,
        });
      const client = connect(flags, terminal);
      const stop = new AbortController();
      const release = onInterrupt(() => stop.abort());
      try {
        const info =
          name === undefined
            ? undefined
            : await client.collection(await collectionNamed(client, name)).info();
        await runExport(
          await exporterOf(client, info, { ...flags, format }, stop.signal),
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
  if (/\.arrow(\.gz)?$/i.test(output))
    throw themisError('INVALID_FIELD', {
      message:
        "an export has Arrow's stream format, and .arrow stands for its file format; name the file .arrows",
    });
  if (found !== undefined && found !== 'xlsx' && (found !== 'csv' || extensionOf(output) === 'csv'))
    return found;
  const ending = extname(output.replace(/\.gz$/i, ''));
  const what =
    ending === ''
      ? `cannot infer the format from the name ${output}`
      : `${ending} files cannot be written`;
  throw themisError('INVALID_FIELD', {
    message: `${what}; name the file .csv, .json, .jsonl, .parquet or .arrows, or give --format`,
  });
}

function cursorOf(
  client: ThemisClient,
  collection: CollectionBody | undefined,
  { query, format }: ExportFlags,
  jsonColumns: readonly string[],
  signal: AbortSignal,
): QueryCursor {
  const options = { batchSize: 2000, signedZeros: true, signal, timeoutMs };
  if (collection === undefined) return client.query(query!, {}, options);
  const source = collectionName(collection.name);
  if (collection.columns === undefined)
    return client.query(aql`FOR d IN ${source} RETURN d`, options);
  // A row that is older than a column lacks it, and an import would give it the default instead of null.
  const nulls = Object.fromEntries(collection.columns.map(({ name }) => [name, null]));
  const textOf = (name: string): string => `JSON_TEXT(d[${name}])`;
  const names = jsonColumns.map((name) => JSON.stringify(name));
  // CSV can hold the exact text of json. The other formats list the JSON nulls, which would otherwise read as NULL.
  const exact =
    format === 'csv' || names.length === 0
      ? names.map((name) => `${name}: ${textOf(name)}`).join()
      : `"${jsonNullsAttribute}": [${names.map((name) => `d[${name}] == null && ${textOf(name)} != null ? ${name} : null`).join()}][* FILTER CURRENT != null],
        "${longJsonAttribute}": [${names.map((name) => `[${name}, ${textOf(name)}]`).join()}][* FILTER CURRENT[1] != null && CURRENT[1] =~ "[0-9.]{16}|[0-9][eE][+-]?[0-9]{3}"]`;
  return client.query(
    `FOR d IN @@source RETURN MERGE(d, UNSET(@nulls, ATTRIBUTES(d)), {${exact}})`,
    { '@source': collection.name, nulls },
    options,
  );
}

/** Writes all rows, reports their number as it proceeds, and returns notes for the user. */
type Exporter = (target: Target, onRows: (count: number) => void) => Promise<readonly string[]>;

async function exporterOf(
  client: ThemisClient,
  info: CollectionBody | undefined,
  flags: ExportFlags & { readonly format: FileFormat },
  signal: AbortSignal,
): Promise<Exporter> {
  const { format, fields, system } = flags;
  const columnar = isColumnar(format) ? await import('../output/columnar.ts') : undefined;
  const sql = flags.sql ?? (info && columnar?.tableQuery(info, fields));
  if (sql !== undefined && system)
    throw themisError('INVALID_FIELD', {
      message: 'a table is exported with its columns only; omit --system, or use --query',
    });
  if (sql !== undefined)
    return (target, onRows) =>
      columnar!.writeColumnar(
        client.sqlArrow(sql, [], { signal, timeoutMs: Infinity }),
        format,
        target,
        onRows,
      );
  const jsonColumns = (info?.columns ?? [])
    .filter((column) => /^jsonb?$/.test(column.sql?.type ?? ''))
    .map(({ name }) => name)
    .filter((name) => fields?.includes(name) ?? true);
  return async (target, onRows) => {
    const types = new Map(declaredTypes(info ?? {}));
    for (const name of jsonColumns) types.set(name, 'text');
    const cursor = cursorOf(client, info, flags, jsonColumns, signal);
    const writer =
      columnar?.columnarWriter(target, format, fields, info?.columns) ??
      writerOf(target, flags, types);
    try {
      for await (const page of cursor.pages()) {
        await writer.write(page.map((row) => select(row, fields, system, jsonColumns.length > 0)));
        onRows(page.length);
      }
      const warnings = cursor.warnings.map(({ code, message }) => `warning ${code}: ${message}`);
      return [...warnings, ...(await writer.finish())];
    } finally {
      writer.discard();
    }
  };
}

async function runExport(
  exporter: Exporter,
  { output }: ExportFlags,
  terminal: Terminal,
): Promise<void> {
  const progress = new Progress(progressSink(terminal), 'rows');
  const target =
    output === undefined ? streamTarget(dataStream(terminal)) : await fileTarget(output);
  let count = 0;
  try {
    const notes = await exporter(target, (rows) => progress.update((count += rows)));
    await target.finish();
    progress.end();
    for (const note of notes) terminal.stderr.write(`${note}\n`);
    if (output !== undefined) terminal.stderr.write(`${plural(count, 'row')} in ${output}\n`);
  } catch (error) {
    target.discard();
    throw error;
  }
}

function writerOf(
  target: Target,
  { format, fields, formulaGuard }: ExportFlags,
  types: ReadonlyMap<string, CellType>,
): RowWriter {
  if (format === 'csv') return new CsvWriter(target, fields, types, formulaGuard);
  return format === 'json' ? jsonWriter(target) : jsonlWriter(target);
}

const derived = new Set(['_id', '_rev', '_urn']);

function select(
  row: unknown,
  fields: readonly string[] | undefined,
  system: boolean,
  hasJson: boolean,
): unknown {
  if (typeof row !== 'object' || row === null || Array.isArray(row)) return row;
  const { [jsonNullsAttribute]: jsonNulls } = row as Record<string, unknown[] | undefined>;
  if (hasJson) mustKeepNumbers(row as Record<string, Value>);
  const entries = Object.entries(row).filter(
    ([name]) => !hasJson || (name !== jsonNullsAttribute && name !== longJsonAttribute),
  );
  // Remove system attributes only from stored entities. An object that the query constructed is exported
  // unchanged.
  const isEntity = Object.hasOwn(row, '_key') && Object.hasOwn(row, '_urn');
  const kept =
    fields === undefined
      ? entries.filter(([name]) => !isEntity || system || !derived.has(name))
      : fields
          .filter((name) => Object.hasOwn(row, name))
          .map((name): [string, unknown] => [name, (row as Record<string, unknown>)[name]]);
  if (hasJson && jsonNulls?.length) kept.push([jsonNullsAttribute, jsonNulls]);
  return Object.fromEntries(kept);
}

/** AQL shows a number as a string if a double cannot hold it. */
function mustKeepNumbers(row: Readonly<Record<string, Value>>): void {
  for (const [name, text] of (row[longJsonAttribute] ?? []) as [string, string][])
    if (losesNumber(text, row[name] ?? null))
      throw themisError('INVALID_FIELD', {
        message: `the column ${name} has a number with more digits than this format keeps; export it as CSV or Parquet`,
      });
}

function losesNumber(text: string, shown: Value): boolean {
  try {
    return hasBecomeText(parseJson(text, { keepsDigits: true }), shown);
  } catch (error) {
    if (hasCode(error, 'NUMBER_OUT_OF_RANGE')) return true;
    throw error;
  }
}

function hasBecomeText(exact: Value, shown: Value): boolean {
  if (keptDigitsOf(exact) !== undefined || typeof exact === 'bigint')
    return typeof shown === 'string';
  if (!(isArray(exact) || isObject(exact)) || typeof shown !== 'object' || shown === null)
    return false;
  return Object.entries(exact).some(([key, part]) =>
    hasBecomeText(part, (shown as Record<string, Value>)[key] ?? null),
  );
}
