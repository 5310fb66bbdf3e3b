import { isArray, isObject, isThemisError, thresholds, type Value } from '@themisdb/base';
import {
  callUnitsMax,
  commonType,
  documentStorage,
  findCast,
  isCollatable,
  modifierRoutine,
  readsWithModifier,
  resolveFunction,
  implementationOf,
  sqlError,
  sqlstateOf,
  types,
  untyped,
  utcContext,
  conversion,
  conversions,
  holdsTimes,
  type CastContext,
  type SqlType,
  type Routine,
} from '@themisdb/sql';
import { isSmall, relativeTime, valueBytes, type Call } from '@themisdb/expression';
import type { Expression } from '../../plan/expression.ts';
import type { BindContext } from '../context.ts';
import type { ModifiedType } from '../tree.ts';
import { commonDomain, domainOfResult } from './domains.ts';
import {
  collationOf,
  commonCollation,
  constant,
  dependence,
  inheritedDefault,
  form,
  literal,
  span,
  typed,
  type Typed,
} from './typed.ts';

export interface CallOptions {
  /** By default, that of the routine. */
  readonly volatility?: Call['volatility'];
  /** Whether the result is null only if an operand is. */
  readonly keepsValues?: boolean;
}

const foldedBytesMax = 65_536;
/** Binding cannot be interrupted, so all calls of a statement share this limit. */
const foldedUnitsMax = callUnitsMax / 4;

/** Calls a routine with operands of the right types. An immutable scalar routine of constants is evaluated at once. */
export function invoke(
  routine: Routine,
  given: readonly Typed[],
  context: BindContext,
  { volatility: declared = routine.volatility, keepsValues = false }: CallOptions = {},
): Typed {
  const { resultType } = routine;
  // A text that is made of a `ctid` can be compared without a lookup.
  const operands =
    resultType.category === 'S' ? given.map((each) => each.row?.checked(each) ?? each) : given;
  const readsCatalog =
    declared === 'stable' && [resultType, ...operands.map(({ type }) => type)].some(namesObjects);
  const isFormatted = declared === 'immutable' && context.followsFormats && usesFormats(routine);
  const volatility = readsCatalog ? 'session' : isFormatted ? 'stable' : declared;
  // A generated column may follow the formats of its writer, but must not read the time.
  const isOfWriter = isFormatted && context.isRowExpression;
  if (
    routine.kind === 'scalar' &&
    volatility === 'immutable' &&
    operands.every((each) => each.constant !== undefined)
  ) {
    const value = tryEvaluate(
      routine,
      operands.map((each) => each.constant!),
      context,
    );
    if (value !== undefined)
      return {
        ...constantOf(value, resultType, context, operands[0]?.location),
        collation: isCollatable(resultType) ? commonCollation(operands) : undefined,
      };
  }
  const expression: Expression = {
    type: 'Call',
    span,
    routine,
    volatility,
    clock: volatility === 'immutable' ? undefined : isOfWriter ? literal([null, 0]) : context.clock,
    arguments: operands.map((each) => each.expression),
  };
  const isNullable = !keepsValues || operands.some((each) => each.isNullable);
  return typed(expression, resultType, operands, {
    dependence: dependence[isOfWriter ? declared : volatility],
    isNullable,
    declared: domainOfResult(routine, operands),
  });
}

const formattedTypes = [types.float4, types.float8, types.bytea, types.interval];

/** Whether a routine makes a text that depends on the `OutputFormats`. */
export function usesFormats({
  signature,
  volatility,
  parameterTypes,
  resultType,
}: Routine): boolean {
  return (
    (signature === conversions.cast || volatility === 'stable') &&
    (resultType.element ?? resultType).category === 'S' &&
    parameterTypes.some((type) => formattedTypes.includes(type.element ?? type))
  );
}

/** Whether the text form of a type contains the names of catalog objects. */
function namesObjects(type: SqlType): boolean {
  const { name, fields = [] } = type.element ?? type;
  return (
    (name.startsWith('reg') && name !== 'regconfig') ||
    fields.some((field) => namesObjects(field.type))
  );
}

/** Returns undefined after an error, which must be raised only if the expression is evaluated. */
function tryEvaluate(
  routine: Routine,
  values: readonly Value[],
  context: BindContext,
): Value | undefined {
  if (routine.isStrict && values.includes(null)) return null;
  if (context.foldedUnits > foldedUnitsMax) return undefined;
  const postpone = (): Error => sqlError('54000', 'the value is computed later');
  let chargedBytes = 0;
  try {
    return implementationOf(routine)(values, {
      ...utcContext,
      charge(bytes) {
        chargedBytes += bytes;
        if (chargedBytes > foldedBytesMax && chargedBytes > foldedBytesMax + 4 * valueBytes(values))
          throw postpone();
      },
      warn() {
        throw postpone();
      },
      work(units) {
        if ((context.foldedUnits += units) > foldedUnitsMax) throw postpone();
        return false;
      },
    });
  } catch (error) {
    if (isThemisError(error)) return undefined;
    throw error;
  }
}

/** Whether a value would become many nodes of an expression, as a long array, a document or a polygon can. */
function hasManyParts(value: Value): boolean {
  if (isArray(value)) return value.length > thresholds.inlinedElementsMax || !isSmall(value);
  return isObject(value) && !isSmall(value);
}

export function constantOf(
  value: Value,
  type: SqlType,
  context: BindContext,
  location?: number,
): Typed {
  if (!hasManyParts(value)) return constant(value, type, location);
  return typed(context.longLiteral(value), type, [], {
    constant: value,
    isNullable: false,
    location,
  });
}

/** Calls a strict conversion of one value, such as a sort key. Without a routine the value stays as it is. */
export function converted(
  routine: Routine | undefined,
  value: Typed,
  type: SqlType,
  context: BindContext,
): Typed {
  if (routine === undefined) return value;
  return { ...invoke(routine, [value], context, { keepsValues: true }), type };
}

/** Converts a jsonb value to the form that storage and AQL have. Values of other types stay as they are. */
export function asDocument(value: Typed, context: BindContext): Typed {
  const { type } = value;
  return type === types.jsonb
    ? converted(documentStorage.storeRoutine, value, type, context)
    : value;
}

/** Converts a value to a type, or returns undefined if no cast is allowed in this context. */
export function tryCoerce(
  value: Typed,
  type: SqlType,
  kind: CastContext,
  context: BindContext,
): Typed | undefined {
  if (value.type === type) return value;
  if (value.parameter !== undefined) return parameterAs(value, type, kind, context);
  if (
    value.type === types.unknown &&
    value.constant !== undefined &&
    (!isRelativeTime(value.constant, type) || context.schema.resolutions !== undefined)
  )
    return {
      ...literalAs(value, type, context),
      collation: isCollatable(type) ? value.collation : undefined,
    };
  if (value.type === untyped && (type === types.text || type === types.jsonb)) {
    const { expression, collation } = value;
    return type === types.jsonb
      ? typed(expression, type, [value], { path: expression })
      : typed(form('typed', [expression, literal('string')]), type, [value], {
          textOf: expression,
          collation,
        });
  }
  const cast = findCast(value.type, type, kind);
  if (cast === undefined) return undefined;
  if (
    (type.element ?? type).composite !== undefined &&
    (value.type.element ?? value.type).fields !== undefined
  )
    context.schema.resolutions?.note(value.location, { rowType: type });
  if (cast.routine !== undefined) {
    const keepsValues = type !== types.time && type !== types.timetz && type !== untyped;
    const result = { ...invoke(cast.routine, [value], context, { keepsValues }), type };
    const keepsDefault = type === types.name && isCollatable(value.type) && !value.collation;
    return keepsDefault ? { ...result, collation: inheritedDefault } : result;
  }
  if (type === types.record) return value;
  return {
    ...value,
    type,
    typmod: -1,
    collation: collationOf(value),
    stored: undefined,
    origin: undefined,
    declared: undefined,
    truth: undefined,
    path: undefined,
  };
}

/** A plan is reused, so a literal such as `'now'` has to be read when it runs. Only a definition fixes it. */
function isRelativeTime(text: Value, type: SqlType): boolean {
  return holdsTimes(type) && relativeTime.test(text as string);
}

function literalAs(
  { constant: text, location }: Typed,
  type: SqlType,
  context: BindContext,
): Typed {
  try {
    const value = text === null ? null : type.input(text as string, context.schema.context);
    if (value !== null) context.schema.resolutions?.note(location, { literal: { type, value } });
    const relation = type === types.regclass && context.schema.collectionOf?.(value as number);
    if (relation) context.definitions.add(relation);
    return constantOf(value, type, context, location);
  } catch (error) {
    if (!isThemisError(error)) throw error;
    throw sqlError(sqlstateOf(error), error.message, { ...error.details, location });
  }
}

/** A parameter without a declared type gets the type that its first use asks for. */
function parameterAs(
  value: Typed,
  type: SqlType,
  kind: CastContext,
  context: BindContext,
): Typed | undefined {
  const known = (context.parameterTypes[value.parameter! - 1] ??= type);
  if (known !== type) context.unlikeLiterals.add(value.parameter!);
  return tryCoerce({ ...value, type: known, parameter: undefined }, type, kind, context);
}

/** Converts an operand to the type that overload resolution or `commonType` has chosen. */
export function coerce(value: Typed, type: SqlType, context: BindContext): Typed {
  const result = tryCoerce(value, type, 'implicit', context);
  if (result !== undefined) return result;
  if (value.parameter !== undefined)
    throw sqlError('42P08', `inconsistent types deduced for parameter $${value.parameter}`, {
      location: value.location,
    });
  throw cannotCast(value, type, value.location);
}

export function cannotCast(value: Typed, type: SqlType, location: number | undefined): Error {
  return sqlError('42846', `cannot cast type ${value.type.displayName} to ${type.displayName}`, {
    location,
  });
}

/** Converts a value to a type and fits it to the type's modifier, as CAST or an assignment does. */
export function tryFit(
  value: Typed,
  { type, typmod, domain }: ModifiedType,
  kind: CastContext,
  context: BindContext,
): Typed | undefined {
  if (
    type === types.bit &&
    kind === 'explicit' &&
    (value.type === types.int4 || value.type === types.int8)
  )
    return {
      ...invoke(
        resolveFunction('bit', [types.int8, types.int4]),
        [value, constant(typmod, types.int4)],
        context,
      ),
      typmod,
    };
  const isInterval = value.type === types.unknown && readsWithModifier({ type, typmod, domain });
  const given =
    isInterval && typeof value.constant === 'string'
      ? constant(type.input(value.constant, context.schema.context, typmod), type, value.location)
      : value;
  const result = tryCoerce(given, type, kind, context);
  if (result === undefined || result.typmod === typmod) return result;
  const fitted = converted(
    modifierRoutine(type, typmod, kind === 'explicit'),
    result,
    type,
    context,
  );
  return { ...fitted, typmod };
}

/** Gives a literal or parameter that nothing has typed the type text. */
export function resolved(value: Typed, context: BindContext): Typed {
  if (value.parameter !== undefined) context.textByDefault.add(value.parameter);
  return value.type === types.unknown ? coerce(value, types.text, context) : value;
}

/** Converts the argument of a clause such as WHERE. @throws 42804 */
export function mustBe(type: SqlType, value: Typed, clause: string, context: BindContext): Typed {
  const result = tryCoerce(value, type, 'assignment', context);
  if (result !== undefined) return result;
  throw sqlError(
    '42804',
    `argument of ${clause} must be type ${type.displayName}, not type ${value.type.displayName}`,
    {
      location: value.location,
    },
  );
}

/** Converts the alternatives of a construct such as CASE to their common type. */
export function unified(
  values: readonly Typed[],
  construct: string,
  context: BindContext,
): ModifiedType & { readonly values: Typed[] } {
  const type = commonType(
    values.map((each) => each.type),
    construct,
    values.at(-1)?.location,
  );
  if (values.every((each) => each.type === types.unknown))
    for (const { parameter } of values)
      if (parameter !== undefined) context.textByDefault.add(parameter);
  const results = values.map((each) => coerce(each, type, context));
  const typmod = results.every((each) => each.typmod === results[0]!.typmod)
    ? (results[0]?.typmod ?? -1)
    : -1;
  const collation = commonCollation(results);
  const domain = commonDomain(values.map(({ declared }) => declared));
  const aligned = (value: Typed): Typed =>
    collation === undefined && value.declared === domain
      ? value
      : { ...value, collation: collation ?? value.collation, declared: domain };
  return { type, typmod, domain, values: results.map(aligned) };
}

/** Converts a list of arrays, which has their type, to one array with a further dimension. */
export function stackedArrays(list: Typed, context: BindContext): Typed {
  return converted(conversion('stack', list.type), list, list.type, context);
}
