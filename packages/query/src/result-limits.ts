// The checks that a query makes while it computes and delivers its result.
import type { Value } from '@themisdb/base';
import { valueBytes } from '@themisdb/expression';
import { type Pipeline, type Plan, readsOneValue } from '@themisdb/planner';
import { themisError } from '@themisdb/protocol';
import type { Transaction } from '@themisdb/storage';
import { rangeOfNamespace } from '@themisdb/catalog';
import type { QueryExecution } from './exec/run.ts';
import { withhold } from './exec/spill/spool.ts';
import type { Prepared } from './plan-cache.ts';
import type { ActiveQueryDeps, QueryHost } from './query-host.ts';

const emptyArrayBytes = valueBytes([]);

/** The values are measured together, so that a large part that they share is read only once. */
export function bytesOf(values: readonly Value[]): number {
  return valueBytes(values) - emptyArrayBytes;
}

/** @throws QUERY_ROWS */
export function checkRows(
  rows: number,
  { root }: Plan,
  { request, settings }: ActiveQueryDeps,
): void {
  const { rowsMax } = settings;
  if (rows <= rowsMax) return;
  // The server's limit is meant for products and ranges, and must not keep a table from being exported.
  if (!request.options?.maxRows && isPlainScan(root)) return;
  throw themisError('QUERY_ROWS', {
    message: `The query has more than the ${rowsMax} rows allowed: filter more, limit, or raise maxRows.`,
    details: { maxRows: rowsMax },
  });
}

/** Whether a pipeline gives at most one row for each row of one table, or of the partitions of one. */
function isPlainScan(nodes: Pipeline): boolean {
  const [source, ...others] = nodes.filter(
    ({ type }) => !['let', 'filter', 'materialize', 'sort', 'limit', 'return'].includes(type),
  );
  if (others.length > 0) return false;
  if (source?.type === 'derived') return source.bodies.every(isPlainScan);
  return source?.type === 'gather' ? isPlainScan(source.body) : source?.type === 'scan';
}

/** A result that keeps flowing has no deadline, so that a table of any size can be exported. */
export function renewDeadline(
  { request, settings, startMs }: ActiveQueryDeps,
  { store }: QueryHost,
): void {
  if (!settings.isDeadlineRenewed || request.step !== undefined) return;
  const nowMs = settings.env.clock.monotonicMs();
  if (nowMs - startMs > settings.maxRuntimeMs && store.isDiskThreatened === true)
    throw themisError('QUERY_TIMEOUT', {
      message: `The query was ended after ${Math.round(nowMs - startMs)} ms, because the disk is filling up and its snapshot keeps space from being freed: stop the writes, or enlarge the disk.`,
    });
  settings.deadlineMs = nowMs + settings.maxRuntimeMs;
}

/** A cursor or a stream ends with the grants on which it rests. */
export function mustStillRead({ reads, definitions = [] }: Plan, transaction: Transaction): void {
  transaction.guard?.mustStillRead([...reads, ...definitions]);
}

/**
 * Pins the snapshot before the first batch is delivered. The query cannot be restarted after that, so its later reads must not
 * conflict. The snapshot covers only the parts of the hash ring that the query can read.
 */
export function pinSnapshot(
  transaction: Transaction,
  { root }: Plan,
  namespace: string,
  { ringRanges }: QueryExecution,
): Promise<void> | undefined {
  const range = rangeOfNamespace(transaction.catalog, namespace);
  if (range !== undefined) return transaction.pin([range]);
  return transaction.pin(readsOneValue(root) ? ringRanges : undefined);
}

/**
 * Withholds the results while the query may have to start again. A strict read validates its reads only once, after the
 * last one. Other queries wait for the subqueries that can throw `SubqueryTooLarge`.
 */
export function withheld(
  results: AsyncIterable<Value[]>,
  execution: QueryExecution,
  { plan, executable }: Prepared,
  deps: ActiveQueryDeps,
): AsyncIterable<Value[]> {
  const isStrict = deps.request.consistency?.isStrict === true;
  const subqueries = executable.operators.joinableSubqueries;
  if (!isStrict && (subqueries.length === 0 || deps.settings.spill === undefined)) return results;
  return withhold(results, execution, plan.root.at(-1)!.id, (count) => {
    checkRows(count, plan, deps);
    return isStrict || !subqueries.every((id) => execution.hasShared(id));
  });
}
