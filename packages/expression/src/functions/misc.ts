import { compareValues, isArray, isNumber, isObject, objectFrom, type Value } from '@themisdb/base';
import { themisError, tryFormatIso, version } from '@themisdb/protocol';
import { msOfTimestamp, tryTimestamp } from '@themisdb/storage';
import type { EvaluationContext } from '../runtime/contract.ts';
import { toInteger, truthy } from '../runtime/convert.ts';
import type { AqlFunction } from './contract.ts';
import {
  alias,
  define,
  define1,
  define2,
  defineSteps,
  nondeterministic,
  warned,
  wrongType,
} from './define.ts';

function firstThat(values: readonly Value[], test: (value: Value) => boolean): Value {
  return values.find(test) ?? null;
}

function fail(values: readonly Value[]): never {
  const [reason] = values;
  throw themisError('AQL_FAIL', {
    message: typeof reason === 'string' ? reason : 'The query called FAIL().',
  });
}

/**
 * Implements MIN_MATCH(). The arguments are the conditions, followed by the minimum number that must be
 * true.
 */
function minMatch(values: readonly Value[], context: EvaluationContext): Value {
  const needed = values.at(-1)!;
  if (!isNumber(needed)) return wrongType(context, 'MIN_MATCH');
  return values.slice(0, -1).filter(truthy).length >= toInteger(needed);
}

function inRange(values: readonly Value[], context: EvaluationContext): Value {
  const [value, low, high, includeLow, includeHigh] = values as [Value, Value, Value, Value, Value];
  if (typeof includeLow !== 'boolean' || typeof includeHigh !== 'boolean') {
    return wrongType(context, 'IN_RANGE');
  }
  const fromLow = compareValues(value, low);
  const fromHigh = compareValues(value, high);
  return (includeLow ? fromLow >= 0 : fromLow > 0) && (includeHigh ? fromHigh <= 0 : fromHigh < 0);
}

const passThrough = define1('PASSTHRU(value) → any', 'Returns its argument.', (value) => value);

/** The upper 48 bits of a revision are milliseconds since 1970. The rest is a counter within that millisecond. */
function decodeRev(rev: Value, context: EvaluationContext): Value {
  const timestamp = typeof rev === 'string' ? tryTimestamp(rev) : undefined;
  if (timestamp === undefined) return wrongType(context, 'DECODE_REV');
  const date = tryFormatIso(msOfTimestamp(timestamp)) ?? null;
  return objectFrom({ date, count: Number(timestamp & 0xffffn) });
}

export const miscFunctions: readonly AqlFunction[] = [
  define('NOT_NULL(value, more*) → any', 'The first value that is not null.', (values) =>
    firstThat(values, (value) => value !== null),
  ),
  define('FIRST_LIST(value, more*) → array', 'The first value that is an array.', (values) =>
    firstThat(values, isArray),
  ),
  define('FIRST_DOCUMENT(value, more*) → object', 'The first value that is an object.', (values) =>
    firstThat(values, isObject),
  ),
  define(
    'MIN_MATCH(condition, more*) → bool',
    'Whether a minimum number of the conditions are true. That number is the last argument.',
    minMatch,
  ),
  define(
    'IN_RANGE(value, low, high, includeLow, includeHigh) → bool',
    'Whether a value lies between two bounds.',
    inRange,
  ),
  passThrough,
  alias('V8', passThrough),
  nondeterministic(
    defineSteps(
      'SLEEP(seconds) → null',
      'Sleeps for the given number of seconds.',
      function* ([seconds], context) {
        if (typeof seconds !== 'number' || seconds < 0) return wrongType(context, 'SLEEP');
        // The steps that suspend an expression for the first time are discarded, and must not sleep.
        yield;
        context.sleepMs = seconds * 1000;
        yield;
        return null;
      },
    ),
  ),
  nondeterministic(
    define(
      'CURRENT_USER() → string',
      'The name of the current user, or null if authentication is disabled.',
      (_values, context) => context.user ?? null,
    ),
  ),
  define('VERSION() → string', 'The version of the server.', () => version),
  define1('DECODE_REV(rev) → object', 'Decodes a _rev into its date and counter.', decodeRev),
  nondeterministic(
    define1(
      'NOOPT(value) → any',
      'Returns its argument and prevents optimization.',
      (value) => value,
    ),
  ),
  nondeterministic(
    define1(
      'NOEVAL(value) → any',
      'Returns its argument and prevents early evaluation.',
      (value) => value,
    ),
  ),
  nondeterministic(define('FAIL(reason?) → null', 'Aborts the query with an error.', fail)),
  nondeterministic(
    define2(
      'ASSERT(condition, message) → bool',
      'Aborts the query with an error unless the condition is true.',
      (condition, message, context) => {
        if (typeof message !== 'string') return wrongType(context, 'ASSERT');
        if (truthy(condition)) return true;
        throw themisError('AQL_FAIL', { message });
      },
    ),
  ),
  nondeterministic(
    define2(
      'WARN(condition, message) → bool',
      'Raises a warning unless the condition is true.',
      (condition, message, context) => {
        if (typeof message !== 'string') return wrongType(context, 'WARN');
        if (truthy(condition)) return true;
        context.warn('AQL_USER_WARNING', message);
        return false;
      },
    ),
  ),
  nondeterministic(
    define(
      'CURRENT_DATABASE() → string',
      'The namespace the query runs in.',
      (_values, context) => context.namespace,
    ),
  ),
];

/** Defines CALL() and APPLY(), which look up a function by name at run time. */
export function dynamicCalls(
  find: (name: string) => AqlFunction | undefined,
): readonly AqlFunction[] {
  const call = (
    caller: string,
    nameValue: Value,
    values: readonly Value[],
    context: EvaluationContext,
  ): Value => {
    if (typeof nameValue !== 'string') return wrongType(context, caller);
    const name = nameValue.toUpperCase();
    const callee = name === 'CALL' || name === 'APPLY' ? undefined : find(name);
    if (callee === undefined) {
      throw themisError('AQL_UNKNOWN_FUNCTION', {
        message: `${caller}(): there is no function ${JSON.stringify(name.slice(0, 80))} to call.`,
        details: { function: name.slice(0, 80) },
      });
    }
    if (values.length < callee.argumentsMin || values.length > callee.argumentsMax) {
      return warned(context, name, 'AQL_FUNCTION_ARGUMENTS', 'wrong number of arguments.');
    }
    return callee.call(values, context);
  };
  return [
    nondeterministic(
      define('CALL(name, argument?, more*) → any', 'Calls a function by name.', (values, context) =>
        call('CALL', values[0]!, values.slice(1), context),
      ),
    ),
    nondeterministic(
      define(
        'APPLY(name, arguments?) → any',
        'Calls a function by name with an array of arguments.',
        ([name, list], context) => {
          if (list !== undefined && !isArray(list)) return wrongType(context, 'APPLY');
          return call('APPLY', name!, list ?? [], context);
        },
      ),
    ),
  ];
}
