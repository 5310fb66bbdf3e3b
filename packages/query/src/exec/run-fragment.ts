import { objectFrom, type Env, type Value, type ValueObject } from '@themisdb/base';
import type { PlannedIndexKind } from '@themisdb/models';
import type { Transaction } from '@themisdb/storage';
import { valueBytes } from '../runtime/value-bytes.ts';
import { openChain } from './chain.ts';
import { pipelineOf, type Fragment, type FragmentSummary } from './fragment.ts';
import { lowerFragment } from './lower.ts';
import type { Row } from './operator.ts';
import { Execution, type ExecutionOptions } from './run.ts';

export interface FragmentServices extends Pick<
  ExecutionOptions,
  'scheduler' | 'pool' | 'spill' | 'name'
> {
  readonly env: Pick<Env, 'clock' | 'timers' | 'random'>;
  readonly indexKinds: readonly PlannedIndexKind[];
  /** This node's memory limit per query, which caps the coordinating node's allowance. */
  readonly memoryBytesMax: number;
}

const batchRows = 1000;
/** A batch is sent when it reaches this row count, this size or this age. */
const sentRows = 1000;
const sentBytes = 256 * 1024;
const sentAfterMs = 50;

/**
 * Runs a fragment for the coordinating node. Yields batches of rows and finally a `FragmentSummary`. An empty batch is
 * a heartbeat that lets the coordinator check its deadline.
 */
export async function* runFragment(
  transaction: Transaction,
  given: Value,
  services: FragmentServices,
): AsyncGenerator<Value, void> {
  const { clock, timers } = services.env;
  const startMs = clock.monotonicMs();
  const fragment = fragmentOf(given as ValueObject);
  const { catalog } = transaction;
  const program = lowerFragment(pipelineOf(fragment.body, catalog), fragment, {
    catalog,
    indexKinds: services.indexKinds,
  });
  const { memoryBytes, runtimeMs } = fragment;
  const execution = new Execution({
    ...services,
    transaction,
    namespace: fragment.namespace,
    user: fragment.user,
    memoryLimit: Math.min(memoryBytes, services.memoryBytesMax),
    deadlineMs: startMs + runtimeMs,
    maxRuntimeMs: runtimeMs,
    batchRows,
    failOnWarning: false,
    maxWarningCount: warningsMax,
    profiler: undefined,
    nowMs: fragment.nowMs,
  });
  const row = program.layout.emptyRow();
  for (const { name, register } of program.inputs) row[register] = fragment.inputs[name]!;
  const batches = openChain(program.chain, row, execution);
  const out = new Outbox(clock);
  let count = 0;
  let next = batches.next();
  try {
    for (;;) {
      while (await isLate(next, timers)) yield out.take();
      const { value: batch, done } = await next;
      if (done === true) break;
      next = batches.next();
      next.catch(() => undefined);
      count += batch.length;
      for (const each of batch) out.add(program.registers.map((register) => each[register]!));
      if (out.isDue) yield out.take();
    }
    yield out.take();
    const { scannedFull, scannedIndex, filtered, spilledBytes } = execution.counters;
    const summary: FragmentSummary = {
      scannedFull,
      scannedIndex,
      filtered,
      spilledBytes,
      rows: count,
      runtimeMs: clock.monotonicMs() - startMs,
      warnings: execution.warnings.map(({ code, message }) => objectFrom({ code, message })),
    } as unknown as FragmentSummary;
    yield objectFrom({ ...summary } as unknown as ValueObject);
  } finally {
    execution.kill();
    await next.catch(() => undefined);
    await batches.return?.();
    execution.close();
    services.scheduler.end();
  }
}

const warningsMax = 100;

function fragmentOf(value: ValueObject): Fragment {
  const { projections, ...rest } = value;
  return {
    ...(rest as unknown as Fragment),
    projections: (projections as readonly string[][]).map(([variable, ...steps]) => {
      return { variable: variable!, steps };
    }),
  };
}

async function isLate(next: Promise<unknown>, timers: Env['timers']): Promise<boolean> {
  const late = timers.sleep(sentAfterMs).then(() => true);
  return Promise.race([next.then(() => false), late]);
}

class Outbox {
  readonly #clock: Env['clock'];
  #rows: Row[] = [];
  #bytes = 0;
  #sinceMs: number;

  constructor(clock: Env['clock']) {
    this.#clock = clock;
    this.#sinceMs = clock.monotonicMs();
  }

  get isDue(): boolean {
    const { length } = this.#rows;
    return (
      length >= sentRows ||
      this.#bytes >= sentBytes ||
      this.#clock.monotonicMs() - this.#sinceMs >= sentAfterMs
    );
  }

  add(row: Row): void {
    this.#rows.push(row);
    for (const value of row) this.#bytes += valueBytes(value);
  }

  take(): Value {
    const rows = this.#rows;
    this.#rows = [];
    this.#bytes = 0;
    this.#sinceMs = this.#clock.monotonicMs();
    return rows;
  }
}
