import { randomUUID } from 'node:crypto';
import { isThemisError, prefetch, ThemisError } from '@themisdb/base';
import { shortenedNames, themisError, type ImportResponse } from '@themisdb/protocol';
import type { Collection, ImportOptions } from '@themisdb/client';
import { chunksOf, type Chunk } from './chunks.ts';
import { removeState, stateVersion, writeState, type ImportState } from './import-state.ts';
import { openRecords, type OpenSheet, type ReadOptions } from './records.ts';
import { parentsFirst } from './parents-first.ts';
import { stampOf } from './parquet-folder.ts';

/** The options of an import. They are saved with its state, so that `--resume` needs no other flag. */
export interface SavedImportOptions extends ReadOptions {
  readonly url: string;
  readonly namespace: string;
  readonly collection: string;
  readonly onDuplicate: NonNullable<ImportOptions['onDuplicate']>;
  readonly errorsMax: number;
  readonly chunkBytes: number;
}

export interface ImportWatcher {
  started(notes: readonly string[], done: { records: number; fraction: number }): void;
  /** Reports progress. `records` includes the records of earlier runs. */
  progressed(records: number, fraction: number): void;
  /** Polled after each request. Returning true stops the import. */
  isStopping(): boolean;
}

export interface ImportResult {
  readonly warnings: readonly string[];
  readonly totals: ImportResponse;
  readonly isComplete: boolean;
}

/** How long the server retains idempotency records, minus a safety margin of one hour. */
export const idempotencyRetentionMs: number = 23 * 60 * 60 * 1000;

/**
 * Imports a file into a collection, one chunk per request. Each request has an idempotency key, and a resumed
 * import sends the same keys again. Every record is therefore stored exactly once, no matter where the
 * previous run was interrupted.
 */
export async function importFile(
  file: string,
  collection: Collection,
  run: {
    readonly choices: SavedImportOptions;
    readonly before: ImportState<SavedImportOptions> | undefined;
    readonly opened?: OpenSheet | undefined;
    readonly watcher: ImportWatcher;
  },
): Promise<ImportResult> {
  const { choices, before, watcher } = run;
  const info = await collection.info();
  if (before !== undefined && before.collectionId !== info.id) throw isAnother(info.name, file);
  // A table derives its keys itself.
  const given = choices.key ?? '';
  const column = shortenedNames([given]).get(given) ?? given;
  const key = info.sql?.primaryKey?.includes(column) === true ? undefined : choices.key;
  const records = parentsFirst(
    await openRecords(file, { ...choices, key }, info, run.opened),
    info,
  );
  const { size, mtimeMs } = stampOf(file);
  const id = before?.id ?? randomUUID();
  const totals = mutable(before?.totals ?? nothing);
  let done = before?.done ?? 0;
  const save = (isUncertain: boolean): void =>
    writeState(file, {
      version: stateVersion,
      id,
      choices,
      collectionId: info.id,
      fileBytes: size,
      fileMtimeMs: mtimeMs,
      done,
      totals,
      isUncertain,
      savedMs: Date.now(),
    });
  watcher.started(records.notes, {
    records: totals.lines,
    fraction: records.fractionAt(done),
  });
  save(true);
  let isSent = false;
  try {
    const { chunkRecordsMax } = records;
    const chunks = chunksOf(records.read(), { ...choices, start: done, chunkRecordsMax });
    for await (const chunk of prefetch(chunks)) {
      isSent = true;
      const response = await send(collection, chunk, {
        ...choices,
        key: records.keyFrom,
        idempotencyKey: `import ${id} from ${done}`,
      });
      add(totals, response, chunk, choices.errorsMax);
      done += chunk.lines.length + chunk.refused.length;
      const isStopping = watcher.isStopping();
      save(!isStopping);
      watcher.progressed(totals.lines, records.fractionAt(done));
      if (isStopping) return { totals, warnings: records.warnings(), isComplete: false };
    }
  } catch (error) {
    if (isSent || before !== undefined) throw withResumeHint(error, totals.lines);
    // The file cannot be read at all, so there is nothing to resume.
    removeState(file);
    throw error;
  }
  removeState(file);
  return { totals, warnings: records.warnings(), isComplete: true };
}

function isAnother(name: string, file: string): Error {
  return themisError('INVALID_FIELD', {
    message: `collection "${name}" was removed and recreated since the import of ${file} was interrupted; start over with --restart`,
  });
}

const nothing: ImportResponse = {
  lines: 0,
  created: 0,
  updated: 0,
  ignored: 0,
  failed: 0,
  errors: [],
};

async function send(
  collection: Collection,
  { ndjson }: Chunk,
  { onDuplicate, key, idempotencyKey, errorsMax }: ImportOptions,
): Promise<ImportResponse> {
  if (ndjson.length === 0) return nothing;
  return collection.import(ndjson, { onDuplicate, key, idempotencyKey, errorsMax });
}

type Totals = { -readonly [K in keyof ImportResponse]: ImportResponse[K] };

function mutable(totals: ImportResponse): Totals {
  return { ...totals };
}

/** Adds a request's result to the totals, converting request line numbers to file line numbers. */
function add(total: Totals, response: ImportResponse, chunk: Chunk, errorsMax: number): void {
  const refused = chunk.refused.length;
  total.lines += response.lines + refused;
  total.created += response.created;
  total.updated += response.updated;
  total.ignored += response.ignored;
  total.failed += response.failed + refused;
  if (total.errors.length >= errorsMax) return;
  const moved = response.errors.map(({ line, error }) => ({ line: chunk.lines[line - 1]!, error }));
  const errors = [...moved, ...chunk.refused].sort((a, b) => a.line - b.line);
  total.errors = [...total.errors, ...errors].slice(0, errorsMax);
}

function withResumeHint(error: unknown, records: number): unknown {
  if (!isThemisError(error)) return error;
  const { code, kind, message, details } = error;
  const stored =
    records === 0 ? '' : ` ${records.toLocaleString('en')} records were loaded before.`;
  return new ThemisError({
    code,
    kind,
    message: `${message}.${stored} To continue, run the import again with --resume`,
    details,
    cause: error,
  });
}
