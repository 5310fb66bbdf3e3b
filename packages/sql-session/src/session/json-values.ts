/** The results and errors of SQL in the HTTP and embedded APIs. */
import { isThemisError, objectFrom, ThemisError, type Value } from '@themisdb/base';
import { responseLengthMax } from '@themisdb/database';
import { jsonUnitsLeft, tooManyLiveRows, type SqlResponse } from '@themisdb/protocol';
import { valueBytes } from '@themisdb/expression';
import {
  columnStorage,
  formatType,
  innerArray,
  isVector,
  plainDocument,
  toDocument,
  toSqlError,
  types,
  withinBudget,
  type SqlContext,
  type SqlType,
} from '@themisdb/sql';
import { externalValue } from '@themisdb/models';
import type { Portal } from '../statement/portal.ts';
import type { SqlRow } from '../statement/statement.ts';
import type { SqlSession } from './session.ts';
import type { RowSink } from '../statement/run-statement.ts';
import { isTime } from './json-parameters.ts';
import type { SqlRequest } from './request-session.ts';
import { convertedRow, largeBatchBytes } from '../statement/large-rows.ts';

type Columns = NonNullable<Portal['columns']>;

/** Returns the conversion to the form that a column of this type has in entities and in AQL. */
function documentFormOf(
  type: SqlType,
  typmod: number,
  context: SqlContext,
): (value: Value) => Value {
  const { element, fields } = type;
  const unlessNull = (convert: (value: Value) => Value) => (value: Value) =>
    value === null ? null : convert(value);
  if (type === types.geometry) return (value) => value;
  if (element !== undefined) {
    const convert = documentFormOf(element, typmod, context);
    return unlessNull((value) => mapElements(element, value, convert));
  }
  if (fields !== undefined) {
    const parts = fields.map((field) => documentFormOf(field.type, field.typmod ?? -1, context));
    return unlessNull((value) =>
      objectFrom(
        Object.fromEntries(
          fields.map(({ name }, i) => [name, parts[i]!((value as readonly Value[])[i]!)]),
        ),
      ),
    );
  }
  if (isTime(type)) return (value) => externalValue(value, 'time');
  if (![types.numeric, types.time, types.interval, types.oid].includes(type))
    return (value) => toJson(type, value, context);
  return unlessNull(columnStorage(type, typmod).store ?? ((value) => value));
}

function mapElements(element: SqlType, items: Value, convert: (value: Value) => Value): Value {
  return (items as readonly Value[]).map((item) => {
    const inner = innerArray(element, item);
    return inner ? mapElements(element, inner, convert) : convert(item);
  });
}

/** The notation `sql`. It differs from `to_json` for decimals, bytes and vectors. */
function toJson(type: SqlType, value: Value, context: SqlContext): Value {
  const { element } = type;
  if (value === null || type === types.bytea) return value;
  if (element !== undefined)
    return mapElements(element, value, (item) => toJson(element, item, context));
  if (type === types.numeric) return type.output(value, context);
  // Unlike `jsonb`, a floating-point number has a negative zero.
  if (Object.is(value, -0) && (type === types.float4 || type === types.float8)) return value;
  return plainDocument(toDocument(isVector(type) ? types._float4 : type, value, context));
}

export async function execute(
  session: SqlSession,
  portal: Portal,
  {
    stream,
    onRows,
    liveRowsMax = Infinity,
    isLast,
    notation,
  }: Pick<SqlRequest, 'stream' | 'onRows' | 'liveRowsMax' | 'notation'> & {
    readonly isLast: boolean;
  },
): Promise<Omit<SqlResponse, 'notices'>> {
  const memory = session.openResult();
  const rows: Value[][] = [];
  let streamed: RowSink['rows'] | undefined;
  const collectLarge = async (batch: readonly SqlRow[], columns: Columns): Promise<void> => {
    const slice = session.access.timeSlice();
    const forms = formsOf(columns, session.context, notation);
    for (const row of batch) {
      rows.push(await convertedRow(row, (value, i) => forms[i]!(value), slice));
      await onRows?.(describe(columns, notation), rows.splice(0));
    }
  };
  const collect: RowSink['rows'] = (batch, { columns }) => {
    if (columns === undefined) return;
    if (stream) return (streamed ??= stream(columns, session.context))(batch, portal);
    if (rows.length + batch.length > liveRowsMax) throw tooManyLiveRows(liveRowsMax);
    const batchBytes = valueBytes(batch);
    // The rows exist twice: as values, and as the text of the response.
    const bytes = onRows === undefined ? 2 * batchBytes : 0;
    if (portal.isFinal) memory.add(bytes);
    else memory.charge(bytes);
    if (batchBytes >= largeBatchBytes) return collectLarge(batch, columns);
    for (const row of jsonRows(batch, columns, session.context, notation)) rows.push(row);
    return onRows?.(describe(columns, notation), rows.splice(0));
  };
  portal.mayChangeColumns = true;
  try {
    const tag = (await session.execute(portal, Infinity, isLast, { rows: collect }))!;
    const { columns = [] } = portal;
    if (streamed === undefined) stream?.(columns, session.context);
    return resultOf(portal, rows, tag, notation);
  } finally {
    memory.close();
    portal.close();
  }
}

/**
 * Returns the result that `execute` is going to return for a write that has computed all its rows. If it is too long to be
 * stored under an idempotency key, only a part that is also too long is returned.
 */
export function pendingResult(
  { context }: SqlSession,
  portal: Portal,
  notation: SqlRequest['notation'],
): Omit<SqlResponse, 'notices'> {
  const { bufferedRows, columns, commandTag } = portal;
  const rows: Value[][] = [];
  const forms = formsOf(columns ?? [], context, notation);
  // This estimate is at most three times the true length.
  let left = 3 * responseLengthMax;
  for (const row of columns === undefined ? [] : bufferedRows) {
    const values: Value[] = [];
    for (let i = 0; i < forms.length && left >= 0; i++) {
      values.push(forms[i]!(row[i] ?? null));
      left = jsonUnitsLeft(values[i]!, left);
    }
    rows.push(values);
    if (left < 0) break;
  }
  return resultOf(portal, rows, commandTag, notation);
}

function resultOf(
  { columns = [] }: Portal,
  rows: Value[][],
  tag: string,
  notation: SqlRequest['notation'],
): Omit<SqlResponse, 'notices'> {
  return {
    columns: describe(columns, notation),
    rows,
    row_count: Number(/ (\d+)$/.exec(tag)?.[1] ?? rows.length),
    command_tag: tag,
  };
}

function jsonRows(
  rows: readonly SqlRow[],
  columns: Columns,
  context: SqlContext,
  notation: SqlRequest['notation'],
): Value[][] {
  const forms = formsOf(columns, context, notation);
  return rows.map((row) => forms.map((convert, i) => convert(row[i] ?? null)));
}

function formsOf(
  columns: Columns,
  context: SqlContext,
  notation: SqlRequest['notation'],
): ((value: Value) => Value)[] {
  return columns.map(({ type, typmod }) => {
    if (notation === 'text')
      return (value) => (value === null ? null : type.output(value, context));
    const convert =
      notation === 'sql'
        ? (value: Value) => toJson(type, value, context)
        : documentFormOf(type, typmod, context);
    return withinBudget(type, convert, context);
  });
}

function describe(columns: Columns, notation: SqlRequest['notation']): SqlResponse['columns'] {
  return columns.map(({ name, type, typmod }) => ({
    name,
    type: formatType(type, typmod < 0 ? undefined : typmod),
    ...(notation === 'text' && { oid: type.oid }),
  }));
}

/** Adds the SQLSTATE to the error of a statement, and the line and the column if it names a place in `text`. */
export function withSqlFacts(error: unknown, text: string): unknown {
  if (!isThemisError(error) || error.retryable || error.kind === 'internal') return error;
  const { position, sqlstate } = toSqlError(error, text);
  const { code, kind, message, details } = error;
  return new ThemisError({
    code,
    kind,
    message,
    retryable: false,
    details: { ...details, sqlstate },
    cause: error.cause,
    ...(position === undefined
      ? error.position && { position: error.position }
      : { position: positionIn(text, position) }),
  });
}

function positionIn(text: string, character: number): NonNullable<ThemisError['position']> {
  let offset = 0;
  for (let i = 1; i < character; i++) offset += text.codePointAt(offset)! > 0xffff ? 2 : 1;
  const lines = text.slice(0, offset).split('\n');
  return { line: lines.length, column: lines.at(-1)!.length + 1, offset };
}
