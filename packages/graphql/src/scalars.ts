import {
  GraphQLBoolean,
  GraphQLError,
  GraphQLFloat,
  GraphQLInt,
  GraphQLScalarType,
  GraphQLString,
  Kind,
  type ValueNode,
} from 'graphql';
import { makeObject, type Value } from '@themisdb/base';
import { parseJson } from '@themisdb/protocol';

export type ScalarName =
  | 'String'
  | 'Int'
  | 'Float'
  | 'Boolean'
  | 'BigInt'
  | 'Decimal'
  | 'Timestamp'
  | 'Date'
  | 'UUID'
  | 'JSON';

/** Unlike the library's conversion, it keeps the digits of 64-bit integers. */
function valueOf(
  node: ValueNode,
  variables: Readonly<Record<string, unknown>> | null | undefined,
): Value {
  if (node.kind === Kind.INT || node.kind === Kind.FLOAT) return parseJson(node.value);
  if (node.kind === Kind.LIST) return node.values.map((each) => valueOf(each, variables));
  if (node.kind === Kind.VARIABLE) return (variables?.[node.name.value] ?? null) as Value;
  if (node.kind !== Kind.OBJECT) return node.kind === Kind.NULL ? null : node.value;
  const object = makeObject();
  for (const { name, value } of node.fields) object[name.value] = valueOf(value, variables);
  return object;
}

/** A scalar that is given as a string or a number, whose text must match a pattern. */
function textual(
  name: ScalarName,
  description: string,
  pattern: RegExp,
  convert: (text: string) => Value = String,
): GraphQLScalarType {
  const parseValue = (value: unknown): Value => {
    const isPlain =
      typeof value === 'string' || typeof value === 'number' || typeof value === 'bigint';
    if (isPlain && pattern.test(String(value))) return convert(String(value));
    throw new GraphQLError(`Invalid ${name}. ${description}`);
  };
  return new GraphQLScalarType({
    name,
    description,
    parseValue,
    parseLiteral: (node) => parseValue('value' in node ? node.value : undefined),
  });
}

export const scalars: Readonly<Record<ScalarName, GraphQLScalarType>> = {
  String: GraphQLString,
  Int: GraphQLInt,
  Float: GraphQLFloat,
  Boolean: GraphQLBoolean,
  BigInt: textual(
    'BigInt',
    'A 64-bit integer, returned as a number. It may be given as a string.',
    /^-?(0|[1-9]\d{0,18})$/,
    parseJson,
  ),
  Decimal: textual(
    'Decimal',
    'An exact number, returned as a string such as "19.9".',
    /^(-?\d+(\.\d+)?(e[+-]?\d+)?|NaN)$/i,
  ),
  Timestamp: textual(
    'Timestamp',
    'A time in ISO 8601, such as "2026-01-31T08:00:00Z".',
    /^([+-]?\d{4,6}-\d\d-\d\d|-?infinity$)/,
  ),
  Date: textual('Date', 'A day, such as "2026-01-31".', /^([+-]?\d{4,7}-\d\d-\d\d|-?infinity)$/),
  UUID: textual(
    'UUID',
    'A UUID in its usual form, with hyphens.',
    /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i,
    (text) => text.toLowerCase(),
  ),
  JSON: new GraphQLScalarType({
    name: 'JSON',
    description: 'Any JSON value.',
    parseValue: (value) => value,
    parseLiteral: valueOf,
  }),
};
