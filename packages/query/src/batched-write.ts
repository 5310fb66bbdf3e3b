import { isThemisError, type Clock, type Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { QueryRequest, QueryRun, QueryStats } from './contract/query-engine.ts';
import type { StepRequest } from './plan-cache.ts';

interface BatchedWriteDeps {
  readonly clock: Clock;
  execute(step: StepRequest): Promise<QueryRun>;
}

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
  request: QueryRequest,
  { commitEvery, collectionId }: { readonly commitEvery: number; readonly collectionId: number },
  deps: BatchedWriteDeps,
): Promise<QueryRun> {
  if (request.transaction !== undefined) throw batchedInTransaction();
  if (request.options?.asOf !== undefined) {
    throw themisError('BAD_REQUEST', {
      message: 'A query that reads a past snapshot (asOf) cannot modify data.',
    });
  }
  const startMs = deps.clock.monotonicMs();
  const options = { ...request.options, cache: false, maxRows: 0 };
  // A stale selection would miss documents, so all steps read on the leaders.
  const common = { ...request, options, consistency: undefined };
  const selection = await deps.execute({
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
      const batch = await deps.execute({
        ...common,
        step: { type: 'write', keys: keys as string[], collectionId },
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
  const executionTimeMs = deps.clock.monotonicMs() - startMs;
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

function batchedInTransaction(): Error {
  return themisError('AQL_INVALID_OPTION', {
    message:
      'A query with commitEvery commits its own batches, so it cannot run in a transaction: remove the option, or send the query alone.',
    details: { option: 'commitEvery' },
  });
}

/** Whether a query was rejected, before it had any effect, because it has `commitEvery` and was given a transaction. */
export function isBatchedInTransaction(error: unknown): boolean {
  return isThemisError(error) && error.details['option'] === 'commitEvery';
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
