import { GraphQLError } from 'graphql';
import { isThemisError, type Value } from '@themisdb/base';
import type { ColumnSpec } from '@themisdb/catalog';
import { sqlColumnType, sqlOperand } from '@themisdb/models';
import { stringifyJson } from '@themisdb/protocol';
import type { Table } from './model.ts';

/** A value that is compared or sorted. SQL compares the columns of tables, and AQL the attributes of documents. */
export interface Subject {
  readonly value: string;
  /** For a column of a table. `reference` is its form in the calls of the planner's `comparisons-in-aql.ts`. */
  readonly column?: { readonly spec: ColumnSpec; readonly reference: string };
}

export function attributeOf(row: string, ...steps: readonly string[]): string {
  return (
    row +
    steps
      .map((step) => (/^\w+$/.test(step) ? `.\`${step}\`` : `[${JSON.stringify(step)}]`))
      .join('')
  );
}

export function subjectOf(row: string, { info }: Table, attribute: string): Subject {
  const value = attributeOf(row, attribute);
  const spec = info.columns?.find(({ name }) => name === attribute);
  const reference = `[${row}, ${JSON.stringify(info.name)}, ${JSON.stringify(attribute)}]`;
  return spec === undefined ? { value } : { value, column: { spec, reference } };
}

/** Like `subjectOf`, for the GraphQL name of a column. */
export function fieldOf(row: string, table: Table, name: string): Subject {
  return subjectOf(row, table, table.columns.get(name)!.attribute);
}

/** The value in a form that tells a column's NULL from the null of JSON. */
export function storedOf({ value, column }: Subject): string {
  return column === undefined ? value : `SQL::STORED(${column.reference})`;
}

export function isNull(subject: Subject, wanted: boolean = true): string {
  const isJson = /^jsonb?$/.test(subject.column?.spec.sql?.type ?? '');
  return `${isJson ? storedOf(subject) : subject.value} ${wanted ? '==' : '!='} null`;
}

const operators: Readonly<Record<string, { readonly sql: string; readonly aql?: string }>> = {
  _eq: { sql: '=', aql: '==' },
  _gt: { sql: '>' },
  _gte: { sql: '>=' },
  _lt: { sql: '<' },
  _lte: { sql: '<=' },
  _in: { sql: 'in' },
  _has: { sql: 'has' },
  _like: { sql: '~~' },
  _ilike: { sql: '~~*' },
};
const digitsPerTerm = 1000;
const negations: Readonly<Record<string, string>> = { _neq: '_eq', _nin: '_in' };

/** The condition that a comparison such as `_gt` is true, or that it is false. For a null it is neither. */
export function comparison(
  writer: { bind(value: unknown): string; spend(terms: number): void },
  subject: Subject,
  name: string,
  given: Value,
  truth: boolean = true,
): string {
  if (name === '_is_null') return isNull(subject, given === truth);
  if (name in negations) return comparison(writer, subject, negations[name]!, given, !truth);
  const { value, column } = subject;
  const { sql, aql = sql } = operators[name]!;
  if (column !== undefined) writer.spend(longDigitsOf(column.spec, given) / digitsPerTerm);
  const typed = column && operandFor(column.spec, name, given);
  if (typed !== undefined)
    return `SQL::IS(${truth}, ${column!.reference}, "${sql}", ${writer.bind(typed)})`;
  const operand = writer.bind(given);
  const test =
    name === '_has'
      ? `${operand} IN ${value}`
      : name.endsWith('like')
        ? `LIKE(${value}, ${operand}, ${name === '_ilike'})`
        : `${value} ${aql} ${operand}`;
  // In AQL, null is an ordinary value, which is less than all others.
  if (truth && /^_(eq|gte?|in|has)$/.test(name)) return test;
  return `(${truth ? test : `NOT (${test})`} AND ${isNull(subject, false)})`;
}

/** Counts the digits of the long decimals in an operand. Converting them is slow, and even 1e99999 is one. */
function longDigitsOf(spec: ColumnSpec, given: Value): number {
  const { type } = sqlColumnType(spec);
  if ((type.element ?? type).name !== 'numeric') return 0;
  let digits = 0;
  for (const [text, exponent] of stringifyJson(given).matchAll(/e[+-]?(\d{3,})|\d+/gi))
    if (exponent !== undefined) digits += Number(exponent);
    else if (text.length >= 100) digits += text.length;
  return digits;
}

/** Returns undefined for the tests that GraphQL adds to SQL's: `_like` on other types than text, and `_has` on JSON. */
function operandFor(spec: ColumnSpec, name: string, given: Value): Value | undefined {
  const { type } = sqlColumnType(spec);
  if (name.endsWith('like')) return type.category === 'S' ? given : undefined;
  try {
    if (name === '_in') return (given as Value[]).map((each) => sqlOperand(each, spec));
    if (name !== '_has') return sqlOperand(given, spec);
    return type.element && sqlOperand(given, spec, type.element);
  } catch (error) {
    if (!isThemisError(error)) throw error;
    throw new GraphQLError(
      `The column "${spec.name}" cannot be compared with this value: ${error.message}`,
    );
  }
}

/** The condition that a foreign key references a key. */
export function references(foreign: Subject, key: Subject): string {
  return foreign.column && key.column
    ? `SQL::REFERENCES(${foreign.column.reference}, ${key.column.reference})`
    : `${foreign.value} != null AND ${key.value} == ${foreign.value}`;
}
