import { copiedAttribute } from './copied-attribute.ts';
// COPY TO STDOUT runs as a SELECT. For COPY FROM STDIN, see copy-from.ts.

import { accountKinds } from '@themisdb/protocol';
import { type CollectionInfo, sqlSchemaOf } from '@themisdb/catalog';
import { throwIfAborted, type Abortable, type Value } from '@themisdb/base';
import {
  hasAttributes,
  mustRelation,
  sqlTree,
  tableColumns,
  type TableColumn,
  castName,
} from '@themisdb/planner';
import {
  mustFitRow,
  qualifiedName,
  quoteIdentifier,
  sqlError,
  types,
  unsupported,
  withoutNulEscape,
  type ParsedStatement,
  type pg,
  type SqlType,
} from '@themisdb/sql';
import { valueBytes } from '@themisdb/expression';
import type { StatementRunner } from '../statement/run-statement.ts';
import type { SqlRow, StatementScope } from '../statement/statement.ts';
import type { SessionCatalog } from '../system-catalog/session-catalog.ts';
import { binaryHeader, binaryRow, binaryTrailer } from './copy-binary.ts';
import {
  copyFormatOf,
  lineWriter,
  piecesOfLine,
  withForcedColumns,
  type CopyFormat,
} from './copy-format.ts';
import { optionsOf } from '../ddl/ddl-context.ts';
import { Portal, type SessionStatement, type Preparer } from '../statement/portal.ts';
import type { TransactionBlock } from '../statement/transaction-block.ts';
import { CopyFrom } from './copy-from.ts';
import { currentRelation } from '../system-catalog/names/sync-definitions.ts';
import { makeList } from '../routines/call-stack.ts';
import { contextOf } from '../system-catalog/names/binding-schema.ts';
import { parsePrinted } from '../plpgsql/sql-body.ts';
import { convertedRow, largeBatchBytes } from '../statement/large-rows.ts';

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
export interface CopyTarget extends StatementScope {
  readonly catalog: SessionCatalog;
  readonly block: TransactionBlock;
  readonly copyChannel: CopyChannel | undefined;
  readonly preparer: Preparer;
  readonly runner: StatementRunner;
}

type FormatFor = (columns: readonly { readonly name: string }[]) => CopyFormat;

const batchRowsMax = 1_000;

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
  const options = optionsOf(statement.options);
  if (options.size < (statement.options?.length ?? 0))
    throw sqlError('42601', 'conflicting or redundant options');
  const plain = copyFormatOf(options);
  const formatFor: FormatFor = (columns) => withForcedColumns(plain, statement, columns);
  if (query !== undefined)
    return copyTo(
      target,
      await target.preparer.prepareParsed(source, { ...parsed, tree: query }, []),
      formatFor,
      signal,
    );
  const collection = await findTable(target, relation!, isFrom === true);
  const all = tableColumns(collection);
  const columns =
    attlist === undefined
      ? all.filter(
          ({ isHidden, isProperty, spec }) =>
            isHidden !== true && isProperty !== true && spec?.generated === undefined,
        )
      : sqlTree.namesOf(attlist).map((name): TableColumn => {
          const column = all.find((each) => each.name === name);
          if (column !== undefined) return column;
          if (hasAttributes(collection))
            return {
              name,
              attribute: name,
              type: collection.model === 'timeseries' ? types.text : copiedAttribute,
              typmod: -1,
              isNotNull: false,
              isProperty: true,
            };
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
      await target.preparer.prepare(`SELECT ${list} FROM ${table}`, []),
      formatFor,
      signal,
    );
  const format = formatFor(columns);
  // COPY accepts the tables and columns that INSERT does.
  await target.preparer.prepare(
    columns.length === 0 ? `INSERT INTO ${table} DEFAULT VALUES` : insertOfTexts(table, columns),
    [],
  );
  const run = async (text: string, params: readonly Value[]): Promise<SqlRow[]> => {
    const all: SqlRow[] = [];
    const query = parsePrinted(text, target.engine.cache.parser);
    for await (const rows of batchesOf(
      target,
      await target.preparer.prepareParsed(query.text, query, []),
      params,
      signal,
    ))
      all.push(...rows);
    return all;
  };
  const receive = (): AsyncIterable<Uint8Array> =>
    target.copyChannel!.receive(columns.length, format.isBinary, signal);
  const { block, context } = target;
  const { namespace, shardKey, colocatedIn } = collection;
  const isAtHome =
    (shardKey ?? colocatedIn) !== undefined &&
    target.access.database.store.placement?.homeRange(namespace) !== undefined;
  await target.runner.beginWrite(parsed);
  const memory = target.access.openAccount(accountKinds.body);
  const copying = new CopyFrom({
    memory,
    block,
    print: (text) => target.catalog.print(text),
    context,
    collection,
    columns,
    format,
    signal,
    run,
    receive,
    isAtHome,
    makeList: () => makeList(target),
    onProgress: target.activity.onProgress,
    contextIn: (transaction) =>
      contextOf({ scope: target, parser: target.engine.cache.parser, transaction, signal }),
  });
  const count = await copying.run().finally(() => memory.close());
  target.counters.tup_inserted += count;
  return `COPY ${count}`;
}

/** The definition of a table that is going to be written stays as it is until the transaction ends. */
async function findTable(
  { access, block, catalog, runner }: CopyTarget,
  relation: pg.RangeVar,
  isWritten: boolean,
): Promise<CollectionInfo> {
  const find = (): CollectionInfo =>
    mustRelation(relation, {
      catalog: access.catalog,
      namespace: access.namespace,
      ...catalog.path,
    });
  const table = await currentRelation(catalog, relation);
  if (!isWritten) return table;
  if (!block.hasBegun) await block.begin(runner.isAlone);
  return await block.run(async () => {
    await block.locks?.lockTable(find(), 'key share');
    return find();
  });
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
    for (let rows; (rows = await target.runner.fetch(portal, batchRowsMax)) !== undefined;)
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
  // A dump must not contain a value that its restore would refuse.
  const textOf = (value: Value, column: number): string | null => {
    if (value === null) return null;
    const { type } = columns[column]!;
    const text = type.output(value, target.context);
    return type === types.jsonb ? withoutNulEscape(text) : text;
  };
  const bytesOf = (value: Value, column: number): Uint8Array | null =>
    value === null ? null : columns[column]!.type.send(value);
  const slice = target.access.timeSlice();
  const isLarge = (rows: readonly SqlRow[]): boolean => valueBytes(rows) >= largeBatchBytes;
  let count = 0;
  // Clients expect the header in the same message as the first row, or as the trailer.
  const withHeader = (fields: readonly (Uint8Array | null)[]): Uint8Array =>
    binaryRow(fields, count++ === 0 ? binaryHeader : undefined);
  async function* binaryRows(): AsyncGenerator<Uint8Array[], void> {
    for await (const rows of batchesOf(target, select, [], signal))
      if (!isLarge(rows)) yield rows.map((row) => withHeader(row.map(bytesOf)));
      else for (const row of rows) yield [withHeader(await convertedRow(row, bytesOf, slice))];
    yield [count === 0 ? Uint8Array.of(...binaryHeader, ...binaryTrailer) : binaryTrailer];
  }
  async function longLine(row: SqlRow): Promise<string> {
    let line = '';
    for (const piece of piecesOfLine(format, await convertedRow(row, textOf, slice))) {
      line += piece;
      mustFitRow(line.length);
      if (slice.isOver) await slice.pause();
    }
    return line;
  }
  async function* lines(): AsyncGenerator<string[], void> {
    if (format.hasHeader)
      yield [lineWriter({ ...format, forced: {} })(columns!.map(({ name }) => name))];
    for await (const rows of batchesOf(target, select, [], signal)) {
      count += rows.length;
      if (!isLarge(rows)) yield rows.map((row) => lineOf(row.map(textOf)));
      else for (const row of rows) yield [await longLine(row)];
    }
  }
  await target.copyChannel!.send(
    columns.length,
    format.isBinary,
    format.isBinary ? binaryRows() : lines(),
  );
  return `COPY ${count}`;
}

/** Returns an INSERT that takes one array of texts for each column. */
export function insertOfTexts(
  table: string,
  columns: readonly { readonly name: string; readonly type: SqlType }[],
): string {
  const list = columns.map(({ name }) => quoteIdentifier(name)).join(', ');
  const values = columns.map(({ type }, i) => `c${i}::${castName(type)}`).join(', ');
  const arrays = `unnest(${columns.map((_, i) => `$${i + 1}::text[]`).join(', ')}) AS copied (${columns.map((_, i) => `c${i}`).join(', ')})`;
  return `INSERT INTO ${table} (${list}) OVERRIDING SYSTEM VALUE SELECT ${values} FROM ${arrays}`;
}
