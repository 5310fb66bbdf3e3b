import {
  ArrowReader,
  ColumnInference,
  documentWriter,
  endOfStream,
  textDecimals,
  type DocumentColumn,
} from '@themisdb/arrow';
import { concatBytes, isObject, utf8Decode, type Value } from '@themisdb/base';
import { parseJson } from '@themisdb/client';
import {
  columnOfAttribute,
  errorFromProblem,
  stringifyLosslessly,
  themisError,
  type CollectionBody,
  type ColumnBody,
  type Problem,
} from '@themisdb/protocol';
import type { FileFormat } from '../input/records.ts';
import type { RowWriter } from './row-writers.ts';
import { Spool } from './spool.ts';
import type { Target } from './target.ts';

const rowGroupBytesMax = 64 * 1024 * 1024;
const columnsMax = 1_600;

/** The query that exports a collection with its SQL types, if it is a table. */
export function tableQuery(
  collection: CollectionBody,
  fields: readonly string[] | undefined,
): string | undefined {
  const { sql } = collection;
  if (sql === undefined || collection.model !== 'relational') return undefined;
  const quoted = (name: string): string => `"${name.replaceAll('"', '""')}"`;
  return `SELECT ${fields?.map(columnOfAttribute).map(quoted).join(', ') ?? '*'} FROM ${quoted(sql.schema)}.${quoted(sql.name)}`;
}

/** Writes an Arrow stream as it is, or as Parquet. Returns notes for the user. */
export async function writeColumnar(
  stream: AsyncIterable<Uint8Array>,
  format: FileFormat,
  target: Target,
  onRows?: (count: number) => void,
): Promise<string[]> {
  const reader = new ArrowReader();
  async function* messages(): AsyncGenerator<Uint8Array> {
    for await (const chunk of stream) {
      if (format === 'arrow') await target.write(chunk);
      for (const { message, length } of reader.push(chunk)) {
        onRows?.(length);
        yield message;
      }
    }
    // The server ends a failed stream with a line of JSON.
    if (reader.rest[0] === 0x0a) {
      const problem = parseJson(utf8Decode(reader.rest)) as Problem;
      throw errorFromProblem(problem, problem.status);
    }
    reader.finish();
  }
  const batches = messages();
  if (format === 'parquet') await writeParquet(batches, reader, target);
  else while ((await batches.next()).done !== true);
  return textDecimals(reader.fields!).map(
    (name) =>
      `${name} is a numeric without a precision, and was written as text; for a decimal, cast it to a type such as numeric(38, 6)`,
  );
}

async function writeParquet(
  messages: AsyncGenerator<Uint8Array>,
  reader: ArrowReader,
  target: Target,
): Promise<void> {
  const parquet = await import('parquet-wasm/node');
  const properties = new parquet.WriterPropertiesBuilder()
    .setCompression(parquet.Compression.ZSTD)
    .setMaxRowGroupBytes(rowGroupBytesMax)
    .build();
  const tableOf = (...batches: Uint8Array[]) =>
    parquet.Table.fromIPCStream(concatBytes(reader.schemaMessage, ...batches, endOfStream));
  let next = await messages.next();
  if (next.done === true) return target.write(parquet.writeParquet(tableOf(), properties));
  let failure: Error | undefined;
  const input = new ReadableStream({
    async pull(controller) {
      if (next.done === true || failure !== undefined) return controller.close();
      try {
        const table = tableOf(next.value);
        controller.enqueue(table.recordBatch(0));
        table.free();
        next = await messages.next();
      } catch (error) {
        // The encoder would not pass the error on.
        failure = error as Error;
        controller.close();
      }
    },
  });
  for await (const bytes of await parquet.transformParquetStream(input, properties))
    if (failure === undefined) await target.write(bytes as Uint8Array);
  if (failure !== undefined) throw failure;
}

/** Writes documents. They are spooled until the end, because any of them may add a column or change its type. */
export function columnarWriter(
  target: Target,
  format: FileFormat,
  fields: readonly string[] | undefined,
  declared: readonly ColumnBody[] = [],
): RowWriter {
  const [spool, inference] = [new Spool(), new ColumnInference()];
  for (const name of fields ?? declared.map((column) => column.name)) inference.add(name, null);
  async function* stream(): AsyncIterable<Uint8Array> {
    const columns = inference.columns.map(
      (column) =>
        (declared.find(({ name }) => name === column.name) as DocumentColumn | undefined) ?? column,
    );
    const writer = documentWriter(
      columns.length === 0 ? [{ name: '_key', type: 'string' }] : columns,
    );
    yield writer.schema;
    for await (const line of spool.read())
      for (const batch of writer.add([parseJson(line) as Value])) yield batch;
    yield concatBytes(writer.flush(), endOfStream);
  }
  return {
    async write(rows) {
      const records = (rows as readonly Value[]).map((row) =>
        isObject(row) ? row : { value: row },
      );
      for (const record of records)
        for (const [name, value] of Object.entries(record)) inference.add(name, value);
      if (inference.columns.length > columnsMax)
        throw themisError('LIMIT_EXCEEDED', {
          message: `the rows have more than ${columnsMax} different attributes; select some with --fields, or export JSONL`,
        });
      await spool.add(records.map(stringifyLosslessly));
    },
    finish: () => writeColumnar(stream(), format, target),
    discard: () => spool.discard(),
  };
}
