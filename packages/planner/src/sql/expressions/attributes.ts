// The attributes of documents have the type `untyped`. This file chooses the types in which operators and functions take them.

import { isThemisError } from '@themisdb/base';
import { types, untyped, type SqlType } from '@themisdb/sql';
import { coerce } from './coerce.ts';
import type { BindContext } from '../context.ts';
import { typedForm, type Typed } from './typed.ts';

/** Converts an attribute to a type, and leaves any other value as it is. */
export function attributeAs(type: SqlType, value: Typed, context: BindContext): Typed {
  return value.type === untyped ? coerce(value, type, context) : value;
}

/** Chooses an overload. The attributes among the operands get the first type for which there is one. */
export function overloadFor<Routine>(
  name: string,
  operands: readonly Pick<Typed, 'type'>[],
  resolve: (given: readonly SqlType[]) => Routine,
): Routine {
  const given = operands.map(({ type }) => type);
  if (!given.includes(untyped)) return resolve(given);
  const candidates = [
    ...(/^(to_jsonb?|jsonb?_(build_\w+|(object_)?agg))$/.test(name) ? [untyped] : []),
    ...(name.startsWith('st_') ? [types.geography] : []),
    ...(/json|^count$/.test(name) ? [types.jsonb] : []),
    ...(/^[-+*/%^]$/.test(name) ? [types.numeric] : []),
    types.text,
    types.numeric,
    types.jsonb,
    types.timestamptz,
    types.unknown,
    types._text,
  ];
  let failure: unknown;
  for (const candidate of candidates) {
    try {
      return resolve(given.map((type) => (type === untyped ? candidate : type)));
    } catch (error) {
      if (!isThemisError(error)) throw error;
      failure ??= error;
    }
  }
  throw failure;
}

/** Returns a number or a boolean as a document has it, or undefined for a value of another type. */
export function asAttribute(value: Typed, context: BindContext): Typed | undefined {
  const { type } = value;
  if (type === untyped || type === types.bool || /^int\d$/.test(type.name)) return value;
  return [types.numeric, types.float4, types.float8].includes(type)
    ? typedForm('finite', untyped, [coerce(value, types.float8, context)], {
        isNullable: value.isNullable,
      })
    : undefined;
}

/**
 * Returns the keys by which an attribute is compared with another value, without a conversion that could fail or hide
 * it from an index. Returns undefined if it has to be converted to the type of that value.
 */
export function attributeKeys(
  attribute: Typed,
  other: Typed,
  isEquality: boolean,
  context: BindContext,
): [Typed, Typed] | undefined {
  if (other.parameter !== undefined) context.comparedWithAttributes.add(other.parameter);
  const key = asAttribute(other, context);
  if (key !== undefined) {
    if (isEquality || other.type === untyped) return [attribute, key];
    return [
      typedForm('of same type', untyped, [attribute, key], { unfiltered: attribute.expression }),
      key,
    ];
  }
  // Drivers send numbers as parameters without a type, which are described as text.
  const { type, constant, expression } = other;
  const mayBeNumber =
    constant === undefined
      ? (type === types.unknown || type === types.text) &&
        expression.type === 'Reference' &&
        expression.name.startsWith('@')
      : type === types.unknown && !Number.isNaN(Number(constant));
  if (isEquality || !mayBeNumber) return undefined;
  if (expression.type === 'Reference') context.unlikeLiterals.add(Number(expression.name.slice(1)));
  return [
    attribute,
    typedForm('read like', untyped, [coerce(other, types.text, context), attribute]),
  ];
}
