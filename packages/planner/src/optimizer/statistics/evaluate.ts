import { isThemisError, type Value } from '@themisdb/base';
import { compileExpression, FoldingContext, isMovable, needsSession } from '@themisdb/expression';
import type { Expression } from '../../plan/expression.ts';

/** Returns a value for each row, or undefined if an evaluation fails, warns or takes too long. */
export type TryEvaluate = (rows: readonly Value[][], nowMs: number) => Value[] | undefined;

/** A few milliseconds. */
const usualUnitsMax = 200_000;
const bytesMax = 1024 * 1024;

/**
 * Compiles an expression for use during planning. A row has the values of the variables in `names`.
 *
 * @param unitsMax The work that all rows of a call may take together.
 */
export function compileForPlanning(
  expression: Expression,
  names: readonly string[],
  unitsMax: number = usualUnitsMax,
): TryEvaluate {
  if (!isMovable(expression) || needsSession(expression)) return () => undefined;
  let registers = names.length;
  const evaluate = attempt(() =>
    compileExpression(expression, {
      register: (name) => (names.includes(name) ? names.indexOf(name) : undefined),
      projection: () => undefined,
      hoisted: () => undefined,
      allocate: () => registers++,
      bind: () => undefined,
    }),
  );
  return (rows, nowMs) => {
    const context = new FoldingContext(unitsMax, bytesMax, nowMs);
    return evaluate && attempt(() => rows.map((row) => evaluate(row, context)));
  };
}

function attempt<T>(compute: () => T): T | undefined {
  try {
    return compute();
  } catch (error) {
    if (isThemisError(error) || (error as Error).name === 'NotFoldable') return undefined;
    throw error;
  }
}
