/** The results and errors of SQL in the HTTP and embedded APIs. */
import { awaited, isThemisError, ThemisError, type Task, type Value } from '@themisdb/base';
import { responseLengthMax } from '@themisdb/database';
import { jsonUnitsLeft, tooManyLiveRows, type SqlResponse } from '@themisdb/protocol';
import { valueBytes } from '@themisdb/expression';
import { toSqlError } from '@themisdb/sql';
import { resultFormOf, type ResultForm } from './result-form.ts';
import type { Portal } from '../statement/portal.ts';
import { rowCountIn, type SqlRow } from '../statement/statement.ts';
import type { SqlSession } from './session.ts';
import type { RowSink } from '../statement/run-statement.ts';
import type { SqlRequest } from './request-session.ts';
import { convertedRow, largeBatchBytes } from '../statement/large-rows.ts';

export function* execute(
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
): Task<Omit<SqlResponse, 'notices'>> {
  const memory = session.openResult();
  const rows: SqlRow[] = [];
  let streamed: RowSink['rows'] | undefined;
  const collect: RowSink['rows'] = (batch, { columns }) => {
    if (columns === undefined) return;
    if (stream) return (streamed ??= stream(columns, session.context))(batch, portal);
    if (rows.length + batch.length > liveRowsMax) throw tooManyLiveRows(liveRowsMax);
    const batchBytes = valueBytes(batch);
    // The rows exist twice: as values, and as the text of the response.
    const bytes = onRows === undefined ? 2 * batchBytes : 0;
    if (portal.isFinal) memory.add(bytes);
    else memory.charge(bytes);
    const form = resultFormOf(columns, notation);
    if (batchBytes >= largeBatchBytes) return collectLarge(session, batch, form, rows, onRows);
    for (let i = 0; i < batch.length; i++) rows.push(form.convertRow(batch[i]!, session.context));
    return onRows?.(form.columns, rows.splice(0));
  };
  portal.mayChangeColumns = true;
  try {
    const running = session.execute(portal, Infinity, isLast, { rows: collect });
    const tag = (running instanceof Promise ? yield* awaited(running) : running)!;
    const { columns = [] } = portal;
    if (streamed === undefined) stream?.(columns, session.context);
    return resultOf(portal, rows, tag, notation);
  } finally {
    memory.close();
    portal.close();
  }
}

async function collectLarge(
  session: SqlSession,
  batch: readonly SqlRow[],
  form: ResultForm,
  rows: SqlRow[],
  onRows: SqlRequest['onRows'],
): Promise<void> {
  const slice = session.access.timeSlice();
  for (const row of batch) {
    rows.push(
      await convertedRow(row, (value, i) => form.convert(value, i, session.context), slice),
    );
    await onRows?.(form.columns, rows.splice(0));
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
  const rows: SqlRow[] = [];
  const form = resultFormOf(columns, notation);
  // This estimate is at most three times the true length.
  let left = 3 * responseLengthMax;
  for (const row of columns === undefined ? [] : bufferedRows) {
    const values: Value[] = [];
    for (let i = 0; i < form.columns.length && left >= 0; i++) {
      values.push(form.convert(row[i] ?? null, i, context));
      left = jsonUnitsLeft(values[i]!, left);
    }
    rows.push(values);
    if (left < 0) break;
  }
  return resultOf(portal, rows, commandTag, notation);
}

function resultOf(
  { columns }: Portal,
  rows: SqlRow[],
  tag: string,
  notation: SqlRequest['notation'],
): Omit<SqlResponse, 'notices'> {
  return {
    columns: resultFormOf(columns, notation).columns,
    rows,
    row_count: rowCountIn(tag) ?? rows.length,
    command_tag: tag,
  };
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
