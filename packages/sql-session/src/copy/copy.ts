// COPY FROM STDIN runs as a series of INSERTs in one transaction, and COPY TO STDOUT as a SELECT.

import {
  isThemisError,
  throwIfAborted,
  type Abortable,
  type Awaitable,
  type Value,
} from '@themisdb/base';
import { sqlSchemaOf } from '@themisdb/models';
import { mustRelation, sqlTree, tableColumns, type TableColumn } from '@themisdb/query';
import {
  enumOf,
  qualifiedName,
  quoteIdentifier,
  sqlError,
  sqlstateOf,
  toSqlError,
  unsupported,
  type ParsedStatement,
  type pg,
  type SqlType,
} from '@themisdb/sql';
import type { Executor } from '../statement/executor.ts';
import type { SqlRow } from '../statement/statement.ts';
import type { SqlScope } from '../system-catalog/scope.ts';
import type { SessionCatalog } from '../system-catalog/session-catalog.ts';
import { binaryHeader, BinaryReader, binaryRow, binaryTrailer } from './copy-binary.ts';
import {
  copyFormatOf,
  lineWriter,
  RecordReader,
  withForcedColumns,
  type CopyFormat,
  type Fields,
} from './copy-format.ts';
import { optionsOf } from '../ddl/ddl-context.ts';
import { Portal, type SessionStatement } from '../statement/portal.ts';
import type { TransactionBlock } from '../statement/transaction-block.ts';

/** The COPY subprotocol of a connection. */
export interface CopyChannel {
  receive(columns: number, isBinary: boolean, signal: Abortable): AsyncIterable<Uint8Array>;
  send(
    columns: number,
    isBinary: boolean,
    batches: AsyncIterable<readonly (string | Uint8Array)[]>,
  ): Promise<void>;
}

/** The parts of a session that COPY needs. */
export interface CopyTarget extends Pick<SqlScope, 'context' | 'session'> {
  readonly catalog: SessionCatalog;
  readonly block: TransactionBlock;
  readonly copyChannel: CopyChannel | undefined;
  prepare(text: string, declared: readonly (SqlType | undefined)[]): Awaitable<SessionStatement>;
  prepareParsed(
    source: string,
    parsed: ParsedStatement,
    declared: readonly (SqlType | undefined)[],
  ): Awaitable<SessionStatement>;
  readonly executor: Executor;
}

type FormatFor = (columns: readonly { readonly name: string }[]) => CopyFormat;

const batchRowsMax = 1_000;
const batchBytesMax = 2 ** 20;

/** Runs a COPY, and returns its command tag. */
export async function copy(
  target: CopyTarget,
  source: string,
  parsed: ParsedStatement,
  statement: pg.CopyStmt,
  signal: Abortable,
): Promise<string> {
  const { relation, query, attlist, filename, whereClause, is_from: isFrom } = statement;
  if (filename !== undefined)
    throw unsupported('COPY with a file or program of the server', "Use psql's \\copy.");
  if (whereClause !== undefined)
    throw unsupported('WHERE in COPY FROM', 'Filter the rows in the client.');
  const plain = copyFormatOf(optionsOf(statement.options));
  const formatFor: FormatFor = (columns) => withForcedColumns(plain, statement, columns);
  if (query !== undefined)
    return copyTo(
      target,
      await target.prepareParsed(source, { ...parsed, tree: query }, []),
      formatFor,
      signal,
    );
  const { session } = target;
  await session.database.store.syncCatalog();
  const { catalog, namespace } = session;
  const collection = mustRelation(relation!, { catalog, namespace, ...target.catalog.path });
  const all = tableColumns(collection);
  const columns =
    attlist === undefined
      ? all.filter(
          ({ isHidden, isReadOnly, spec }) =>
            isHidden !== true && isReadOnly !== true && spec?.generated === undefined,
        )
      : sqlTree.namesOf(attlist).map((name) => {
          const column = all.find((each) => each.name === name);
          if (column !== undefined) return column;
          throw sqlError(
            '42703',
            `column "${name}" of relation "${relation!.relname}" does not exist`,
          );
        });
  const [table, list] = [
    qualifiedName(relation!.relname!, sqlSchemaOf(collection)),
    columns.map(({ name }) => quoteIdentifier(name)).join(', '),
  ];
  if (isFrom !== true)
    return copyTo(
      target,
      await target.prepare(`SELECT ${list} FROM ${table}`, []),
      formatFor,
      signal,
    );
  const format = formatFor(columns);
  if (columns.length === 0)
    throw unsupported('COPY into a table without columns', 'Use INSERT … DEFAULT VALUES.');
  const values = columns
    .map(
      ({ type }, i) => `c${i}::${qualifiedName(type.name, enumOf(type)?.schema ?? 'pg_catalog')}`,
    )
    .join(', ');
  const arrays = `unnest(${columns.map((_, i) => `$${i + 1}::text[]`).join(', ')}) AS copied (${columns.map((_, i) => `c${i}`).join(', ')})`;
  const insert = await target.prepare(
    `INSERT INTO ${table} (${list}) OVERRIDING SYSTEM VALUE SELECT ${values} FROM ${arrays}`,
    [],
  );
  return copyFrom(
    target,
    { insert, columns, name: relation!.relname!, collection: collection.name },
    format,
    signal,
  );
}

/** Runs a statement as part of the COPY. */
async function* batchesOf(
  target: CopyTarget,
  statement: SessionStatement,
  params: readonly Value[],
  signal: Abortable,
): AsyncGenerator<readonly SqlRow[], void> {
  throwIfAborted(signal);
  const portal = new Portal(statement, params);
  const cancel = (): void => portal.cancellation.abort(signal.reason);
  signal.addEventListener('abort', cancel);
  try {
    for (let rows; (rows = await target.executor.fetch(portal, batchRowsMax)) !== undefined;)
      yield rows;
  } finally {
    signal.removeEventListener('abort', cancel);
    portal.close();
  }
}

async function copyTo(
  target: CopyTarget,
  select: SessionStatement,
  formatFor: FormatFor,
  signal: Abortable,
): Promise<string> {
  const { columns } = select.prepared;
  if (columns === undefined) throw sqlError('0A000', 'COPY query must have a RETURNING clause');
  const format = formatFor(columns);
  const lineOf = lineWriter(format);
  let count = 0;
  // Clients expect the header in the same message as the first row, or as the trailer.
  async function* binaryRows(): AsyncGenerator<Uint8Array[], void> {
    for await (const rows of batchesOf(target, select, [], signal))
      yield rows.map((row) => binaryRow(row, columns!, count++ === 0 ? binaryHeader : undefined));
    yield [count === 0 ? Uint8Array.of(...binaryHeader, ...binaryTrailer) : binaryTrailer];
  }
  async function* lines(): AsyncGenerator<string[], void> {
    if (format.hasHeader)
      yield [lineWriter({ ...format, forced: {} })(columns!.map(({ name }) => name))];
    for await (const rows of batchesOf(target, select, [], signal)) {
      count += rows.length;
      yield rows.map((row) =>
        lineOf(
          row.map((value, i) =>
            value === null ? null : columns![i]!.type.output(value, target.context),
          ),
        ),
      );
    }
  }
  await target.copyChannel!.send(
    columns.length,
    format.isBinary,
    format.isBinary ? binaryRows() : lines(),
  );
  return `COPY ${count}`;
}

interface Destination {
  /** Takes one array of texts for each column. */
  readonly insert: SessionStatement;
  readonly columns: readonly TableColumn[];
  readonly name: string;
  readonly collection: string;
}

interface Line {
  readonly fields: Fields;
  readonly line: number;
}

async function copyFrom(
  target: CopyTarget,
  { insert, columns, name, collection }: Destination,
  format: CopyFormat,
  signal: Abortable,
): Promise<string> {
  const reader = format.isBinary
    ? new BinaryReader(columns, target.context)
    : new RecordReader(format);
  const batch: Line[] = [];
  let [count, bytes, isHeader] = [0, 0, format.hasHeader];
  const at = (error: unknown, place: string): unknown => {
    if (!isThemisError(error) || error.details['context'] !== undefined || signal.aborted)
      return error;
    const { sqlstate, message, ...facts } = toSqlError(error);
    return sqlError(sqlstate, message, { ...facts, context: `COPY ${name}, ${place}` });
  };
  const write = async (rows: readonly Line[]): Promise<void> => {
    try {
      for await (const _ of batchesOf(
        target,
        insert,
        columns.map((_, i) => rows.map(({ fields }) => fields[i]!)),
        signal,
      ));
    } catch (error) {
      const isDataError = /^2[23]/.test(sqlstateOf(error));
      if (isDataError && rows.length > 1) {
        // The INSERT does not know the line, so bisect the batch. One of its halves fails again.
        await write(rows.slice(0, rows.length >> 1));
        await write(rows.slice(rows.length >> 1));
      }
      for (const { fields, line } of isDataError ? rows : [])
        columns.forEach((column, i) => {
          try {
            if (fields[i] !== null) column.type.input(fields[i]!, target.context);
          } catch (invalid) {
            throw at(invalid, `line ${line}, column ${column.name}: "${fields[i]!.slice(0, 100)}"`);
          }
        });
      const [first, last] = [rows[0]?.line ?? 1, rows.at(-1)?.line ?? 1];
      throw at(error, first === last ? `line ${first}` : `lines ${first} to ${last}`);
    }
  };
  if (!target.block.hasBegun) await target.block.begin(target.executor.isAlone);
  // An empty batch checks the permissions before the client sends anything.
  await write([]);
  const load = await target.block.beginBulkLoad(collection);
  const flush = async (): Promise<void> => {
    [count, bytes] = [count + batch.length, 0];
    await write(batch.splice(0));
    await load.afterBatch();
  };
  const take = async (chunk: Uint8Array | undefined): Promise<void> => {
    throwIfAborted(signal);
    bytes += chunk?.length ?? 0;
    try {
      for (const fields of reader.read(chunk)) {
        if (isHeader) isHeader = false;
        else if (fields.length > columns.length)
          throw sqlError('22P04', 'extra data after last expected column');
        else if (fields.length < columns.length)
          throw sqlError('22P04', `missing data for column "${columns[fields.length]!.name}"`);
        else if (batch.push({ fields, line: reader.line }) === batchRowsMax) await flush();
      }
    } catch (error) {
      throw at(error, `line ${reader.line}`);
    }
    if (bytes >= batchBytesMax || chunk === undefined) await flush();
  };
  try {
    for await (const chunk of target.copyChannel!.receive(columns.length, format.isBinary, signal))
      await take(chunk);
    await take(undefined);
    await load.finish();
  } finally {
    load.end();
  }
  return `COPY ${count}`;
}
