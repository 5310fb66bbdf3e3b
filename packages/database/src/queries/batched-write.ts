import { isThemisError, type Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { QueryRequest, QueryRun, QueryStats, WriteBatches } from '@themisdb/query';
import { onLeaders, type Session } from '../session/session.ts';
import { writeQuery } from './write-query.ts';

/** The statistics that are summed over all steps. */
const summed = [
  'scannedFull',
  'scannedIndex',
  'filtered',
  'documentLookups',
  'writesExecuted',
  'writesIgnored',
  'conflictRetries',
] as const;

/**
 * Runs a write with `commitEvery` to its end (see `BatchStep`). The selection stays in the list of running queries
 * meanwhile, so its time limit applies to the whole write, and killing it stops the write after the current batch.
 *
 * @throws QUERY_INCOMPLETE for any failure after the first commit.
 */
export async function writeInBatches(
  session: Session,
  request: QueryRequest,
  { commitEvery, collectionId }: WriteBatches,
): Promise<QueryRun> {
  const { queries, env } = session.database;
  if (request.options?.asOf !== undefined) {
    throw themisError('BAD_REQUEST', {
      message: 'A query that reads a past snapshot (asOf) cannot modify data.',
    });
  }
  const startMs = env.clock.monotonicMs();
  const options = { ...request.options, cache: false, maxRows: 0 };
  // A stale selection would miss documents, so all steps read on the leaders.
  const common = { ...request, options, consistency: undefined };
  const selection = await queries.execute({
    ...common,
    options: { ...options, batchSize: commitEvery },
    step: { type: 'select' },
  });
  const totals = Object.fromEntries(summed.map((name) => [name, 0])) as Record<
    (typeof summed)[number],
    number
  >;
  const warnings = new Map<string, QueryRun['warnings'][number]>();
  let peakMemoryUsage = 0;
  let commitTimestamp: QueryRun['commitTimestamp'];
  const count = (run: QueryRun): void => {
    const { stats } = run;
    for (const name of summed) totals[name] += stats[name];
    peakMemoryUsage = Math.max(peakMemoryUsage, stats.peakMemoryUsage);
    for (const warning of run.warnings)
      if (warnings.size < (request.options?.maxWarningCount ?? 10))
        warnings.set(warning.message, warning);
  };
  try {
    for await (const keys of selection.batches()) {
      const step = { type: 'write', keys: keys as string[], collectionId } as const;
      const { value: batch } = await writeQuery(session, { ...common, step }, (run) => () => run, {
        transaction: onLeaders,
      });
      await batch.close();
      count(batch);
      commitTimestamp = batch.commitTimestamp;
    }
  } catch (error) {
    throw totals.writesExecuted === 0 ? error : incomplete(error, totals.writesExecuted);
  } finally {
    await selection.close();
  }
  count(selection);
  const executionTimeMs = env.clock.monotonicMs() - startMs;
  const stats: QueryStats = {
    ...selection.stats,
    ...totals,
    rowsReturned: 0,
    peakMemoryUsage,
    executionTimeMs,
  };
  return {
    id: selection.id,
    modifies: true,
    state: 'finished',
    stats,
    warnings: [...warnings.values()],
    fullCount: selection.fullCount,
    profile: selection.profile,
    commitTimestamp,
    async *batches(): AsyncIterableIterator<Value[]> {},
    next: () => undefined,
    all: () => Promise.resolve([]),
    kill() {},
    close: () => Promise.resolve(),
  };
}

/** The code of the cause is replaced, because clients would retry some causes and so repeat the committed writes. */
function incomplete(cause: unknown, writesCommitted: number): Error {
  const known = isThemisError(cause) ? cause : undefined;
  const reason =
    known === undefined
      ? 'It was cancelled or failed unexpectedly.'
      : `The cause was ${known.code}: ${known.message}`;
  return themisError('QUERY_INCOMPLETE', {
    message: `The query stopped after it had committed ${writesCommitted} writes, which remain. ${reason}`,
    details: { writesCommitted, ...(known && { cause: known.code }) },
    cause,
  });
}
