import type { Value } from '@themisdb/base';
import { stringifyJson, themisError } from '@themisdb/protocol';
import { types, type SqlContext, builtInOverloads, castRoutine, conversions } from '@themisdb/sql';
import { relativeTime, findFunction, childrenOf, type Call } from '@themisdb/expression';
import {
  type Pipeline,
  type Plan,
  expressionsOf,
  nestedOf,
  type Expression,
} from '@themisdb/planner';

/** The optimizer treats these as nondeterministic, but they depend only on the snapshot and the caller. */
const repeatable = /^(CURRENT_\w+|FAIL|ASSERT|WARN|NOOPT|NOEVAL)$/;
/** The stable SQL routines that read the clock. */
const clockRoutines = new Set([
  ...builtInOverloads(
    'now transaction_timestamp current_timestamp current_date localtime localtimestamp',
    '',
  ),
  ...builtInOverloads('age', 'timestamp', 'timestamptz'),
]);
const castsToTime = new Set(
  [types.date, types.time, types.timetz, types.timestamp, types.timestamptz]
    .flatMap((type) => [type, type.array!])
    .flatMap((to) => [types.unknown, types.text].map((from) => castRoutine(from, to))),
);

/** @throws INVALID_LIVE_QUERY if the plan writes, or if its result can change without a commit. */
export function mustBeWatchable({ modifies, root }: Plan): void {
  if (modifies) throw notReadOnly();
  checkPipeline(root);
}

function notFixedTime(text: string): Error {
  return themisError('INVALID_LIVE_QUERY', {
    message: `a live query cannot use the time '${text.slice(0, 60)}', which changes without a commit; pass a fixed time as a parameter`,
  });
}

/** Returns a context for reading a parameter of a live query. It has no clock, for which inputs such as `'now'` ask. */
export function withoutClock(context: SqlContext, parameter: Value): SqlContext {
  const text = typeof parameter === 'string' ? parameter : stringifyJson(parameter);
  if (!relativeTime.test(text)) return context;
  const refuse = (): never => {
    throw notFixedTime(text);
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

function checkPipeline(pipeline: Pipeline): void {
  for (const node of pipeline) {
    expressionsOf(node).forEach(checkExpression);
    nestedOf(node).forEach(checkPipeline);
  }
}

function checkExpression(node: Expression): void {
  if (node.type === 'Call') return checkCall(node);
  if (
    node.type === 'FunctionCall' &&
    findFunction(node.name)?.deterministic === false &&
    !repeatable.test(node.name)
  )
    throw notRepeatable(node.name);
  childrenOf(node).forEach(checkExpression);
}

function checkCall({ routine, volatility, arguments: operands }: Call): void {
  const { signature } = routine;
  // A volatile identity marks the call of a stored function, whose statements are checked when they run.
  if (
    clockRoutines.has(signature) ||
    (volatility === 'volatile' && signature !== conversions.identity)
  )
    throw notRepeatable(signature.name);
  const [text] = operands;
  if (text?.type === 'String' && castsToTime.has(routine) && relativeTime.test(text.value))
    throw notFixedTime(text.value);
  // The other routines use only the time zone of their clock.
  operands.forEach(checkExpression);
}

function notRepeatable(name: string): Error {
  return themisError('INVALID_LIVE_QUERY', {
    message: `a live query cannot call ${name}(), whose result can change without a commit; pass the value as a parameter`,
    details: { function: name },
  });
}
