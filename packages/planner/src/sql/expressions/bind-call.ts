import { isThemisError } from '@themisdb/base';
import {
  resolveFunction,
  routineKindOf,
  sqlError,
  sqlstateOf,
  types,
  unsupported,
  type pg,
  type Routine,
} from '@themisdb/sql';
import { oidOfCollection, oidOffsets } from '@themisdb/catalog';
import {
  bindRoutineArguments,
  bindUserAggregate,
  callInSession,
  invokeRoutine,
  isUserAggregate,
  noSuchRoutine,
  resolveRoutine,
} from '../routines/bind-routine.ts';
import { coerce, invoke } from './coerce.ts';
import { bindCollatedCall, withCollatedPattern } from './collations.ts';
import { bind, mustNodes, type BindContext, type Scope, type Site } from '../context.ts';
import { inPositionalOrder } from '../routines/named-arguments.ts';
import { isOutput, routinesFor } from '../routines/routine-overloads.ts';
import { type MarkedCall, namesOf, nodeAs, walk } from '../tree.ts';
import type { Scope as NameScope } from '../scope.ts';
import { bindSearchCall } from './text-search.ts';
import { arrayOf, constant, form, heldBy, literal, typed, variable, type Typed } from './typed.ts';
import { attributeAs, overloadFor } from './attributes.ts';
import { checkedRow, populatesRow } from './populated-rows.ts';
import { bindSpatialCall } from './spatial.ts';
import { typeEntryNamed } from '../user-types.ts';
import { viewSettingFunction } from '../view-setting.ts';

export const windowFunctionNames: readonly string[] =
  'row_number rank dense_rank percent_rank cume_dist ntile lag lead first_value last_value nth_value'.split(
    ' ',
  );

/** The `nextval` of an identity column, which needs no privilege on the sequence. Clients cannot call it. */
export const identityFunction = 'nextval:identity';
/** Reads a sequence in FROM. It checks no privilege, so users cannot call it either. */
export const sequenceStateFunction = 'sequence_state';
/** The functions of bind-locking.ts can skip the check of privileges too. */
const internalFunctions = [
  identityFunction,
  sequenceStateFunction,
  viewSettingFunction,
  'lock_row',
  'is_row_available',
];

export interface ResolvedCall {
  readonly routine: Routine;
  /** They have the types of the routine's parameters. */
  readonly operands: readonly Typed[];
  readonly isOfSession: boolean;
}

/** Ends the name of a variant of a session's function, which stored definitions call in its place. */
export const storedCallSuffix = ':stored';

/** Chooses the overload of a function for its arguments. @throws 42883, 42725 */
export function resolveCall(
  written: string,
  given: readonly Typed[],
  context: BindContext,
  location?: number,
): ResolvedCall {
  const name =
    written === 'current_setting' && context.isInOwnersView ? viewSettingFunction : written;
  const { functions } = context.schema;
  const routine = overloadFor(name, given, (each) =>
    resolveFunction(name, each, functions, location),
  );
  const operands = given.map((operand, i) => coerce(operand, routine.parameterTypes[i]!, context));
  if (routine.volatility !== 'immutable' && functions.some((each) => each.name === name))
    context.sessionCalls.add(name);
  const isOfSession = routine.volatility === 'stable' && context.sessionCalls.has(name);
  return { routine, operands: withCollatedPattern(name, operands, context), isOfSession };
}

export function invokeCall(
  { routine, operands, isOfSession }: ResolvedCall,
  context: BindContext,
): Typed {
  const volatility = isOfSession ? 'session' : routine.volatility;
  return invoke(routine, operands, context, { volatility });
}

/** Calls a scalar function by name. */
export function callFunction(
  name: string,
  given: readonly Typed[],
  site: Site,
  location?: number,
): Typed {
  return finishCall(name, resolveCall(name, given, site.context, location), site, location);
}

const clocks = new Set(['now', 'transaction_timestamp', 'statement_timestamp', 'clock_timestamp']);

/** A time series refuses microseconds, so the clocks have none in a statement that writes to one, except in its conditions. */
function isClockOfPoints(name: string, { context, clause }: Site): boolean {
  return (
    clocks.has(name) &&
    !['WHERE', 'JOIN/ON', 'HAVING'].includes(clause) &&
    [...context.writes].some(({ model }) => model === 'timeseries')
  );
}

function finishCall(
  name: string,
  call: ResolvedCall,
  site: Site,
  location: number | undefined,
): Typed {
  const value = placeCall(name, call, site, location);
  return isClockOfPoints(name, site)
    ? callFunction('date_trunc', [constant('milliseconds', types.text), value], site)
    : value;
}

function placeCall(
  name: string,
  call: ResolvedCall,
  site: Site,
  location: number | undefined,
): Typed {
  const { context, guard } = site;
  if (call.isOfSession && context.schema.lacksSession === true)
    return callInSession(name, call.operands, call.routine.resultType, site);
  const result = invokeCall(call, context);
  const isSet = call.routine.kind === 'set';
  if (populatesRow(result))
    return checkedRow(isSet ? placeSet(result, site, location) : result, site, location);
  if (isSet) return placeSet(result, site, location);
  const hasEffect =
    context.schema.orderedFunctions.has(name) ||
    (call.isOfSession && site.changesSettings === true);
  if (!context.schema.awaitedFunctions.has(name) && !(hasEffect && site.nodes !== undefined))
    return result;
  const value =
    guard === undefined
      ? result.expression
      : form('case', [guard, result.expression, literal(null)]);
  const target = context.variable();
  context.placeOfCall(target, value, mustNodes(site, `${name}()`, location)).push({
    type: 'let',
    id: context.id(),
    variable: target,
    value,
    awaits: true,
    effect: hasEffect ? 'session' : undefined,
  });
  return heldBy(variable(target), result);
}

/** Binds the arguments of a call. VARIADIC is accepted for an array constructor. */
export function bindArguments(
  { funcname, args: given = [], func_variadic, location }: pg.FuncCall,
  site: Site,
): Typed[] {
  const args = inPositionalOrder(namesOf(funcname).at(-1)!, given, location);
  if (func_variadic !== true) return args.map((node) => bind(node, site));
  const rest = nodeAs(args.at(-1), 'A_ArrayExpr');
  if (rest === undefined)
    throw unsupported('VARIADIC with an array value', 'List the arguments.', location);
  return [...args.slice(0, -1), ...(rest.elements ?? [])].map((node) => bind(node, site));
}

/** Whether a call is that of a hypothetical-set aggregate, such as `rank(3) WITHIN GROUP (ORDER BY x)`. */
export function isHypothetical({ funcname, agg_within_group }: pg.FuncCall): boolean {
  return (
    agg_within_group === true &&
    /^((dense_|percent_)?rank|cume_dist)$/.test(namesOf(funcname).at(-1)!)
  );
}

export function isAggregateCall(call: pg.FuncCall): boolean {
  return (
    call.over === undefined &&
    (isHypothetical(call) || routineKindOf(namesOf(call.funcname).at(-1)!) === 'aggregate')
  );
}

/** An aggregate belongs to the innermost query level whose columns it reads. */
export function ownerOfAggregate(call: pg.FuncCall, scope: Scope): NameScope {
  const owners = new Set<NameScope>();
  walk([call.args, call.agg_filter, call.agg_order], (node) => {
    if ('SubLink' in node) owners.add(scope);
    const parts = 'ColumnRef' in node ? namesOf(node.ColumnRef.fields) : undefined;
    if (parts !== undefined) owners.add(scope.findColumn(parts, undefined)?.scope ?? scope);
    return !('SubLink' in node);
  });
  let owner: NameScope | undefined = scope;
  while (owner !== undefined && !owners.has(owner)) owner = owner.parent;
  return owner ?? scope;
}

/** @param onSet Receives the call if it returns a set, in place of `site.setCall`. */
export function bindFuncCall(
  call: pg.FuncCall,
  site: Site,
  onSet?: (call: Typed, columnName: string | undefined) => Typed,
): Typed {
  const { location } = call;
  const [name, schema] = namesOf(call.funcname).reverse() as [string, string?];
  const isOfUser =
    (call as MarkedCall).isProcedure === true || routinesFor(call, site.context.schema).length > 0;
  const own = isOfUser ? bindUserCall(call, site, onSet) : undefined;
  if (own !== undefined) return own;
  if (internalFunctions.includes(name) && (call as MarkedCall).isStored !== true)
    throw noSuchRoutine(call, bindRoutineArguments(call, site));
  if (schema !== undefined && !site.context.schema.hasRoutines(schema) && !isOfUser)
    throw noSuchRoutine(call, bindRoutineArguments(call, site));
  if (call.over !== undefined) {
    if (site.window !== undefined) return site.window(call, site);
    throw sqlError('42P20', `window functions are not allowed in ${site.clause}`, { location });
  }
  if (windowFunctionNames.includes(name) && !isHypothetical(call))
    throw sqlError('42809', `window function ${name} requires an OVER clause`, { location });
  if (isAggregateCall(call)) return bindAggregateCall(call, site);
  if (/^(time_bucket_gapfill|locf|interpolate)$/.test(name)) {
    if (site.gapFilling !== undefined) return site.gapFilling(name, call, site);
    throw sqlError(
      '42803',
      `${name}() needs a query that is grouped by one call of time_bucket_gapfill()`,
      { location },
    );
  }
  if (call.func_variadic === true && isSystemFunction(`${name}_variadic`, site.context)) {
    const given = call.args!.map((node) => bind(node, site));
    const { type } = given.at(-1)!;
    if (type.element === undefined && type !== types.unknown)
      throw sqlError('42804', 'VARIADIC argument must be an array', { location });
    return callFunction(`${name}_variadic`, given, site, location);
  }
  const operands = bindArguments(call, site);
  const texts = operands.map((each) => attributeAs(types.text, each, site.context));
  const special =
    bindSpatialCall(name, operands, site.context, location) ??
    bindSearchCall(name, texts, site) ??
    bindCollatedCall(name, texts, site.context);
  if (special !== undefined) return special;
  if (name === 'pg_typeof' && operands.length === 1) {
    const { type, declared } = operands[0]!;
    const { catalog, namespace } = site.context.schema;
    const entry = declared && typeEntryNamed(declared, catalog, namespace);
    return constant(
      entry
        ? oidOfCollection(entry) + oidOffsets.type + Number(declared.isArray === true)
        : type.oid,
      types.regtype,
      location,
    );
  }
  const variant = name + storedCallSuffix;
  const called =
    (call as MarkedCall).isStored === true && site.context.schema.awaitedFunctions.has(variant)
      ? variant
      : name;
  const resolved = resolveOrCast(called, operands, call, site);
  if (!('routine' in resolved)) return resolved;
  const misplaced = call.agg_star
    ? `${name}(*)`
    : call.agg_distinct
      ? 'DISTINCT'
      : call.agg_order
        ? 'ORDER BY'
        : call.agg_filter && 'FILTER';
  if (misplaced !== undefined)
    throw sqlError('42809', `${misplaced} specified, but ${name} is not an aggregate function`, {
      location,
    });
  if (onSet !== undefined && resolved.routine.kind === 'set')
    return onSet(invokeCall(resolved, site.context), resolved.routine.columnName);
  return { ...finishCall(called, resolved, site, location), location };
}

/** Returns undefined if the call may mean a built-in function. */
function bindUserCall(
  call: MarkedCall,
  site: Site,
  onSet: Parameters<typeof bindFuncCall>[2],
): Typed | undefined {
  const { context } = site;
  const name = namesOf(call.funcname).at(-1)!;
  if (isUserAggregate(call, context.schema)) return bindUserAggregate(call, site);
  context.countQuery();
  const count = site.nodes?.length ?? 0;
  const given = bindRoutineArguments(call, site);
  const bound = resolveRoutine(call, given, site);
  if (bound === undefined) {
    if (call.isProcedure === true || !isSystemFunction(name, context))
      throw noSuchRoutine(call, given);
    // The arguments are bound again.
    site.nodes?.splice(count);
    return undefined;
  }
  if (call.isProcedure === true) {
    context.procedure = bound;
    return typed(
      arrayOf(bound.operands.map(({ expression }) => expression)),
      types.record,
      bound.operands,
    );
  }
  const value = invokeRoutine(bound, site, call.location);
  const { returnsSet, parameters } = bound.entry.sql!.routine!;
  if (returnsSet !== true) return value;
  return onSet?.(value, parameters.find(isOutput)?.name) ?? placeSet(value, site, call.location);
}

/** Whether a function is built in, or provided by the session. */
function isSystemFunction(name: string, { schema }: BindContext): boolean {
  return routineKindOf(name) !== undefined || schema.functions.some((each) => each.name === name);
}

function placeSet(
  call: Typed,
  { setCall, guard, clause }: Site,
  location: number | undefined,
): Typed {
  if (setCall !== undefined && guard === undefined) return setCall(call);
  throw sqlError('0A000', `set-returning functions are not allowed in ${guard ? 'CASE' : clause}`, {
    location,
  });
}

/** The name of a type can be called like a function, to cast. */
function resolveOrCast(
  name: string,
  operands: readonly Typed[],
  call: pg.FuncCall,
  site: Site,
): ResolvedCall | Typed {
  try {
    return resolveCall(name, operands, site.context, call.location);
  } catch (error) {
    const isCast =
      isThemisError(error) &&
      (['42883', '0A000'].includes(sqlstateOf(error)) ||
        (sqlstateOf(error) === '42725' && operands[0]?.type === types.unknown)) &&
      operands.length === 1 &&
      (Object.hasOwn(types, name) ||
        site.context.schema.userType(name, undefined)?.domain !== undefined);
    if (!isCast) throw error;
    return bind(
      {
        TypeCast: {
          arg: call.args![0]!,
          typeName: { names: call.funcname!, location: call.location! },
        },
      },
      site,
    );
  }
}

function bindAggregateCall(call: pg.FuncCall, site: Site): Typed {
  const { location } = call;
  const owner = ownerOfAggregate(call, site.scope);
  let hasSubquery = false;
  walk(call.args, (node) => void (hasSubquery ||= 'SubLink' in node));
  // Such an aggregate belongs to an outer query if the subquery reads that query's columns.
  if (
    hasSubquery &&
    owner.names.tables.length === 0 &&
    (owner.parent?.names.tables.length ?? 0) > 0
  )
    throw unsupported(
      'an aggregate of a subquery in a subquery without FROM',
      'Move the aggregate to the outer query.',
      location,
    );
  if (owner.grouped !== undefined && (owner !== site.scope || site.allowsAggregates === true))
    return owner.grouped.aggregate(call);
  if (owner === site.scope && site.aggregateType !== undefined) return site.aggregateType(call);
  if (site.clause === 'aggregate arguments')
    throw sqlError('42803', 'aggregate function calls cannot be nested', { location });
  if (owner === site.scope)
    throw sqlError('42803', `aggregate functions are not allowed in ${site.clause}`, { location });
  throw unsupported(
    'an aggregate of an outer query that is not grouped',
    'Compute the aggregate in the outer query.',
    location,
  );
}

export function bindGroupingCall({ args = [], location }: pg.GroupingFunc, site: Site): Typed {
  if (args.length > 31)
    throw sqlError('54023', 'GROUPING must have fewer than 32 arguments', { location });
  const value = ownerOfAggregate({ args }, site.scope).grouped?.grouping(args);
  if (value !== undefined) return value;
  throw sqlError(
    '42803',
    'arguments to GROUPING must be grouping expressions of the associated query level',
    { location },
  );
}
