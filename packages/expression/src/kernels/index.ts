import type { Value } from '@themisdb/base';
import { Constant, nullNumber, Struct } from '@themisdb/columnar';
import { types } from '@themisdb/sql';
import type { Expression } from '@themisdb/aql';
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
  shiftKernel,
  timestampDifferenceKernel,
  toDateKernel,
  toTimestampKernel,
  truncateKernel,
  zoneKernel,
} from './times.ts';
import { routineOf, typedCallNames } from '../compiler/typed-call.ts';

/** Finds the kernel of an operation. The operands of a typed call exclude the id of its routine. */
export function kernelOf(node: Expression): Kernel | undefined {
  if (node.type === 'Array')
    return (fields) => new Struct(fields, new Constant(true, fields[0]!.length));
  if (node.type === 'Index') return elementKernel;
  if (node.type === 'Binary')
    return comparisonKernel(node.operator, false) ?? ofAql.get(node.operator);
  if (node.type !== 'FunctionCall') return undefined;
  const id = routineOf(node);
  if (id === undefined) return ofAql.get(node.name);
  const signature = signatureOf(id);
  const isFormat = signature.startsWith('to_char(timestamp');
  const kernel = isFormat ? formatKernel : ofRoutine(id);
  if (kernel === undefined) return undefined;
  if (node.name === typedCallNames.immutable)
    return isFormat ? (operands) => kernel(operands.toReversed()) : kernel;
  const takesInstants = /^\w+\((text, )?timestamptz(, (date|timestamp|text))?\)/.test(signature);
  return ([clock, ...operands]) => {
    if (isFormat) operands.reverse();
    const zone = (sharedValueOf(clock) as readonly Value[] | undefined)?.[0];
    // In UTC, the two kinds of timestamp are the same. The epoch does not depend on the zone.
    if (zone === 'UTC' || sharedValueOf(operands[0]) === 'epoch') return kernel(operands);
    return takesInstants && typeof zone === 'string'
      ? inZone(kernel, zone, operands, signature.startsWith('date_trunc'))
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

const typeNames = new Map(Object.values(types).map(({ oid, name }) => [oid, name]));

/** Writes the id of a routine as a signature, such as `cast(int4, int8)` or `length(text)`. */
export function signatureOf(id: string): string {
  const [, word, first, second] = /^(\w+) \[(\d+)(?:,(-?\d+))?\]$/.exec(id) ?? [];
  if (word === undefined) return /^call \["(.+?\))"/.exec(id)?.[1] ?? id;
  return `${word}(${[typeNames.get(Number(first)), ...(word === 'cast' ? [typeNames.get(Number(second))] : [])].join(', ')})`;
}

const decimalRounding = /^(round|trunc|floor|ceil)(?:ing)?\(numeric/;

/** If a call rounds a quotient of decimals: the kernel for both operations, and its operands. */
export function quotientKernelOf(
  node: Expression,
  [first, ...places]: readonly Expression[],
): [Kernel, ...Expression[]] | undefined {
  const name = decimalRounding.exec(signatureOf(routineOf(node) ?? ''))?.[1];
  return name !== undefined &&
    first?.type === 'FunctionCall' &&
    signatureOf(routineOf(first) ?? '') === '/(numeric, numeric)'
    ? [roundedQuotientKernel(name), ...first.arguments.slice(1), ...places]
    : undefined;
}

const ofSql: readonly (readonly [RegExp, (...groups: string[]) => Kernel])[] = [
  [/^in$/, () => membershipKernel('in')],
  [/^([-+*/%])\((int[248]|float8), \2\)/, arithmeticKernel],
  [/^([-+*])\(numeric, numeric\)/, decimalKernel],
  [/^cast\((?:int[248]|float8|numeric), (int[248])\)/, keepingKernel],
  [
    /^cast\(int[248], float8\)|^(?:load|sortKey|comparable)\(float8\)/,
    () => keepingKernel('float8'),
  ],
  [/^cast\(numeric, float8\)|^comparable\(numeric\)/, () => nearestKernel('number')],
  [/^sortKey\(numeric\)/, () => nearestKernel('decimal key')],
  [/^(!?)~~\(text, text\)/, (not) => matchKernel('like', true, not === '!')],
  [/^starts_with\(text, text\)/, () => matchKernel('prefix', true)],
  [/^(char_|character_)?length\(text\)/, () => lengthKernel(nullNumber)],
  [/^substr(ing)?\(text, int4/, () => substringKernel(1, true)],
  [/^split_part\(text/, () => splitPartKernel],
  [/^(strpos|position)\(text, text\)/, () => positionKernel],
  [/^(lower|upper)\(text\)/, (name) => caseKernel(name, true)],
  [/^left\(text, int4\)/, () => substringKernel(undefined, true)],
  [/^sortKey\(bpchar\)|^cast\(bpchar, text\)/, () => unpadKernel],
  [/^(extract|date_part)\(text, (date|timestamp|timestamptz)\)/, extractKernel],
  [/^(date_bin|time_bucket)\(interval, (timestamp|timestamptz), \2/, () => binKernel],
  [/^date_trunc\(text, timestamp(tz)?\)/, () => truncateKernel],
  [/^cast\(timestamp(tz)?, date\)/, () => toDateKernel],
  [/^cast\((date|timestamp|timestamptz), timestamp(tz)?\)/, () => toTimestampKernel],
  [/^timezone\(text, (timestamp|timestamptz)\)/, zoneKernel],
  [/^([-+])\((?:date, int4|timestamp(?:tz)?, interval)\)/, shiftKernel],
  [/^-\(date, date\)/, () => dateDifferenceKernel],
  [/^(floor|ceil|trunc|abs|sqrt|ln|sin|cos)\(float8\)/, floatKernel],
  [decimalRounding, roundedDecimalKernel],
  [/^(-|abs)\((int[248]|numeric)\)/, signKernel],
  [/^(greatest|least)$/, extremeKernel],
  [/^(!?)~~\*\(text, text\)/, (not) => foldedMatchKernel(not === '!')],
  [/^right\(text, int4\)/, () => suffixKernel],
  [/^-\((timestamp|timestamptz), \1\)/, () => timestampDifferenceKernel],
  [/^sortKey\(interval\)/, () => intervalKeyKernel],
  [/^(extract|date_part)\(text, interval\)/, intervalFieldKernel],
];

function ofRoutine(id: string): Kernel | undefined {
  const signature = signatureOf(id);
  if (signature === 'load(numeric)') {
    const limits = Number(/,(-?\d+)/.exec(id)![1]) - 4;
    const [precision, scale] = [limits >> 16, limits & 0xffff];
    return limits >= 0 && precision <= 15 && scale <= precision
      ? loadDecimalKernel(scale)
      : undefined;
  }
  for (const [pattern, make] of ofSql) {
    const match = pattern.exec(signature);
    if (match !== null) return make(...match.slice(1));
  }
  return comparisonKernel(id, true);
}
