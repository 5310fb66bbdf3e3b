import type { Value } from '@themisdb/base';
import type { QueryFacts, QueryResult, RunningQuery } from './types.ts';

/** Completes a source of batches to a running query. */
export function runningQuery(
  facts: () => QueryFacts,
  source: Pick<RunningQuery, 'next' | 'kill' | 'close'>,
): RunningQuery {
  async function* batches(): AsyncIterableIterator<Value[]> {
    for (let batch; (batch = await source.next()) !== undefined;) yield batch;
  }
  return {
    ...source,
    batches,
    async all() {
      const all = [];
      for await (const batch of batches()) all.push(batch);
      return all.flat();
    },
    get state() {
      return facts().state;
    },
    get stats() {
      return facts().stats;
    },
    get warnings() {
      return facts().warnings;
    },
    get fullCount() {
      return facts().fullCount;
    },
    get profile() {
      return facts().profile;
    },
    get commitTimestamp() {
      return facts().commitTimestamp;
    },
  };
}

/**
 * Wraps a query that has been started. If the result is never read, an error of the query does not
 * become an unhandled rejection.
 */
export function makeQueryResult<Row extends Value>(
  started: Promise<RunningQuery>,
): QueryResult<Row> {
  started.catch(() => undefined);
  const iterate = async function* (): AsyncIterableIterator<Row> {
    const run = await started;
    try {
      for await (const batch of run.batches()) yield* batch as Row[];
    } finally {
      await run.close();
    }
  };
  return {
    [Symbol.asyncIterator]: iterate,
    run: () => started,
    async all() {
      return (await (await started).all()) as Row[];
    },
    async first() {
      for await (const row of iterate()) return row;
      return undefined;
    },
    async close() {
      const run = await started.catch(() => undefined);
      await run?.close();
    },
  };
}
