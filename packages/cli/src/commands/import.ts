import { basename } from 'node:path';
import { InvalidArgumentError, Option } from 'commander';
import { hasCode } from '@themisdb/base';
import { dateOrders, type Answers } from '@themisdb/files';
import { themisError } from '@themisdb/protocol';
import type { ThemisClient } from '@themisdb/client';
import { collectionNamed } from '../collection-name.ts';
import { connect, urlOf, withConnection, type ConnectionFlags } from '../connection.ts';
import {
  importFile,
  idempotencyRetentionMs,
  type SavedImportOptions,
  type ImportResult,
} from '../input/import-file.ts';
import {
  isSameFile,
  readState,
  removeState,
  stateVersion,
  type ImportState,
} from '../input/import-state.ts';
import {
  type FileFormat,
  fileFormats,
  formatOfName,
  isColumnar,
  type OpenSheet,
} from '../input/records.ts';
import { advanceSequences } from '../input/sequences.ts';
import { mustBeFile } from '../input/local-file.ts';
import { onInterrupt } from '../interrupt.ts';
import { Progress } from '../render/progress.ts';
import { plural } from '../render/words.ts';
import { describeError } from '../report-error.ts';
import { exitCodes, progressSink, type Terminal } from '../terminal.ts';
import type { Setup } from './index.ts';
import { isFolder, partsOf } from '../input/parquet-folder.ts';

interface ImportFlags extends ConnectionFlags, Answers {
  readonly collection?: string;
  readonly format?: FileFormat;
  readonly onDuplicate: SavedImportOptions['onDuplicate'];
  readonly create: boolean;
  readonly documents: boolean;
  readonly key?: string;
  readonly shardKey?: string;
  readonly null: readonly string[];
  readonly strings: boolean;
  readonly keepExtendedJson: boolean;
  readonly number: readonly string[];
  readonly text: readonly string[];
  readonly resume: boolean;
  readonly restart: boolean;
  readonly errorsMax: number;
  readonly chunk: number;
  readonly json: boolean;
}

export const setupImport: Setup = (command, terminal, fail) => {
  withConnection(command)
    .option('-c, --collection <name>', 'target table or collection (default: the file name)')
    .option(
      '--create',
      'unless it exists, create a table for CSV, workbooks, Parquet and Arrow, or a document collection for JSON',
      false,
    )
    .option('--documents', 'with --create: create a document collection for any format', false)
    .addOption(
      new Option(
        '-f, --format <format>',
        'input format; json is an array or a sequence of objects (default: from the file extension)',
      ).choices(fileFormats),
    )
    .option(
      '--shard-key <name>',
      'with --create: column or attribute whose value determines the shard of each record',
    )
    .option(
      '--key <name>',
      'column that becomes the primary key, or attribute that becomes the _key',
    )
    .addOption(
      new Option('--on-duplicate <action>', 'what to do if the _key already exists')
        .choices(['error', 'ignore', 'replace', 'update'])
        .default('error'),
    )
    .option(
      '--encoding <name>',
      'character encoding, such as windows-1252 (default: that of a byte order mark, or UTF-8)',
    )
    .option(
      '--keep-extended-json',
      'JSON: do not convert MongoDB values such as {"$date": …}',
      false,
    )
    .option('--null <text>', 'CSV: treat this text as null, such as NA (repeatable)', collect, [])
    .option(
      '--number <column>',
      'CSV: read this column as numbers, such as the price 3.10 (repeatable)',
      collect,
      [],
    )
    .option(
      '--text <column>',
      'CSV: read this column as text, such as postal codes (repeatable)',
      collect,
      [],
    )
    .option('--strings', 'CSV: keep every cell as text', false)
    .option('--pad-rows', 'CSV: fill rows that have too few cells with nulls', false)
    .option(
      '--delimiter <character>',
      'CSV: field delimiter (default: detected from the first rows)',
      delimiter,
    )
    .option('--quotes', 'CSV: cells may be enclosed in quotes (default, except for .tsv files)')
    .option('--no-quotes', 'CSV: quotes are part of the text')
    .option('--skip <lines>', 'CSV: number of lines above the header, such as a title', count)
    .option(
      '--header',
      'CSV: the first row has the names of the columns, even if it looks like data',
    )
    .option('--no-header', 'CSV: the first row is data')
    .option('--totals', 'CSV: skip the last row, which has sums')
    .option('--no-totals', 'CSV: the last row is data, even if it looks like sums')
    .option('--keep-empty-rows', 'CSV: load a row of empty cells as nulls, instead of skipping it')
    .addOption(
      new Option(
        '--date-order <order>',
        'order of day, month and year, for a column that leaves it open',
      ).choices(dateOrders),
    )
    .addOption(
      new Option('--decimal <mark>', 'decimal mark, for a column that leaves it open').choices([
        'point',
        'comma',
      ]),
    )
    .addOption(
      new Option(
        '--formula-guard <action>',
        'CSV: what to do with the apostrophes that an export puts before formulas',
      ).choices(['undo', 'keep']),
    )
    .option('--resume', 'resume an interrupted import of this file', false)
    .option('--restart', 'start an interrupted import of this file from the beginning', false)
    .option('--errors-max <count>', 'maximum number of failed records to show', wholeNumber, 20)
    .option('--chunk <bytes>', 'bytes of input to send per request', wholeNumber, 1_048_576)
    .option('--json', 'print the result as JSON', false)
    .addHelpText('after', helpText)
    .action(async (file: string, flags: ImportFlags) => {
      if (flags.shardKey !== undefined && !flags.create)
        command.error('error: a shard key is set when its collection is created; add --create');
      if (flags.documents && !flags.create) command.error('error: --documents needs --create');
      if (!isFolder(file)) mustBeFile(file);
      else if (partsOf(file).length === 0) throw refuse(`the folder ${file} has no Parquet files`);
      const before = stateOf(file, flags);
      const given = before?.choices ?? choicesOf(file, flags, terminal);
      const { url, namespace } = given;
      const client = connect({ ...flags, url: flags.url ?? url, namespace }, terminal);
      try {
        const choices = { ...given, collection: await collectionNamed(client, given.collection) };
        const created = flags.create
          ? await createIfAbsent(client, file, { choices, flags }, terminal)
          : undefined;
        let code: number = exitCodes.failed;
        try {
          code = report(
            await runImport(client, file, { choices, before, opened: created?.opened }, terminal),
            flags,
            terminal,
          );
        } finally {
          // An import that can be resumed still needs its target.
          if (created && code !== exitCodes.ok && readState(file) === undefined)
            await dropIfEmpty(client, choices.collection, terminal);
        }
        fail(code);
      } finally {
        await client.close();
      }
    });
};

const helpText = `
The options for CSV also apply to workbooks. An ambiguous file is refused with the option that settles it.
Invalid records are reported by line number, and the remaining records are loaded. Use --resume to
continue an interrupted import; every record is stored exactly once.

Examples:
  $ npx themisdb import films.jsonl --create
  $ npx themisdb import trips.parquet --create
  $ npx themisdb import airports.csv --key iata --create
  $ npx themisdb import flights.csv.gz --null NA --create
  $ npx themisdb import flights.csv.gz --resume`;

function wholeNumber(text: string): number {
  if (!/^[1-9]\d{0,8}$/.test(text)) throw new InvalidArgumentError('Give a whole number above 0.');
  return Number(text);
}

function count(text: string): number {
  return text === '0' ? 0 : wholeNumber(text);
}

function collect(text: string, before: readonly string[]): string[] {
  return [...before, text];
}

function delimiter(text: string): string {
  const character = text === '\\t' || text === 'tab' ? '\t' : text;
  if (character.length === 1 && !'"\r\n'.includes(character)) return character;
  throw new InvalidArgumentError('Give one character, or tab.');
}

interface Plan {
  readonly choices: SavedImportOptions;
  readonly before: ImportState<SavedImportOptions> | undefined;
  readonly opened: OpenSheet | undefined;
}

async function runImport(
  client: ThemisClient,
  file: string,
  plan: Plan,
  terminal: Terminal,
): Promise<ImportResult> {
  const name = plan.choices.collection;
  const progress = new Progress(progressSink(terminal), 'records');
  let hasStarted = false;
  let isStopping = false;
  const release = onInterrupt(() => {
    isStopping = true;
    terminal.stderr.write('\nstopping after the records in flight …\n');
  });
  const watcher = {
    started(notes: readonly string[], done: { records: number; fraction: number }): void {
      hasStarted = true;
      for (const note of notes) terminal.stderr.write(`${note}\n`);
      progress.start(done.records, done.fraction);
    },
    progressed: (records: number, fraction: number) => progress.update(records, fraction),
    isStopping: () => isStopping,
  };
  try {
    const result = await importFile(file, client.collection(name), { ...plan, watcher });
    progress.end();
    const notes = await advanceSequences(client, await client.collection(name).info());
    return { ...result, warnings: [...result.warnings, ...notes] };
  } catch (error) {
    if (!hasCode(error, 'COLLECTION_NOT_FOUND')) throw error;
    throw hasStarted ? collectionGone(name, file, error) : noCollection(name, error);
  } finally {
    release();
  }
}

/**
 * Returns the state of an interrupted import. The user must choose explicitly between resuming and
 * restarting.
 */
function stateOf(file: string, flags: ImportFlags): ImportState<SavedImportOptions> | undefined {
  if (flags.restart) removeState(file);
  const state = readState<SavedImportOptions>(file);
  if (!flags.resume) {
    if (state === undefined) return undefined;
    const { lines } = state.totals;
    throw refuse(
      `the last import of ${file} was interrupted after ${plural(lines, 'record')}; continue with --resume, or start over with --restart, which keeps the records already loaded`,
    );
  }
  if (state === undefined) throw refuse(`no import of ${file} was interrupted; omit --resume`);
  if (state.version !== stateVersion)
    throw refuse(
      `another version of ThemisDB began the import of ${file}; resume it with that version, or empty the collection and start over with --restart`,
    );
  if (!isSameFile(file, state))
    throw refuse(`${file} has changed since its import was interrupted; start over with --restart`);
  if (state.isUncertain && Date.now() - state.savedMs > idempotencyRetentionMs)
    throw refuse(
      `the import of ${file} was interrupted more than a day ago, so the server no longer knows which records it stored after the first ${state.done}; empty the collection and start over with --restart`,
    );
  return state;
}

function refuse(message: string): Error {
  return themisError('INVALID_FIELD', { message });
}

function choicesOf(file: string, flags: ImportFlags, terminal: Terminal): SavedImportOptions {
  const format = isFolder(file) ? 'parquet' : (flags.format ?? formatOfName(file));
  if (format === undefined)
    throw refuse(
      `cannot infer the format from the name ${file}; specify --format csv, json, jsonl, xlsx, parquet or arrow`,
    );
  if (isColumnar(format) && /\.gz$/i.test(file))
    throw refuse(`decompress ${file} before importing it`);
  if (
    isColumnar(format) &&
    (flags.strings || [...flags.null, ...flags.number, ...flags.text].length > 0)
  )
    throw refuse(
      `${file} declares the types of its columns; omit --null, --number, --text and --strings`,
    );
  const stem = basename(file)
    .replace(/\.gz$/i, '')
    .replace(/\.[^.]*$/, '');
  return {
    url: urlOf(flags, terminal),
    namespace: flags.namespace ?? 'default',
    collection: flags.collection ?? stem.replaceAll(/[^\w-]/g, '_').replace(/^(?![A-Za-z_])/, '_'),
    format,
    encoding: flags.encoding,
    delimiter: flags.delimiter,
    quotes: flags.quotes,
    nulls: flags.null,
    strings: flags.strings,
    skip: flags.skip,
    header: flags.header,
    totals: flags.totals,
    dateOrder: flags.dateOrder,
    decimal: flags.decimal,
    formulaGuard: flags.formulaGuard,
    keepEmptyRows: flags.keepEmptyRows,
    padRows: flags.padRows,
    keepExtendedJson: flags.keepExtendedJson,
    columnTypes: { number: flags.number, text: flags.text },
    key: flags.key,
    chunkBytes: flags.chunk,
    onDuplicate: flags.onDuplicate,
    errorsMax: flags.errorsMax,
  };
}

/** Returns undefined if the target exists already. */
async function createIfAbsent(
  client: ThemisClient,
  file: string,
  { choices, flags }: { readonly choices: SavedImportOptions; readonly flags: ImportFlags },
  terminal: Terminal,
): Promise<{ readonly opened?: OpenSheet | undefined } | undefined> {
  const { collection: name, format } = choices;
  const { shardKey } = flags;
  const existing = (await client.collections()).find((each) => each.name === name);
  if (existing !== undefined) {
    if (shardKey === undefined || existing.shardKey === shardKey) return undefined;
    throw refuse(`${name} exists already, and its shard key is not ${shardKey}`);
  }
  if (flags.documents || format === 'json' || format === 'jsonl') {
    const spec = { name, ...(shardKey !== undefined && { shardKey }) };
    await client.createCollection(spec, { ifNotExists: true });
    return {};
  }
  // Only a new table needs the keywords of SQL, which take time to load.
  const { tableFor } = await import('../input/new-table.ts');
  const { definition, notes, opened } = await tableFor(file, choices, shardKey);
  await client.sql(definition);
  (flags.json ? terminal.stderr : terminal.stdout).write(`${definition}\n`);
  for (const note of notes) terminal.stderr.write(`${note}\n`);
  return { opened };
}

/** An empty table would keep the next attempt from creating one with other columns. */
async function dropIfEmpty(client: ThemisClient, name: string, terminal: Terminal): Promise<void> {
  try {
    const first = await client.query('FOR row IN @@name LIMIT 1 RETURN 1', { '@name': name }).all();
    if (first.length > 0) return;
    await client.collection(name).drop();
    terminal.stderr.write(`nothing was loaded, so ${name} was dropped again\n`);
  } catch (error) {
    // This must not hide the failure of the import.
    terminal.stderr.write(`${name} may remain empty: ${describeError(error)}\n`);
  }
}

function noCollection(name: string, cause: unknown): Error {
  return themisError('COLLECTION_NOT_FOUND', {
    message: `there is no collection "${name}"; add --create to create it, or choose another with --collection`,
    cause,
  });
}

function collectionGone(name: string, file: string, cause: unknown): Error {
  return themisError('COLLECTION_NOT_FOUND', {
    message: `collection "${name}" was removed while ${file} was being imported; to load the whole file again, run the import with --create --restart`,
    cause,
  });
}

function report(
  { totals, warnings, isComplete }: ImportResult,
  flags: ImportFlags,
  terminal: Terminal,
): number {
  const { errors, failed } = totals;
  for (const remark of warnings) terminal.stderr.write(`${remark}\n`);
  if (flags.json) terminal.stdout.write(JSON.stringify(totals) + '\n');
  else {
    for (const { line, error } of errors)
      terminal.stderr.write(`line ${line}: ${error.code}: ${error.message}\n`);
    if (failed > errors.length)
      terminal.stderr.write(`… and ${plural(failed - errors.length, 'more failure')}\n`);
    const counts = (['created', 'updated', 'ignored', 'failed'] as const)
      .filter((name) => totals[name] > 0)
      .map((name) => `${totals[name].toLocaleString('en')} ${name}`);
    terminal.stdout.write(
      `${plural(totals.lines, 'record')}: ${counts.join(', ') || 'nothing to do'}\n`,
    );
  }
  if (!isComplete) {
    terminal.stderr.write(`interrupted; to continue, run the import again with --resume\n`);
    return exitCodes['interrupted']!;
  }
  return failed > 0 ? exitCodes['failed']! : exitCodes['ok']!;
}
