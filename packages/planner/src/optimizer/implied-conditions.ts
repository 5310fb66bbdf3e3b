// The conditions that follow from a filter which is not a plain comparison. The filter is still rechecked.

import type { Value } from '@themisdb/base';
import {
  resolveFunction,
  sortKeyRoutine,
  types as sqlTypes,
  builtInOverloads,
  conversions,
  type Signature,
  builtIn,
  castRoutine,
  columnStorage,
} from '@themisdb/sql';
import { encryptionOf, hasServerKeys } from '@themisdb/catalog';
import {
  form,
  foldConstants,
  valueToExpression,
  isMovable,
  attributeWithText,
  operandsOf,
  prefixOf,
  type PatternSyntax,
  immutableCall,
  isSqlNode,
  jsonbField,
} from '@themisdb/expression';
import { asAccess } from '../plan/attribute-access.ts';
import { attribute, binary } from '../plan/build.ts';
import type { Expression } from '../plan/expression.ts';
import type { ScanNode } from '../plan/node.ts';
import { rowVariablesOf } from '../plan/variables.ts';
import { compare, conditionsOf, type Condition } from './condition.ts';
import type { Parameters } from './statistics/parameters.ts';

type Scanned = Pick<ScanNode, 'collection' | 'variable'>;

/** Extracts all conditions of a filter that an index scan can use. */
export function scanConditions(
  filter: Expression,
  scan: Scanned,
  parameters: Parameters,
): Condition[] {
  if (!isMovable(filter)) return [];
  const plain = conditionsOf(filter, scan.variable);
  const match = patternMatchOf(filter);
  const conditions = [
    ...plain,
    ...plain.flatMap((condition) => onAttribute(condition, scan.variable)),
    ...plain.flatMap((condition) => onLabels(condition, scan.variable)),
    ...plain.flatMap((condition) => onLowerCase(condition, scan, parameters)),
    ...onBoolean(filter, scan),
    ...onSubnet(filter, scan.variable),
    ...(match === undefined ? [] : prefixRange(match, filter, scan.variable, parameters)),
  ];
  if (!hasServerKeys(scan.collection)) return conditions;
  // The index of an encrypted attribute is not in the order of the values. It takes the pattern as its lower bound.
  const isPrefixBound = ({ kind, steps }: Condition): boolean =>
    (kind === 'lower' || kind === 'upper') &&
    encryptionOf(scan.collection, steps[0] ?? '')?.includes('prefix') === true;
  const patterns =
    match === undefined || match.syntax === 'regex'
      ? []
      : compare('lower', true, match.text, match.pattern, filter, scan.variable);
  return [...conditions.filter((one) => !isPrefixBound(one)), ...patterns.filter(isPrefixBound)];
}

/** `WHERE done` is `done = true`. In AQL, `!done` is `done == false` unless the column can be null. */
function onBoolean(filter: Expression, { collection, variable }: Scanned): Condition[] {
  const subject = filter.type === 'Unary' && filter.operator === '!' ? filter.operand : filter;
  const [name, ...more] = asAccess(subject)?.steps ?? [];
  const column = collection.columns?.find((each) => each.name === name);
  if (more.length > 0 || column?.type !== 'bool' || (subject !== filter && column.notNull !== true))
    return [];
  return compare(
    'equal',
    false,
    subject,
    valueToExpression(subject === filter, filter.span),
    filter,
    variable,
  );
}

/** AQL's LOWER() and SQL's lower() differ only for null, a final sigma and İ, whose lower case has a combining dot. */
function onLowerCase(
  condition: Condition,
  { collection }: Scanned,
  parameters: Parameters,
): Condition[] {
  const { kind, subject, value } = condition;
  if (subject.type !== 'FunctionCall' || subject.name !== 'LOWER' || collection.sql === undefined)
    return [];
  if (
    (kind !== 'equal' && kind !== 'in') ||
    !parameters.assume('plain lower case', [value], isPlainLowerCase)
  )
    return [];
  return [
    {
      ...condition,
      subject: immutableCall(resolveFunction('lower', [sqlTypes.text]), subject.arguments),
      exact: false,
    },
  ];
}

function isPlainLowerCase(values: readonly unknown[]): boolean {
  return (
    values.length > 0 &&
    values.flat().every((text) => typeof text === 'string' && !/^$|ς|\u0307/.test(text))
  );
}

const containedBy = builtInOverloads('<< <<=', 'inet, inet');
const contains = builtInOverloads('>> >>=', 'inet, inet');

/** The addresses within a network lie between its first and its last one. */
function onSubnet(filter: Expression, variable: string): Condition[] {
  const [address, network] = [
    ...operandsOf(filter, ...containedBy),
    ...operandsOf(filter, ...contains).toReversed(),
  ];
  if (address === undefined || network === undefined) return [];
  const { inet, int4 } = sqlTypes;
  const call = (name: string, ...values: Expression[]): Expression =>
    immutableCall(resolveFunction(name, [inet, int4].slice(0, values.length)), values);
  const keyOf = (value: Expression): Expression => immutableCall(sortKeyRoutine(inet)!, [value]);
  const last = call('set_masklen', call('broadcast', network), valueToExpression(-1, filter.span));
  return [
    ...compare(
      'lower',
      true,
      keyOf(address),
      folded(keyOf(call('network', network))),
      filter,
      variable,
    ),
    ...compare('upper', true, keyOf(address), folded(keyOf(last)), filter, variable),
  ].map((each) => ({ ...each, exact: false }));
}

const labelsMax = 100;

/** For the sort key of an enum type: the column, whose index holds labels, and all labels in their order. */
export function enumKeyOf(
  key: Expression,
): { readonly column: Expression; readonly labels: readonly string[] } | undefined {
  const [column] = operandsOf(key, conversions.sortKey);
  if (key.type !== 'Call' || column === undefined) return undefined;
  const labels = key.routine.resultType.enum?.labels;
  return labels !== undefined && labels.length <= labelsMax ? { column, labels } : undefined;
}

/** A bound on a value of an enum type is a list of labels. */
function onLabels(
  { kind, subject, value, inclusive, source }: Condition,
  variable: string,
): Condition[] {
  const key =
    (kind === 'lower' || kind === 'upper') && value.type !== 'Null'
      ? enumKeyOf(subject)
      : undefined;
  if (key === undefined) return [];
  const literal = (each: Value): Expression => valueToExpression(each, value.span);
  const bound = binary(kind === 'lower' ? '+' : '-', value, literal(inclusive ? 0 : 1));
  const positions = kind === 'lower' ? [bound, literal(labelsMax)] : [literal(0), bound];
  const list = folded(form('slice', [literal(key.labels), literal(0), ...positions]));
  return compare('in', false, key.column, list, source, variable).map((each) => ({
    ...each,
    exact: false,
  }));
}

interface PatternMatch {
  readonly text: Expression;
  readonly pattern: Expression;
  readonly syntax: PatternSyntax;
}

const sqlMatches = new Map<Signature, PatternSyntax>([
  [builtIn('~~(text, text)'), 'like'],
  [builtIn('~(text, text)'), 'regex'],
  [builtIn('^@(text, text)'), 'prefix'],
  [builtIn('starts_with(text, text)'), 'prefix'],
]);

function patternMatchOf(filter: Expression): PatternMatch | undefined {
  if (filter.type === 'Binary' && filter.operator === 'LIKE')
    return { text: filter.left, pattern: filter.right, syntax: 'like' };
  if (
    filter.type === 'FunctionCall' &&
    /^(STARTS_WITH|LIKE)$/.test(filter.name) &&
    filter.arguments.length === 2
  ) {
    const [text, pattern] = filter.arguments as [Expression, Expression];
    return { text, pattern, syntax: filter.name === 'LIKE' ? 'like' : 'prefix' };
  }
  for (const [signature, syntax] of sqlMatches) {
    const [text, pattern] = operandsOf(filter, signature);
    if (pattern !== undefined) return { text: text!, pattern, syntax };
  }
  return undefined;
}

/** The range of the texts that start as the pattern does. For a parameter, each execution computes it. */
function prefixRange(
  { text, pattern, syntax }: PatternMatch,
  source: Expression,
  variable: string,
  parameters: Parameters,
): Condition[] {
  const kind = parameters.assume(
    `${syntax} prefix`,
    [pattern],
    kindOfPrefix.bind(undefined, syntax),
  );
  if (kind === undefined) return [];
  // AQL converts other values to texts before it matches them.
  const types = kind === 'json' && !isSqlNode(source) && { onlyFor: 'string' as const };
  const start = form('prefix', [pattern, valueToExpression(syntax, pattern.span)]);
  return [
    ...compare('lower', true, text, folded(start), source, variable),
    ...compare('upper', false, text, folded(form('after prefix', [start])), source, variable),
  ].flatMap((condition) => [
    { ...condition, ...types, exact: false },
    ...onAttribute(condition, variable),
  ]);
}

/** Tells whether a pattern has a prefix, and whether the text of a number, boolean, array or object could start with it. */
function kindOfPrefix(
  syntax: PatternSyntax,
  [pattern]: readonly unknown[],
): 'text' | 'json' | undefined {
  const prefix = typeof pattern === 'string' ? prefixOf(pattern, syntax) : '';
  if (prefix === '') return undefined;
  return /^([[{]|[-\d][\d.]*(e[-+\d]*)?$)/.test(prefix) ||
    'true'.startsWith(prefix) ||
    'false'.startsWith(prefix)
    ? 'json'
    : 'text';
}

function folded(expression: Expression): Expression {
  return foldConstants(expression, { bind: () => undefined });
}

const castsToInteger = [sqlTypes.int2, sqlTypes.int4, sqlTypes.int8].map((type) =>
  castRoutine(sqlTypes.text, type),
);

/** Like `attributeWithText`, for `(doc->>'age')::int`. */
export function attributeWithInteger(subject: Expression): Expression | undefined {
  const [typed, type] = operandsOf(subject, 'typed');
  if (type?.type === 'String' && type.value === 'integer') return typed;
  const [text] = operandsOf(subject, ...castsToInteger);
  return text && attributeWithText(text);
}

/** Translates a condition on the text of an attribute, or on its cast to an integer, to the attribute itself. */
function onAttribute(condition: Condition, variable: string): Condition[] {
  const { kind, inclusive, subject, value, source } = condition;
  const on = (
    attribute: Expression,
    as: Condition['kind'],
    bound: Expression,
    more?: Partial<Condition>,
  ): Condition[] =>
    compare(as, inclusive, attribute, bound, source, variable).map((each) => ({
      ...each,
      exact: false,
      ...more,
    }));
  if (kind === 'contains') return [];
  const isRange = kind === 'lower' || kind === 'upper';
  const text = attributeWithText(subject);
  // The text is null exactly if the attribute is.
  if (value.type === 'Null')
    return text === undefined ? [] : on(text, kind, value, { exact: true });
  if (text !== undefined)
    return isRange
      ? on(text, kind, value, { onlyFor: 'string' })
      : on(text, 'in', folded(form('values with text', [value])));
  const number = attributeWithInteger(subject);
  if (number === undefined || kind === 'in') return [];
  if (isRange) return on(number, kind, value, { onlyFor: 'number' });
  // Any other value could be null, which IS NOT DISTINCT FROM matches.
  if (value.type !== 'Number' && !(value.type === 'Reference' && value.name.startsWith('@')))
    return [];
  return (['lower', 'upper'] as const).flatMap((side) =>
    on(number, side, value, { onlyFor: 'number', inclusive: true }),
  );
}

const loadJsonb = columnStorage(sqlTypes.jsonb, -1).loadRoutine!;

/** The attribute, or the row, that holds a value of type jsonb. */
export function storedPathOf(value: Expression): Expression | undefined {
  const [object, key] = operandsOf(value, jsonbField);
  if (key?.type === 'String' && !key.value.startsWith('_')) {
    const path = storedPathOf(object!);
    return path && attribute(path, [key.value]);
  }
  const [column] = operandsOf(value, loadJsonb);
  if (column !== undefined) return storedPathOf(column);
  const [row] = operandsOf(value, 'document', 'tags');
  return (
    row ??
    (asAccess(value)?.steps.length === 1 && rowVariablesOf(value).length > 0 ? value : undefined)
  );
}
