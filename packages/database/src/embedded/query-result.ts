import type { Value } from '@themisdb/base';
import type { QueryFacts, QueryResult, RunningQuery } from './types.ts';

type BatchSource = Pick<RunningQuery, 'next' | 'kill' | 'close'>;

/** Completes a source of batches to a running query. */
export function runningQuery(facts: () => QueryFacts, source: BatchSource): RunningQuery {
  return new BatchedQuery(facts, source);
}

/** V8 would put the getters of an object literal into the old generation, and with them the whole query. */
class BatchedQuery implements RunningQuery {
  readonly next: RunningQuery['next'];
  readonly kill: RunningQuery['kill'];
  readonly close: RunningQuery['close'];
  readonly #facts: () => QueryFacts;

  constructor(facts: () => QueryFacts, { next, kill, close }: BatchSource) {
    this.next = next;
    this.kill = kill;
    this.close = close;
    this.#facts = facts;
  }

  async *batches(): AsyncIterableIterator<Value[]> {
    for (let batch; (batch = await this.next()) !== undefined;) yield batch;
  }

  async all(): Promise<Value[]> {
    const all = [];
    for await (const batch of this.batches()) all.push(batch);
    return all.flat();
  }

  get state(): QueryFacts['state'] {
    return this.#facts().state;
  }

  get stats(): QueryFacts['stats'] {
    return this.#facts().stats;
  }

  get warnings(): QueryFacts['warnings'] {
    return this.#facts().warnings;
  }

  get fullCount(): QueryFacts['fullCount'] {
    return this.#facts().fullCount;
  }

  get profile(): QueryFacts['profile'] {
    return this.#facts().profile;
  }

  get commitTimestamp(): QueryFacts['commitTimestamp'] {
    return this.#facts().commitTimestamp;
  }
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
