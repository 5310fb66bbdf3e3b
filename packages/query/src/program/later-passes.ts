// Runs a program that reads after an effect. Each pass but the last computes one variable for those after it.
//
// The reads of a later pass have the same budget as those of the first. If they are abandoned, the earlier effects stand, and
// the operators run the rest of the plan in the same execution, with the variables so far as their inputs.
import { type Value, noItems, perform, thresholds } from '@themisdb/base';
import { type Row, valueBytes } from '@themisdb/expression';
import { type Execution, addCounts } from '../exec/operator.ts';
import type { Abandonment, Attempt } from './attempt.ts';
import { attemptWithin } from './effects.ts';
import type { Pass } from './pass.ts';

/** A compiled pass that is not the last. */
export interface EarlyPass {
  readonly pass: Pass;
  /** The register of its variable. */
  readonly register: number;
  /** For a write in WITH, whose variable gets all results: the id of its plan node. Any other pass has one result. */
  readonly spooledBy: number | undefined;
  /** Runs everything after this pass with the operators. */
  openRest(row: Row, run: Execution): AsyncIterable<Value[]>;
}

export interface Passes {
  readonly early: readonly EarlyPass[];
  readonly last: Pass;
  /** The plan nodes of the WITH queries that run only once, however many passes read them. */
  readonly materialized: readonly number[];
}

/** The successful reads of a pass. */
export interface PassReads {
  readonly attempt: Attempt;
  readonly rows: Value[];
}

/** Continues after the reads of the first pass, and streams the results. @param row Has the parameters, and gets the variables. */
export async function* runPasses(
  { early, last, materialized }: Passes,
  first: PassReads,
  row: Row,
  run: Execution,
  onAbandoned: (reason: Abandonment) => void,
): AsyncIterable<Value[]> {
  const computed = new Map<number, Value[]>();
  let { attempt, rows } = first;
  for (const [i, current] of early.entries()) {
    // With SKIP LOCKED, a second run of such a query could choose other rows.
    for (const id of materialized) {
      const values = attempt.shared?.get(id) as Value[] | undefined;
      if (values !== undefined) computed.set(id, values);
    }
    const value = await variableOf(current, rows, run);
    run.memory.charge(valueBytes(value));
    row[current.register] = value;
    if (run.checkpoint()) await run.pause();

    const { reads } = early[i + 1]?.pass ?? last;
    attempt = attemptWithin(run, thresholds.programRowsMax);
    const outcome = await attempt.run<Value>((own, each) => {
      each.shared = new Map(computed);
      return reads(own, each);
    }, row);
    if (run.checkpoint()) await run.pause();
    if (typeof outcome === 'string') {
      onAbandoned(outcome);
      for (const [id, values] of computed) await run.shared(id, () => Promise.resolve(values));
      return yield* current.openRest(row, run);
    }
    rows = outcome;
    addCounts(run.counters, attempt.counters);
    for (const requestLock of attempt.deferred ?? noItems) requestLock();
  }
  yield await perform(last.finish(rows, run));
}

/** Runs the effects of a pass. Results that outgrow the memory go to a spool, which only the operators can read. */
async function variableOf(
  { pass, spooledBy }: EarlyPass,
  rows: Value[],
  run: Execution,
): Promise<Value> {
  if (spooledBy === undefined) return (await perform(pass.finish(rows, run)))[0]!;
  let spool = undefined as number | undefined;
  const spill = (values: Value[]): Promise<void> =>
    run.spools.add((spool ??= run.spools.create(spooledBy)), values);
  const results = await perform(pass.finish(rows, run, spill));
  if (spool === undefined) return results;
  if (results.length > 0) await spill(results);
  await run.spools.finish(spool);
  return spool;
}
