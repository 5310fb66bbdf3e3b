import type { Awaitable, Value } from '@themisdb/base';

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
  const input = new SingleBatch(() => Promise.resolve({ done: false, value: rows }));
  return openChainOver(chain, input, run, origin);
}

/** Runs a chain of operators on a stream. */
export function openChainOver(chain: Chain, input: Batches, run: Run, origin: Origin): Batches {
  let stream = input;
  for (const operator of chain.operators) {
    stream = operator.open(stream, run, origin);
    if (run.profiler !== undefined) stream = run.profiler.measure(operator.nodeId, stream);
  }
  return stream;
}

/** The values that a chain returns for one row. */
export function openResults(chain: Chain, row: Row, run: Run): AsyncIterableIterator<Value[]> {
  return run.profiler === undefined && chain.operators.every(({ mapRow }) => mapRow !== undefined)
    ? new SingleBatch(() => singleResult(chain, row, run))
    : streamResults(chain, row, run);
}

async function* streamResults(chain: Chain, row: Row, run: Run): AsyncGenerator<Value[], void> {
  const { result } = chain;
  for await (const batch of openChain(chain, row, run))
    if (result !== undefined) yield batch.map((inner) => inner[result]!);
}

async function singleResult(
  { operators, result }: Chain,
  first: Row,
  run: Run,
): Promise<IteratorResult<Value[]>> {
  let row: Row | undefined = first;
  for (let i = 0; i < operators.length && row !== undefined; i++) {
    const mapped: Awaitable<Row | undefined> = operators[i]!.mapRow!(row, run);
    row = mapped instanceof Promise ? await mapped : mapped;
    if (run.pausable.mustPause) await run.pause();
  }
  if (run.checkpoint()) await run.pause();
  return row === undefined || result === undefined ? end : { done: false, value: [row[result]!] };
}

const end = { done: true, value: undefined } as const;
const ended = Promise.resolve(end);

/** A stream of at most one batch. It is hand-written because a generator would allocate several promises. */
class SingleBatch<Item> implements AsyncIterableIterator<Item[]> {
  #produce: (() => Promise<IteratorResult<Item[]>>) | undefined;

  constructor(produce: () => Promise<IteratorResult<Item[]>>) {
    this.#produce = produce;
  }

  next(): Promise<IteratorResult<Item[]>> {
    const produce = this.#produce;
    this.#produce = undefined;
    return produce?.() ?? ended;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}

/** Splits items into batches of the run's batch size. */
export function* rebatch<T>(items: readonly T[], run: Run): Generator<T[], void> {
  for (let i = 0; i < items.length; i += run.batchRows) yield items.slice(i, i + run.batchRows);
}
