import { andThen, repeatWhile, type Awaitable } from '@themisdb/base';
import { sqlstateOf } from '@themisdb/sql';
import type { StatementRunner } from '../statement/statement-runner.ts';
import type { Portal, SqlColumns } from '../statement/portal.ts';
import type { SqlRow } from '../statement/statement.ts';

/** Receives the result of a portal. */
export interface RowSink {
  /** Called before the rows, if the statement returns any. */
  columns?(columns: NonNullable<SqlColumns>, portal: Portal): void;
  /** Returns a promise to make the statement wait for a slow client. */
  rows(rows: readonly SqlRow[], portal: Portal): Awaitable<void>;
}

/** Receives the results of the statements of a simple query. */
export interface ResultSink extends RowSink {
  /** The tag of an empty query is empty. */
  complete(commandTag: string): void;
}

/** The progress of sending rows of a portal to the client. */
export interface Delivery {
  readonly runner: StatementRunner;
  readonly portal: Portal;
  readonly rowsMax: number;
  readonly sink: RowSink;
  count: number;
  isDescribed: boolean;
}

/** Starts the portal if necessary, and sends its columns and up to `rowsMax` rows. */
export function deliver(delivery: Delivery): Awaitable<void> {
  const { runner, portal } = delivery;
  return andThen(portal.hasStarted ? undefined : runner.open(portal), sendAll, delivery);
}

/** Returns the error to report. As in PostgreSQL, it follows the columns if the portal has started. */
export function deliveryError(error: unknown, delivery: Delivery): unknown {
  const { hasStarted, cancellation } = delivery.portal;
  if (!delivery.isDescribed && hasStarted) describe(delivery);
  // The engine reports a cancellation in its own words.
  return cancellation.aborted && sqlstateOf(error) === '57014' ? cancellation.reason : error;
}

function sendAll(_: void, delivery: Delivery): Awaitable<void> {
  describe(delivery);
  return repeatWhile(hasMore, sendBatch, delivery);
}

function describe(delivery: Delivery): void {
  const { portal, sink } = delivery;
  delivery.isDescribed = true;
  if (portal.columns !== undefined) sink.columns?.(portal.columns, portal);
}

function hasMore({ portal, count, rowsMax }: Delivery): boolean {
  return count < rowsMax && (portal.isLive || portal.hasBufferedRows);
}

function sendBatch(delivery: Delivery): Awaitable<void> {
  const { runner, portal, rowsMax, sink } = delivery;
  if (!portal.hasBufferedRows) return runner.fill(portal);
  const rows = portal.take(rowsMax - delivery.count);
  delivery.count += rows.length;
  return sink.rows(rows, portal);
}
