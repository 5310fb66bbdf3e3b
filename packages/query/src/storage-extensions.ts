// The packages `storage` and `models` do not depend on AQL. This file supplies the extensions with
// which they evaluate indexed expressions, column defaults and generated columns.

import {
  type Expression,
  compileExpression,
  type EvaluationContext,
  QueryLocalCache,
} from '@themisdb/expression';
import { isThemisError, preciseNowMs, type Env, type Value } from '@themisdb/base';
import {
  collectionRules,
  indexKinds,
  type CompileRowExpression,
  type PlannedIndexKind,
  type RowExpenses,
} from '@themisdb/models';
import { themisError } from '@themisdb/protocol';
import { callUnitsMax, type OutputFormats } from '@themisdb/sql';
import {
  isPersistent,
  persistentIndexWith,
  type RulesFactory,
  type WriteOrigin,
  type IndexedExpression,
} from '@themisdb/storage';
import { bindRowExpression, splitIndexKey, shownExpression } from '@themisdb/planner';
import { isCompiled, type ColumnSpec } from '@themisdb/catalog';
import { compileExactFilter, compileSearchFilter } from './exec/scans/search-filter.ts';

type Sources = Pick<Env, 'clock' | 'random'>;

const rowVariable = '#row';
// An evaluation cannot yield to the event loop, so it is limited to about 20 ms. The limit applies to
// all computed columns of a row together, and to each indexed expression separately. Expressions of SQL have the
// budget of one call instead, so that a check or a change of type can read a value of any size that can be stored.
const workUnitsMax = 1_000_000;
const bytesMax = 16 * 1024 * 1024;

/** The index kinds of the data models, with persistent indexes that accept expressions, and with the compiler of filters. */
export const indexKindsWithExpressions: readonly PlannedIndexKind[] = indexKinds.map((kind) => ({
  ...(isPersistent(kind) ? persistentIndexWith(indexedExpression) : kind),
  compileFilter: compileSearchFilter,
  compileRowTest: (filter) => compileExactFilter(filter).test,
}));

/** An indexed expression that needs more work than this, about 0.2 ms, gets a time slice of its own. */
const quickUnitsMax = 10_000;

function indexedExpression(
  text: string,
  columns: readonly ColumnSpec[] | undefined,
): IndexedExpression {
  const { predicate, value } = splitIndexKey(bindRowExpression(text, rowVariable, columns).key);
  const test = predicate && evaluator(text, predicate);
  const evaluate = evaluator(text, value);
  const keyOf = (row: Value, spent?: RowExpenses): Value | undefined =>
    test === undefined || test(row, spent) === true ? evaluate(row, spent) : undefined;
  const keys = new WeakMap<object, Value | undefined>();
  const tryPrecompute = (row: Value, spent?: RowExpenses): boolean => {
    try {
      keys.set(row as object, keyOf(row, spent));
      return true;
    } catch (error) {
      // If the error is due to the row, `read` raises it again.
      if (isThemisError(error)) return false;
      throw error;
    }
  };
  function* inOwnSlice(row: Value): Iterable<void> {
    tryPrecompute(row);
    yield;
  }
  const unitsBefore = unitsMaxOf(text) - quickUnitsMax;
  return {
    precompute: (row) =>
      tryPrecompute(row, { units: unitsBefore, bytes: 0 }) ? undefined : inOwnSlice(row),
    read(row) {
      const key = keys.get(row as object);
      return keys.delete(row as object) ? key : keyOf(row);
    },
  };
}

function unitsMaxOf(text: string): number {
  return isCompiled(text) ? callUnitsMax : workUnitsMax;
}

/** The rules of the data models, with computed defaults and generated columns. */
export function rulesWithExpressions(env: Sources): RulesFactory {
  const compile = rowExpressionCompiler(env);
  return (collection, catalog) => collectionRules(collection, catalog, compile);
}

/** Compiles defaults and generated columns, which take the time and random numbers from `env`. */
export function rowExpressionCompiler(env: Sources): CompileRowExpression {
  return (text, columns) => {
    const { value, attributes } = bindRowExpression(text, rowVariable, columns);
    return Object.assign(evaluator(text, value, env), { attributes });
  };
}

function evaluator(
  text: string,
  node: Expression,
  env?: Sources,
): (row: Value, spent?: RowExpenses, origin?: WriteOrigin) => Value {
  let registers = 1;
  const run = compileExpression(node, {
    register: (name) => (name === rowVariable ? 0 : undefined),
    projection: () => undefined,
    hoisted: () => undefined,
    allocate: () => registers++,
    bind: () => undefined,
  });
  return (row, spent = { units: 0, bytes: 0 }, origin = {}) => {
    try {
      return run([row], new RowContext(text, env, spent, origin));
    } catch (error) {
      // A routine of SQL trusts the types of its operands, and a row may not have been validated yet.
      if (isThemisError(error) || !isCompiled(text)) throw error;
      throw themisError('SCHEMA_VIOLATION', {
        message: `the expression ${shownExpression(text)} received a value of the wrong type`,
        cause: error,
      });
    }
  };
}

/**
 * The context for evaluating a row expression. An operation that would raise a warning in a query just
 * returns null.
 */
class RowContext implements EvaluationContext {
  readonly namespace = '';
  readonly canPause = false;
  replayLog = undefined;
  readonly #text: string;
  /** Absent for indexes, whose expressions are deterministic. */
  readonly #env: Sources | undefined;
  readonly #spent: RowExpenses;
  readonly #origin: WriteOrigin;

  constructor(text: string, env: Sources | undefined, spent: RowExpenses, origin: WriteOrigin) {
    this.#origin = origin;
    this.#spent = spent;
    this.#text = text;
    this.#env = env;
  }
  get nowMs(): number {
    return this.#origin.clock?.nowMs ?? (this.#origin.startMs ??= preciseNowMs(this.#env!.clock));
  }
  clockMs(): number {
    return preciseNowMs(this.#env!.clock);
  }
  get timeZone(): string | undefined {
    return this.#origin.clock?.timeZone;
  }
  get formats(): OutputFormats | undefined {
    return this.#origin.clock?.formats as OutputFormats | undefined;
  }
  get user(): string | undefined {
    return this.#origin.writer?.principal.name;
  }
  get listIndexes(): EvaluationContext['listIndexes'] {
    return new QueryLocalCache(this);
  }
  get invariants(): EvaluationContext['invariants'] {
    return new QueryLocalCache(this);
  }
  random(): number {
    return this.#env!.random.float();
  }
  randomBytes(length: number): Uint8Array {
    return this.#env!.random.bytes(length);
  }
  warn(): void {}
  release(): void {}
  nextTimeSlice(): void {}
  charge(bytes: number): void {
    if ((this.#spent.bytes += bytes) > bytesMax) throw this.#tooExpensive();
  }
  work(units: number): boolean {
    const spent = (this.#spent.units += units);
    if (spent <= unitsMaxOf(this.#text)) return false;
    throw this.#tooExpensive();
  }

  #tooExpensive(): Error {
    const expression = shownExpression(this.#text);
    return themisError('LIMIT_EXCEEDED', {
      message: `the expression ${expression} takes too much time or memory for this entity; simplify it, or store a smaller value`,
      details: { limit: 'row expression', expression },
    });
  }
}
