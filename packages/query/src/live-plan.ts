import type { Value } from '@themisdb/base';
import { stringifyJson, themisError } from '@themisdb/protocol';
import { types, type SqlContext, builtInOverloads, castRoutine, conversions } from '@themisdb/sql';
import { relativeTime, findFunction, childrenOf } from '@themisdb/expression';
import {
  type Pipeline,
  type Plan,
  eachNode,
  expressionsOf,
  nestedOf,
  type Expression,
} from '@themisdb/planner';
import type { Consistency } from '@themisdb/storage';

/** The optimizer treats these as nondeterministic, but they depend only on the snapshot and the caller. */
const repeatable = /^(CURRENT_\w+|FAIL|ASSERT|WARN|NOOPT|NOEVAL)$/;
const clockFunctions = new Set(['DATE_NOW', 'NOW']);
const clockRoutines = new Set([
  ...builtInOverloads(
    'now transaction_timestamp clock_timestamp timeofday current_timestamp current_date localtime localtimestamp',
    '',
  ),
  ...builtInOverloads('age', 'timestamp', 'timestamptz'),
]);
const castsToTime = new Set(
  [types.date, types.time, types.timetz, types.timestamp, types.timestamptz]
    .flatMap((type) => [type, type.array!])
    .flatMap((to) => [types.unknown, types.text].map((from) => castRoutine(from, to))),
);

/** @throws INVALID_LIVE_QUERY if the plan writes, or if its result can change without another run. */
export function mustBeWatchable({ modifies, root }: Plan, { mayReadClock }: Consistency): void {
  if (modifies) throw notReadOnly();
  checkPipeline(root, mayReadClock === true);
}

export function readsClock({ root }: Plan): boolean {
  const isClocked = (node: Expression): boolean =>
    clockUseOf(node) !== undefined || operandsOf(node).some(isClocked);
  return eachNode(root).some((node) => expressionsOf(node).some(isClocked));
}

/** @param use A call such as `now()`, or a literal such as `'today'`. */
function changesWithClock(use: string): Error {
  return themisError('INVALID_LIVE_QUERY', {
    message: `${use} changes without a commit; give the live query an interval with the option refreshMs (refresh_ms over HTTP), or pass a fixed time as a parameter`,
  });
}

const quoted = (time: string): string => `the time '${time.slice(0, 60)}'`;

/** Returns a context for reading a parameter of a live query. It has no clock, for which inputs such as `'now'` ask. */
export function withoutClock(context: SqlContext, parameter: Value): SqlContext {
  const text = typeof parameter === 'string' ? parameter : stringifyJson(parameter);
  if (!relativeTime.test(text)) return context;
  const refuse = (): never => {
    throw changesWithClock(quoted(text));
  };
  return new Proxy(context, {
    get: (target, name) => (name === 'nowMs' ? refuse() : target[name as keyof SqlContext]),
  });
}

export function notReadOnly(): Error {
  return themisError('INVALID_LIVE_QUERY', {
    message:
      'a live query must only read, and its functions must be STABLE or IMMUTABLE; send other statements as ordinary requests',
  });
}

function checkPipeline(pipeline: Pipeline, mayReadClock: boolean): void {
  for (const node of pipeline) {
    for (const expression of expressionsOf(node)) checkExpression(expression, mayReadClock);
    for (const nested of nestedOf(node)) checkPipeline(nested, mayReadClock);
  }
}

function checkExpression(node: Expression, mayReadClock: boolean): void {
  const clockUse = clockUseOf(node);
  if (clockUse === undefined) mustBeRepeatable(node);
  else if (!mayReadClock) throw changesWithClock(clockUse);
  for (const operand of operandsOf(node)) checkExpression(operand, mayReadClock);
}

/** Leaves out the clock of a routine. Most routines use only its time zone. */
function operandsOf(node: Expression): readonly Expression[] {
  return node.type === 'Call' ? node.arguments : childrenOf(node);
}

function clockUseOf(node: Expression): string | undefined {
  if (node.type === 'FunctionCall' && clockFunctions.has(node.name)) return `${node.name}()`;
  if (node.type !== 'Call') return undefined;
  const { routine, arguments: operands } = node;
  if (clockRoutines.has(routine.signature)) return `${routine.signature.name}()`;
  const [text] = operands;
  if (text?.type === 'String' && castsToTime.has(routine) && relativeTime.test(text.value))
    return quoted(text.value);
  return undefined;
}

function mustBeRepeatable(node: Expression): void {
  // A volatile identity marks the call of a stored function, whose statements are checked when they run.
  if (
    node.type === 'Call' &&
    node.volatility === 'volatile' &&
    node.routine.signature !== conversions.identity
  )
    throw notRepeatable(node.routine.signature.name);
  if (
    node.type === 'FunctionCall' &&
    findFunction(node.name)?.deterministic === false &&
    !repeatable.test(node.name)
  )
    throw notRepeatable(node.name);
}

function notRepeatable(name: string): Error {
  return themisError('INVALID_LIVE_QUERY', {
    message: `a live query cannot call ${name}(), whose result can change without a commit; pass the value as a parameter`,
    details: { function: name },
  });
}
