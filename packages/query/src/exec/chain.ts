import type { Value } from '@themisdb/base';

import type { Batches, Operator, Origin, Row, Run } from './operator.ts';

/** The operators of one (sub)query, and the register its RETURN fills. */
export interface Chain {
  readonly operators: readonly Operator[];
  /** `undefined` for a query that returns nothing. */
  readonly result: number | undefined;
}

/** Runs a chain of operators on one input row, and takes ownership of that row. */
export function openChain(chain: Chain, row: Row, run: Run): Batches {
  return openChainOn(chain, [row], run, { row });
}

/** Runs a chain of operators on a batch of input rows, and takes ownership of them. */
export function openChainOn(chain: Chain, rows: Row[], run: Run, origin: Origin): Batches {
  let stream: Batches = new SingleBatch(rows);
  for (const operator of chain.operators) {
    stream = operator.open(stream, run, origin);
    if (run.profiler !== undefined) stream = run.profiler.measure(operator.nodeId, stream);
  }
  return stream;
}

/** The values that a chain returns for one row. */
export async function* openResults(
  chain: Chain,
  row: Row,
  run: Run,
): AsyncGenerator<Value[], void> {
  const { result } = chain;
  for await (const batch of openChain(chain, row, run))
    if (result !== undefined) yield batch.map((inner) => inner[result]!);
}

const ended = Promise.resolve({ done: true, value: undefined } as const);

/**
 * The input stream of every query and subquery. It is hand-written because a generator would allocate several promises.
 */
class SingleBatch implements Batches {
  #next: Promise<IteratorResult<Row[]>>;

  constructor(rows: Row[]) {
    this.#next = Promise.resolve({ done: false, value: rows });
  }

  next(): Promise<IteratorResult<Row[]>> {
    const next = this.#next;
    this.#next = ended;
    return next;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}

/** Splits items into batches of the run's batch size. */
export function* rebatch<T>(items: readonly T[], run: Run): Generator<T[], void> {
  for (let i = 0; i < items.length; i += run.batchRows) yield items.slice(i, i + run.batchRows);
}
