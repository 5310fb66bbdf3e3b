import { Columns } from '@themisdb/columnar';
import type { Value } from '@themisdb/base';
import type { CodeCaller } from '@themisdb/storage';
import type { LetNode } from '@themisdb/planner';
import { type Evaluate, identityKey, valueBytes } from '@themisdb/expression';
import type { QueryAccount } from './memory.ts';
import type { AnyBatches, Batches, ColumnOperator, Operator, Row, Execution } from './operator.ts';
import { rowsOf } from './batches.ts';
import { resultsOf, type RememberedResults } from './remembered-results.ts';
import type { Calculation } from './vectors/calculation.ts';

/** LET: puts a value computed from the row into a register. */
export function makeLet(
  nodeId: number,
  register: number,
  calculation: Calculation,
): ColumnOperator {
  return {
    nodeId,
    columns: 'passes',
    open: (input, run) => computeRows(input, register, calculation, run),
  };
}

async function* computeRows(
  input: AnyBatches,
  register: number,
  calculation: Calculation,
  run: Execution,
): AnyBatches {
  // The computed values stay charged until the next operator has consumed their batch. An operator that keeps them
  // longer must charge for them itself.
  const held = run.memory.open();
  try {
    for await (const batch of input) {
      const vector = batch instanceof Columns ? await calculation.tryVector(batch, run) : undefined;
      if (vector !== undefined) {
        held.charge(run.memory.takeTransient());
        yield (batch as Columns).with([register], [vector]);
        held.release();
        continue;
      }
      for (const rows of rowsOf(batch, run))
        while (rows.length > 0) {
          yield rows.splice(0, await computeSome(rows, register, calculation.value, held, run));
          held.release();
        }
    }
  } finally {
    held.release();
  }
}

/** Returns the number of rows that are done. Large values are passed on in parts, so that only one part is in memory. */
async function computeSome(
  rows: readonly Row[],
  register: number,
  value: Evaluate,
  held: QueryAccount,
  run: Execution,
): Promise<number> {
  const { pausable } = run;
  for (let i = 0; i < rows.length; i++) {
    try {
      rows[i]![register] = value(rows[i]!, pausable);
    } catch (error) {
      run.interrupted(error);
    }
    if (!pausable.mustPause && run.memory.transient < 4 * run.memory.blockBytes) continue;
    if (pausable.mustPause && (await run.advance(i)) === i) i--;
    else {
      held.charge(run.memory.takeTransient());
      if (held.used >= 4 * run.memory.blockBytes) return i + 1;
    }
  }
  held.charge(run.memory.takeTransient());
  return rows.length;
}

/** LET with a value that is computed asynchronously, for one row after another. */
export function makeAwaitingLet(nodeId: number, register: number, value: Evaluate): Operator {
  return {
    nodeId,

    async *open(input, run) {
      for await (const batch of input) {
        for (const row of batch) {
          row[register] = await Promise.resolve(value(row, run.context));
          if (run.checkpoint()) await run.pause();
        }
        yield batch;
      }
    },
  };
}

/** The query as stored code sees it. */
export function codeCallerOf(run: Execution, remembered?: RememberedResults): CodeCaller {
  return {
    onVolatile: remembered?.onVolatile,
    session: run.pausable.session,
    check: () => void run.checkpoint(),
    snapshot: run.transaction.snapshot,
  };
}

/** LET with a value that stored code computes. All earlier rows are passed on before a call, so that a LIMIT prevents it. */
export function makeCallingLet(node: LetNode, register: number, value: Evaluate): Operator {
  return {
    nodeId: node.id,
    open: (input, run) =>
      (node.isPure === true && !run.isRowByRow ? callForBatches : callForRows)(
        input,
        node,
        register,
        value,
        run,
      ),
  };
}

/** See `LetNode.isPure`. The rows before an error are still passed on first, because they may have an error of their own. */
async function* callForBatches(
  input: Batches,
  node: LetNode,
  register: number,
  value: Evaluate,
  run: Execution,
): Batches {
  const [held, caller] = [run.memory.open(), codeCallerOf(run)];
  try {
    for await (const batch of input) {
      let ready: Row[] = [];
      let bytes = 0;
      for (const row of batch) {
        try {
          const evaluating = run.evaluateFor(value, row);
          const given = evaluating instanceof Promise ? await evaluating : evaluating;
          const calling = node.through!(given, run.transaction, caller);
          row[register] = calling instanceof Promise ? await calling : calling;
        } catch (error) {
          if (ready.length > 0) yield ready;
          throw error;
        }
        const size = run.memory.takeTransient() + valueBytes(row[register]!);
        held.charge(size);
        ready.push(row);
        if (run.checkpoint()) await run.pause();
        if ((bytes += size) < run.memory.blockBytes && row !== batch.at(-1)) continue;
        yield ready;
        held.release();
        [ready, bytes] = [[], 0];
      }
    }
  } finally {
    held.release();
  }
}

async function* callForRows(
  input: Batches,
  node: LetNode,
  register: number,
  value: Evaluate,
  run: Execution,
): Batches {
  const remembered = resultsOf(node, run);
  const [held, caller] = [run.memory.open(), codeCallerOf(run, remembered)];
  /** The rows that have got their result without a call. */
  const ready: Row[] = [];
  try {
    for await (const batch of input) {
      for (const row of batch) {
        let given: Value;
        try {
          const evaluating = run.evaluateFor(value, row);
          given = evaluating instanceof Promise ? await evaluating : evaluating;
        } catch (error) {
          if (ready.length > 0) yield ready.splice(0);
          throw error;
        }
        const key = remembered && given !== null ? identityKey(given as Value[]) : undefined;
        remembered?.enter(run.transaction.code.environmentOf(caller));
        const known = key === undefined ? undefined : remembered!.get(key);
        if (known !== undefined) {
          row[register] = known;
          ready.push(row);
          if (run.isRowByRow) yield ready.splice(0);
          if (run.pausable.work(10)) await run.pause();
          continue;
        }
        if (ready.length > 0) yield ready.splice(0);
        remembered?.enter(run.transaction.code.environmentOf(caller));
        row[register] = given === null ? null : await node.through!(given, run.transaction, caller);
        if (key !== undefined) remembered!.set(key, row[register]);
        held.charge(run.memory.takeTransient() + valueBytes(row[register]));
        if (run.checkpoint()) await run.pause();
        yield [row];
        held.release();
      }
      if (run.checkpoint()) await run.pause();
      if (ready.length > 0) yield ready.splice(0);
    }
  } finally {
    held.release();
  }
}
