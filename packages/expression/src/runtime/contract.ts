import type { Value, Meter } from '@themisdb/base';
import type { ErrorCode } from '@themisdb/protocol';
import type { Expression } from '../tree/expression.ts';
import type { SqlContext, OutputFormats } from '@themisdb/sql';
import type { KeyTable } from './key-table.ts';
import type { QueryLocalCache } from './query-local-cache.ts';
import type { ReplayLog } from './steps.ts';

/**
 * A row of registers. Expressions are compiled once to closures over a row. Evaluation is synchronous and pure, except
 * for warnings and random numbers, which go through the context. The planner hoists asynchronous work (subqueries,
 * document lookups) into operators that fill a register first. `steps.ts` explains how long computations yield to the
 * event loop.
 */
export type Row = Value[];

export type Evaluate = (row: Row, context: EvaluationContext) => Value;

/** The services that a query execution provides to its expressions. */
export interface EvaluationContext extends Meter {
  /** The query's start time in fractional milliseconds since 1970, so that DATE_NOW() is constant within a query. */
  readonly nowMs: number;
  /** The current time outside a session, for `clock_timestamp()`. Default: `nowMs`. */
  clockMs?(): number;
  /** Uniform in [0, 1). */
  random(): number;
  randomBytes(length: number): Uint8Array;
  /** Records a warning (and throws AQL_WARNING when the query asked for failOnWarning). */
  warn(code: ErrorCode, message: string): void;
  /** Hash indexes of long arrays, from the keys of `keysOf` to element positions. Without them, an array is searched from its start. */
  readonly listIndexes: QueryLocalCache<readonly Value[], KeyTable<number>> | undefined;
  /** The most recent value of each expression that rarely changes, keyed by its compiled code or its routine. */
  readonly invariants: QueryLocalCache<object, InvariantValue>;
  /** Set by `Steps` that want their next pause to last this long. */
  sleepMs?: number | undefined;
  /** Whether the time slice has been exceeded so far that even a short expression should pause. */
  readonly isOverdue?: boolean;
  /** Starts a new time slice. Throws if the query was killed or has timed out. */
  nextTimeSlice(): void;
  /** Whether the caller handles `EvaluationSuspended`. If not, long computations run to completion without yielding. */
  readonly canPause: boolean;
  /**
   * Set while an expression that was paused is being evaluated again. It holds the results that were
   * already computed (see `steps.ts`).
   */
  replayLog: ReplayLog | undefined;
  readonly namespace: string;
  /** The caller's user name, if authentication is enabled. */
  readonly user?: string | null | undefined;
  /** Whether the caller is the holder of a token, and therefore has lower limits (see `limitFor`). */
  readonly hasTokenLimits?: boolean | undefined;
  /** For a row expression: the settings of the SQL session that writes the row. */
  readonly timeZone?: string | undefined;
  readonly formats?: OutputFormats | undefined;
  /** Set while an SQL statement runs on the node of its session. */
  readonly session?: SqlContext | undefined;
}

/** A value and the register values that it was computed from. */
export interface InvariantValue {
  readonly inputs: readonly Value[];
  /**
   * The cached value. It is stored only once the same inputs have occurred twice, so that a value that
   * differs for every row is never cached.
   */
  readonly value: Value | undefined;
}

/** Resolves the names in an expression to registers and parameter values. */
export interface CompileScope {
  /** The register of a variable, or undefined when there is no such variable. */
  register(variable: string): number | undefined;
  /**
   * The register that holds `variable.steps…`, if a scan projects that path. The compiler tries the longest path first.
   */
  projection(variable: string, steps: readonly string[]): number | undefined;
  /**
   * Returns the register that holds the result of a subquery or DOCUMENT() call, which an earlier
   * operator has computed.
   */
  hoisted(node: Expression): number | undefined;
  /** A fresh register, for CURRENT in inline expressions and quantifier variables. */
  allocate(): number;
  /** The value of a bind parameter (without @). */
  bind(name: string): Value | undefined;
}

/** A function draws from the session if there is one, which thereby learns that the result cannot be repeated. */
export function randomSourceOf(
  context: EvaluationContext,
): Pick<EvaluationContext, 'random' | 'randomBytes'> {
  return context.session ?? context;
}
