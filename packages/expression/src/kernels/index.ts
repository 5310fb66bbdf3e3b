import { type Value, assert } from '@themisdb/base';
import { Constant, nullNumber, Struct } from '@themisdb/columnar';
import {
  types,
  type Routine,
  builtInOverloads,
  castRoutine,
  columnStorage,
  sortKeyRoutine,
  builtIn,
  conversions,
  numericLimits,
} from '@themisdb/sql';
import { type Expression, type Callee, operandsOf } from '../tree/expression.ts';
import { sharedValueOf, type Kernel } from './kernel.ts';
import { comparisonKernel, membershipKernel } from './comparison.ts';
import {
  arithmeticKernel,
  decimalKernel,
  extremeKernel,
  floatKernel,
  keepingKernel,
  loadDecimalKernel,
  nearestKernel,
  roundedDecimalKernel,
  roundedQuotientKernel,
  roundingKernel,
  signKernel,
} from './numbers.ts';
import {
  caseKernel,
  foldedMatchKernel,
  lengthKernel,
  matchKernel,
  positionKernel,
  splitPartKernel,
  substringKernel,
  suffixKernel,
  unpadKernel,
} from './texts.ts';
import {
  binKernel,
  dateDifferenceKernel,
  extractKernel,
  formatKernel,
  intervalFieldKernel,
  intervalKeyKernel,
  inZone,
  pointTimeKernel,
  shiftKernel,
  timestampDifferenceKernel,
  toDateKernel,
  toTimestampKernel,
  truncateKernel,
  zoneKernel,
} from './times.ts';
import { loadPointTime } from '../functions/point-times.ts';

/** Finds the kernel of an operation. Its operands are the `childrenOf` the node. */
export function kernelOf(node: Expression): Kernel | undefined {
  switch (node.type) {
    case 'Array':
      return (fields) => new Struct(fields, new Constant(true, fields[0]!.length));
    case 'Index':
      return elementKernel;
    case 'Binary':
      return comparisonKernel(node.operator, false) ?? ofAql.get(node.operator);
    case 'FunctionCall':
      return ofAql.get(node.name);
    case 'Form':
      return comparisonKernel(node.name, true) ?? ofSql.get(node.name);
    case 'Call': {
      const { routine, clock } = node;
      const kernel = ofSql.get(routine.signature) ?? ofSql.get(routine) ?? ofDecimalColumn(routine);
      return kernel && clock ? withClock(kernel, routine) : kernel;
    }
    default:
      return undefined;
  }
}

/** Adapts a kernel that computes in UTC to the time zone of a call. */
function withClock(kernel: Kernel, routine: Routine): Kernel {
  const takesInstants = ofLocalTime.has(routine.signature) || ofLocalTime.has(routine);
  const position = routine.parameterTypes.indexOf(types.timestamptz);
  return ([clock, ...operands]) => {
    const zone = (sharedValueOf(clock) as readonly Value[] | undefined)?.[0];
    // In UTC, the two kinds of timestamp are the same. The epoch does not depend on the zone.
    if (zone === 'UTC' || sharedValueOf(operands[0]) === 'epoch') return kernel(operands);
    return takesInstants && typeof zone === 'string'
      ? inZone(kernel, zone, operands, position, routine.resultType === types.timestamptz)
      : undefined;
  };
}

const elementKernel: Kernel = ([arrays, index]) => {
  const position = sharedValueOf(index);
  return arrays instanceof Struct && typeof position === 'number'
    ? arrays.fields[position]
    : undefined;
};

const ofAql = new Map<string, Kernel>([
  ...['+', '-', '*', '/', '%'].map((operator): [string, Kernel] => [
    operator,
    arithmeticKernel(operator),
  ]),
  ['IN', membershipKernel('IN')],
  ['NOT IN', membershipKernel('NOT IN')],
  ['LIKE', matchKernel('like', false)],
  ['NOT LIKE', matchKernel('like', false, true)],
  ['CONTAINS', matchKernel('contains', false)],
  ['STARTS_WITH', matchKernel('prefix', false)],
  ['LENGTH', lengthKernel(0)],
  ['SUBSTRING', substringKernel(0, false)],
  ['LEFT', substringKernel(undefined, false)],
  ['LOWER', caseKernel('lower', false)],
  ['UPPER', caseKernel('upper', false)],
  ['FLOOR', roundingKernel(Math.floor)],
  ['CEIL', roundingKernel(Math.ceil)],
]);

const { int2, int4, int8, float8, numeric, bpchar, date, timestamp, timestamptz } = types;

const ofSql = new Map<Callee, Kernel>();

/** Registers the kernel of some forms or conversions. */
function register(callees: readonly (Callee | undefined)[], kernel: Kernel): void {
  for (const callee of callees) {
    assert(callee !== undefined && !ofSql.has(callee), 'a kernel has a routine of its own');
    ofSql.set(callee, kernel);
  }
}

/** Registers a kernel for each of the functions and operators in `names`. */
function define(names: string, parameters: string, make: (name: string) => Kernel): void {
  for (const signature of builtInOverloads(names, parameters))
    register([signature], make(signature.name));
}

register(['in'], membershipKernel('in'));
for (const name of ['greatest', 'least'] as const) register([name], extremeKernel(name));

for (const type of ['int2', 'int4', 'int8']) {
  define('+ - * / %', `${type}, ${type}`, (name) => arithmeticKernel(name, type));
  define('- abs', type, (name) => signKernel(name, type));
}
register(
  [int4, int8, float8, numeric].map((from) => castRoutine(from, int2)),
  keepingKernel('int2'),
);
register(
  [int8, float8, numeric].map((from) => castRoutine(from, int4)),
  keepingKernel('int4'),
);
register(
  [float8, numeric].map((from) => castRoutine(from, int8)),
  keepingKernel('int8'),
);

const { loadRoutine, comparableRoutine } = columnStorage(float8, -1);
define('+ - * /', 'float8, float8', (name) => arithmeticKernel(name, 'float8'));
define('floor ceil trunc abs sqrt ln sin cos', 'float8', floatKernel);
register(
  [castRoutine(int8, float8), sortKeyRoutine(float8), loadRoutine, comparableRoutine],
  keepingKernel('float8'),
);

const decimalDivision = builtIn('/(numeric, numeric)');
const decimalRoundings = new Map([
  [builtIn('round(numeric, int4?)'), 'round'],
  [builtIn('trunc(numeric, int4?)'), 'trunc'],
  [builtIn('floor(numeric)'), 'floor'],
  [builtIn('ceil(numeric)'), 'ceil'],
  [builtIn('ceiling(numeric)'), 'ceil'],
]);
for (const [signature, name] of decimalRoundings) register([signature], roundedDecimalKernel(name));
define('+ - *', 'numeric, numeric', decimalKernel);
define('- abs', 'numeric', (name) => signKernel(name, 'numeric'));
register([castRoutine(numeric, float8)], nearestKernel('number'));
register([sortKeyRoutine(numeric)], nearestKernel('decimal key'));

define('~~ !~~', 'text, text', (name) => matchKernel('like', true, name === '!~~'));
define('~~* !~~*', 'text, text', (name) => foldedMatchKernel(name === '!~~*'));
define('starts_with', 'text, text', () => matchKernel('prefix', true));
define('length char_length character_length', 'text', () => lengthKernel(nullNumber));
define('substr substring', 'text, int4, int4?', () => substringKernel(1, true));
define('left', 'text, int4', () => substringKernel(undefined, true));
define('right', 'text, int4', () => suffixKernel);
define('split_part', 'text, text, int4', () => splitPartKernel);
define('strpos position', 'text, text', () => positionKernel);
define('lower upper', 'text', (name) => caseKernel(name, true));
register([sortKeyRoutine(bpchar), castRoutine(bpchar, types.text)], unpadKernel);

for (const own of [timestamp, timestamptz]) {
  const type = own.name;
  const other = own === timestamp ? timestamptz : timestamp;
  define('extract date_part', `text, ${type}`, (name) => extractKernel(name, type));
  define('date_bin', `interval, ${type}, ${type}`, () => binKernel);
  define('time_bucket', `interval, ${type}, ${type}?`, () => binKernel);
  define('date_trunc', `text, ${type}`, () => truncateKernel);
  define('timezone', `text, ${type}`, () => zoneKernel(type));
  define('to_char', `${type}, text`, () => formatKernel);
  define('+ -', `${type}, interval`, shiftKernel);
  define('-', `${type}, ${type}`, () => timestampDifferenceKernel);
  register([castRoutine(own, date)], toDateKernel);
  register([castRoutine(date, own), castRoutine(other, own)], toTimestampKernel);
}
define('extract date_part', 'text, date', (name) => extractKernel(name, 'date'));
define('+ -', 'date, int4', shiftKernel);
define('-', 'date, date', () => dateDifferenceKernel);
define('extract date_part', 'text, interval', intervalFieldKernel);
register([loadPointTime], pointTimeKernel);
register([sortKeyRoutine(types.interval)], intervalKeyKernel);

/** The routines that compute with the local time of an instant. */
const ofLocalTime = new Set<Callee>([
  ...builtInOverloads('extract date_part date_trunc', 'text, timestamptz'),
  builtIn('to_char(timestamptz, text)'),
  castRoutine(timestamptz, date),
  castRoutine(timestamptz, timestamp),
]);

/** The conversions of a `numeric` column are separate routines for each precision and scale. */
function ofDecimalColumn({ signature, resultType, typmod = -1 }: Routine): Kernel | undefined {
  if (resultType !== numeric) return undefined;
  if (signature === conversions.comparable) return nearestKernel('number');
  return signature === conversions.load && columnStorage(numeric, typmod).isOrdered
    ? loadDecimalKernel(numericLimits(typmod).scale)
    : undefined;
}

/** If a call rounds a quotient of decimals: the kernel for both operations, and its operands. */
export function quotientKernelOf(node: Expression): [Kernel, ...Expression[]] | undefined {
  if (node.type !== 'Call') return undefined;
  const name = decimalRoundings.get(node.routine.signature);
  if (name === undefined) return undefined;
  const [quotient, ...places] = node.arguments;
  const operands = operandsOf(quotient!, decimalDivision);
  return operands.length === 0 ? undefined : [roundedQuotientKernel(name), ...operands, ...places];
}
