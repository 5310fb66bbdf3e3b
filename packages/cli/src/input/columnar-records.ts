import { once } from 'node:events';
import { open } from 'node:fs/promises';
import { Worker } from 'node:worker_threads';
import { ArrowReader, leavesOf, jsonRows, readArrowFile, type RecordBatch } from '@themisdb/arrow';
import {
  cellJson,
  ColumnType,
  declaredKind,
  declaredTypes,
  recordOf,
  type FileRecord,
  type Records,
} from '@themisdb/files';
import {
  attributeFor,
  itemErrorToBody,
  themisError,
  type CollectionBody,
  type ColumnBody,
} from '@themisdb/protocol';
import { commonTypeOf, sqlTypeOf } from './arrow-types.ts';
import { SqlStrings, takesSqlNotation } from './column-cells.ts';
import type { ParquetMessage } from './parquet-worker.ts';
import { partsOf, type Part } from './parquet-folder.ts';
import type { ImportedFile, ReadOptions } from './records.ts';

/** Record batches, each with the share of the file that ends with it. */
type Batches = AsyncIterable<[RecordBatch, number]>;

const rowLengthMax = 128 * 1024 * 1024;

/** Opens a Parquet or Arrow file, or a folder of Parquet files. Its rows count as lines. */
export async function openColumnar(
  path: string,
  options: ReadOptions,
  { columns }: CollectionBody,
): Promise<Omit<ImportedFile, 'keyFrom'>> {
  const warnings = new Set<string>();
  const warn = (message: string): void => void warnings.add(message);
  const strings = new SqlStrings(columns ?? [], warn);
  // Only text that goes into a column of dates or numbers has a notation to decide.
  const surveyed = (columns ?? []).filter((column) => declaredKind(column) !== undefined);
  let surveyedRows = 0;
  for (const part of surveyed.length > 0 ? partsOf(path) : [])
    for await (const [batch] of batchesOf(part.path, options.format)) {
      const texts = columnsGivenAsText(batch, surveyed);
      if (texts.size === 0) break;
      if (batch.length === 0) continue;
      const rowAt = jsonRows(batch, columns, rowLengthMax, warn);
      for (let i = 0; i < batch.length; i++) {
        const row = rowAt(i);
        surveyedRows++;
        if (typeof row === 'string') strings.survey(row, surveyedRows, texts);
      }
    }
  let rowsEstimate = Infinity;
  async function* read(): Records {
    let rows = 0;
    for await (const [batch, fraction, { partition }] of batchesOf(path, options.format)) {
      if (batch.length === 0) continue;
      rowsEstimate = (rows + batch.length) / fraction;
      const members = partitionMembers(partition, batch, columns);
      const rowAt = jsonRows(batch, columns, rowLengthMax, warn);
      const texts = columnsGivenAsText(batch, columns);
      const recordAt = (i: number, line: number): FileRecord => {
        const given = rowAt(i);
        if (typeof given !== 'string') return { line, error: itemErrorToBody(given) };
        return recordOf(line, () => {
          const row = texts.size > 0 ? strings.convert(given, texts) : given;
          return members === '' ? row : `{${members}${row === '{}' ? '' : ','}${row.slice(1)}`;
        });
      };
      // A small batch can expand to a lot of text.
      for (let i = 0; i < batch.length;) {
        const records: FileRecord[] = [];
        for (let length = 0; i < batch.length && length < 65_536; i++) {
          records.push(recordAt(i, ++rows));
          length += records.at(-1)!.json?.length ?? 100;
        }
        yield records;
      }
    }
  }
  return {
    notes: strings.decide(options),
    warnings: () => [...warnings],
    fractionAt: (rows) => rows / rowsEstimate,
    read,
  };
}

/** SQL reads a shape from the hexadecimal digits of its WKB, to which bytes are converted. */
function columnsGivenAsText(batch: RecordBatch, columns: readonly ColumnBody[] = []): Set<string> {
  const names = batch.columns.map(({ field }) => field.name);
  const kinds = new Map(
    batch.columns.map(({ field }) => [attributeFor(field.name, columns, names), field.kind]),
  );
  const texts = columns.filter(takesSqlNotation).filter(({ name, sql }) => {
    const isShape = sql!.type === 'geography' || sql!.type === 'geometry';
    return kinds.get(name) === 'text' || (isShape && kinds.get(name) === 'binary');
  });
  return new Set(texts.map(({ name }) => name));
}

/** The columns of a file or a folder, with their types in SQL. */
export async function columnarColumns(
  path: string,
  format: string,
): Promise<{ name: string; type: string }[]> {
  const partitions = new Map<string, ColumnType>();
  for (const [name, text] of partsOf(path).flatMap(({ partition }) => partition)) {
    if (!partitions.has(name)) partitions.set(name, new ColumnType());
    if (!nulls.has(text)) partitions.get(name)!.add(text, false);
  }
  // The values in the names of folders are read only as integers or as text.
  const types = new Map<string, string>(
    [...partitions].map(([name, { type }]) => [name, type === 'bigint' ? type : 'text']),
  );
  // The files of a folder can differ, if the program that wrote them has changed.
  const declared = new Map<string, string>();
  for (const part of partsOf(path))
    for await (const [{ columns }] of batchesOf(part.path, format)) {
      for (const { field } of columns) {
        if (field.kind === 'null' && declared.has(field.name)) continue;
        const own = sqlTypeOf(field);
        const before = declared.get(field.name) ?? own;
        const type = commonTypeOf(before, own);
        if (type === undefined)
          throw themisError('INVALID_FIELD', {
            message: `column ${field.name} is ${own} in ${part.path}, but ${before} in an earlier file; create the table first, or add --documents`,
          });
        types.set(field.name, type);
        if (field.kind !== 'null') declared.set(field.name, type);
      }
      break;
    }
  return [...types].map(([name, type]) => ({ name, type }));
}

async function* batchesOf(
  path: string,
  format: string,
): AsyncIterable<[RecordBatch, number, Part]> {
  const parts = partsOf(path);
  const read = format === 'parquet' ? parquetBatches : arrowBatches;
  for (const [i, part] of parts.entries())
    for await (const [batch, fraction] of read(part.path))
      yield [batch, (i + fraction) / parts.length, part];
}

const nulls = new Set(['__HIVE_DEFAULT_PARTITION__']);

/** Returns the JSON members for the values in the names of folders, which are read like the cells of a CSV file. */
function partitionMembers(
  partition: Part['partition'],
  batch: RecordBatch,
  columns: CollectionBody['columns'] = [],
): string {
  const types = declaredTypes({ columns });
  return partition
    .filter(([name]) => batch.columns.every(({ field }) => field.name !== name))
    .map(
      ([name, text]) =>
        `${JSON.stringify(name)}:${nulls.has(text) ? 'null' : cellJson(text, types.get(name) ?? 'any')}`,
    )
    .join();
}

async function* arrowBatches(path: string): Batches {
  const file = await open(path);
  try {
    const reader = new ArrowReader();
    yield* readArrowFile(
      {
        size: (await file.stat()).size,
        read: async (start, length) =>
          (await file.read(Buffer.alloc(length), 0, length, start)).buffer,
      },
      reader,
    );
    yield [reader.emptyBatch(), 1];
  } finally {
    await file.close();
  }
}

/** A damaged file can crash the decoder, which therefore has a thread of its own. */
async function* parquetBatches(path: string): Batches {
  // A worker cannot load TypeScript, so the sources use the compiled file too.
  const script = new URL('../../dist/input/parquet-worker.js', import.meta.url);
  const worker = new Worker(script, { execArgv: [], workerData: path, stderr: true });
  const unreadable = (reason: string): Error =>
    themisError('BAD_REQUEST', {
      message: `${path} is damaged, or is not a Parquet file (${reason.includes('RuntimeError') ? 'its data cannot be decoded' : reason.slice(0, 200)}); write or copy it again`,
    });
  let crash: unknown;
  worker.on('error', (error) => (crash = error));
  try {
    for (let rows = 0; ;) {
      if (crash !== undefined) throw unreadable(String(crash));
      worker.postMessage('next');
      const [{ stream, rowsTotal, extensions, shapes, variant }] = (await once(
        worker,
        'message',
      ).catch((error: unknown) => {
        throw unreadable(String(error));
      })) as [ParquetMessage];
      if (variant !== undefined)
        throw themisError('INVALID_FIELD', {
          message: `column ${variant} has the Parquet type VARIANT, which cannot be imported; write it as JSON`,
        });
      if (stream === undefined) {
        if (rows === rowsTotal) return;
        throw unreadable(`it has ${rows} of ${rowsTotal} rows`);
      }
      const reader = new ArrowReader();
      const batches = [...reader.push(stream)];
      for (const batch of batches.length > 0 ? batches : [reader.emptyBatch()]) {
        addExtensions(batch, extensions);
        for (const { field } of batch.columns)
          field.extension = shapes.get(field.name) ?? field.extension;
        yield [batch, (rows += batch.length) / Math.max(1, rowsTotal)];
      }
    }
  } finally {
    await worker.terminate();
  }
}

function addExtensions({ columns }: RecordBatch, extensions: ParquetMessage['extensions']): void {
  for (const [i, leaf] of columns.flatMap(({ field }) => leavesOf(field)).entries()) {
    leaf.extension ??= extensions[i];
    // The decoder drops the months.
    if (extensions[i] === 'parquet.interval')
      throw themisError('INVALID_FIELD', {
        message: `column ${leaf.name} has the Parquet type INTERVAL, which cannot be imported; write it as text`,
      });
  }
}
