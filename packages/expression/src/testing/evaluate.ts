import { Prng, type Value, type Steps } from '@themisdb/base';
import { parseExpression } from '@themisdb/aql';
import type { Expression } from '../tree/expression.ts';
import { compileExpression } from '../compiler/compile.ts';
import type { CompileScope, EvaluationContext, Row } from '../runtime/contract.ts';
import { toEngineValue } from '../runtime/engine-value.ts';
import { mapOperands } from '../tree/map-node.ts';
import { QueryLocalCache } from '../runtime/query-local-cache.ts';

// For the tests of this package: evaluates the text of an expression.

export interface Evaluated {
  readonly value: Value;
  /** Codes of the warnings raised. */
  readonly warnings: readonly string[];
}

export interface TestEnvironment {
  readonly variables?: Readonly<Record<string, Value>>;
  readonly binds?: Readonly<Record<string, Value>>;
}

export const testNowMs = 1_700_000_000_000;

/** Compiles the text unchanged, so that constant parts are folded. */
export function evaluate(text: string, around: TestEnvironment = {}): Evaluated {
  return run(parseExpression(text), around);
}

/** Moves every literal into a variable, so that nothing is folded at compile time. */
export function evaluateLate(text: string, around: TestEnvironment = {}): Evaluated {
  const variables: Record<string, Value> = { ...around.variables };
  const node = literalsToVariables(parseExpression(text), variables);
  return run(node, { ...around, variables });
}

function literalsToVariables(node: Expression, variables: Record<string, Value>): Expression {
  const isLiteral =
    node.type === 'Null' ||
    node.type === 'Boolean' ||
    node.type === 'Number' ||
    node.type === 'String';
  if (!isLiteral) return mapOperands(node, (operand) => literalsToVariables(operand, variables));
  const name = `literal${String(Object.keys(variables).length)}`;
  variables[name] = node.type === 'Null' ? null : node.value;
  return { type: 'Reference', span: node.span, name };
}

function run(node: Expression, around: TestEnvironment): Evaluated {
  const row: Row = Object.values(around.variables ?? {}).map(toEngineValue);
  const warnings: string[] = [];
  const evaluator = compileExpression(node, testScope(around));
  return { value: evaluator(row, testContext(warnings)), warnings };
}

export function testScope(around: TestEnvironment = {}): CompileScope {
  const names = Object.keys(around.variables ?? {});
  let registers = names.length;
  return {
    register: (name) => (names.includes(name) ? names.indexOf(name) : undefined),
    projection: () => undefined,
    hoisted: () => undefined,
    allocate: () => registers++,
    bind: (name) => around.binds?.[name],
  };
}

const unlimited = { charge: () => undefined, release: () => undefined };

export function testContext(warnings: string[] = []): EvaluationContext {
  const prng = new Prng(1);
  return {
    nowMs: testNowMs,
    namespace: 'testing',
    random: () => prng.float(),
    randomBytes: (length) => prng.bytes(length),
    warn: (code) => warnings.push(code),
    charge: () => undefined,
    listIndexes: new QueryLocalCache(unlimited),
    invariants: new QueryLocalCache(unlimited),
    work: () => false,
    nextTimeSlice: () => undefined,
    canPause: false,
    replayLog: undefined,
  };
}

/** A table of expressions, their values, and the warning each raises, if any. */
export type Cases = readonly [text: string, value: Value, warning?: string][];

/** Evaluates the expression with both compilation strategies, which must agree. */
export function bothWays(
  text: string,
  around: TestEnvironment = {},
): { readonly folded: Evaluated; readonly late: Evaluated } {
  return { folded: evaluate(text, around), late: evaluateLate(text, around) };
}

/** The expected result of `bothWays`. */
export function both(value: Value, warning?: string): { folded: Evaluated; late: Evaluated } {
  const outcome = { value, warnings: warning === undefined ? [] : [warning] };
  return { folded: outcome, late: outcome };
}

/** Runs steps to completion with a given amount of work per time slice, and counts the slices. */
export function runTimeSliced<T>(
  open: (context: EvaluationContext) => Steps<T>,
  { sliceUnits }: { readonly sliceUnits: number },
): { readonly value: T; readonly turns: number } {
  let left = sliceUnits;
  const context: EvaluationContext = {
    ...testContext(),
    canPause: true,
    work: (units) => (left -= units) <= 0,
  };
  const steps = open(context);
  for (let turns = 1; ; turns++) {
    const next = steps.next();
    if (next.done === true) return { value: next.value, turns };
    left = sliceUnits;
  }
}
