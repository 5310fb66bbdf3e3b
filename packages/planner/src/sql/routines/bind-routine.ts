// Calls of the functions of users. A function of one expression is inlined, so that indexes and shards can evaluate it.
// Any other runs on the node of the query, in a LET that waits for it.
import { andThen, isThemisError, type Value, type ValueObject } from '@themisdb/base';
import {
  type pg,
  qualifiedName,
  recordType,
  sqlError,
  type SqlType,
  types,
  unsupported,
  untyped,
  conversion,
  type DeclaredType,
} from '@themisdb/sql';
import { runsCode } from '@themisdb/storage';
import {
  isSameCollation,
  type CollectionInfo,
  type SqlRoutine,
  type SqlTypeName,
} from '@themisdb/catalog';
import { isMovable, immutableCall } from '@themisdb/expression';
import type { Expression } from '../../plan/expression.ts';
import type { PlanNode } from '../../plan/node.ts';
import { isSettingCall } from '../../plan/settings.ts';
import { variablesOf } from '../../plan/variables.ts';
import { coerce, mustBe, tryFit } from '../expressions/coerce.ts';
import { isSameDomain } from '../expressions/domains.ts';
import { deniedUse } from '../collection-table.ts';
import { bind, type BindContext, type RoutineCall, type Site, type SqlSchema } from '../context.ts';
import {
  chooseRoutine,
  inBodyOf,
  declaredType,
  isInput,
  isOutput,
  isPolymorphic,
  routinesFor,
  refuseNamesakes,
  type Match,
} from './routine-overloads.ts';
import { mayDrawValues } from './drawn-values.ts';
import { type MarkedCall, namesOf, nodeAs, nodesAs, type ModifiedType } from '../tree.ts';
import { Scope as NameScope } from '../scope.ts';
import {
  arrayOf,
  constant,
  dependence,
  form,
  isNull,
  joined,
  literal,
  typed,
  variable,
  type Collation,
  type Typed,
} from '../expressions/typed.ts';
import { expanding, inDomain, expandedExpression } from '../user-types.ts';
import { printStored } from '../stored/print-stored.ts';
import { tryBindProgram } from './bind-program.ts';
import { collationOfArguments, inputCollation, resultCollation } from './call-collation.ts';
import { typesOfCall } from './call-types.ts';
import { mayInlineDefiner, tryInlineDefiner } from './inline-definer.ts';
import { inlinableExpression, parameterScope, soleExpression, soleStatement } from './sql-body.ts';

export interface BoundRoutine extends RoutineCall {
  readonly operands: readonly Typed[];
  readonly match: Match;
  readonly argumentCollation: Collation | undefined;
}

/** The type of the result that the output parameters make. */
export function outputType(
  { parameters, kind }: SqlRoutine,
  all: readonly ModifiedType[],
): ModifiedType | undefined {
  const outputs = parameters.flatMap((each, i) =>
    isOutput(each) ? { ...all[i]!, name: each.name } : [],
  );
  if (outputs.length <= Number(kind !== 'procedure')) return outputs[0];
  return {
    type: recordType(
      outputs.map(({ name, type }, i) => ({ name: name ?? `column${i + 1}`, type })),
    ),
    typmod: -1,
  };
}

export function bindRoutineArguments({ args = [] }: pg.FuncCall, site: Site): Typed[] {
  return args.map((node) => bind(nodeAs(node, 'NamedArgExpr')?.arg ?? node, site));
}

export function noSuchRoutine(call: MarkedCall, given: readonly Typed[]): Error {
  const kind = call.isProcedure === true ? 'procedure' : 'function';
  return sqlError(
    '42883',
    `${kind} ${namesOf(call.funcname).join('.')}(${given.map(({ type }) => type.displayName).join(', ')}) does not exist`,
    {
      location: call.location,
      hint: `No ${kind} matches the given name and argument types. You might need to add explicit type casts.`,
    },
  );
}

/** Chooses an overload, and converts the arguments. Returns undefined if the call means no function of a user. */
export function resolveRoutine(
  call: MarkedCall,
  given: readonly Typed[],
  site: Site,
): BoundRoutine | undefined {
  const { context } = site;
  const { schema } = context;
  const match = chooseRoutine(call, given, schema);
  if (match === undefined) return undefined;
  const { entry, positions, isSpread } = match;
  const routine = entry.sql!.routine!;
  mustBeCallable(routine, call);
  if (schema.catalog.reader?.mayExecute(entry, call.isStored !== true) === false)
    throw deniedUse(entry, `${routine.kind} ${routine.name}`, 'EXECUTE', schema);
  schema.catalog.reader?.mustBeCurrent(entry);
  context.definitions.add(entry);
  if (call.funcname!.length === 1) refuseNamesakes('function', routine.name, context);
  const defaults = routine.parameters.map(({ default: text }, i) =>
    text === undefined || positions.includes(i)
      ? undefined
      : expanding(context, () =>
          bind(expandedExpression(text, context), { ...site, scope: new NameScope() }),
        ),
  );
  const typeOf = typesOfCall(
    [
      ...given.map((value, i) => [match.declared[i]!, value] as const),
      ...defaults.flatMap((value, i) =>
        value ? [[declaredType(routine.parameters[i]!.type, schema), value] as const] : [],
      ),
    ],
    schema,
  );
  const parameters = routine.parameters.map(({ type }) => typeOf(type));
  schema.resolutions?.note(call.location, {
    call: {
      entry,
      casts: routine.aggregate
        ? []
        : given.map((value, i) => shownCast(value, match.declared[i]!, parameters[positions[i]!]!)),
    },
  });
  const operands = routine.parameters.map((parameter, i) => {
    const { type, domain } = parameters[i]!;
    const own = given.filter((_, at) => positions[at] === i);
    if (isSpread && parameter.mode === 'variadic') {
      const items = own.map((each) => coerce(each, type.element!, context));
      return typed(arrayOf(items.map(({ expression }) => expression)), type, items);
    }
    const argument = own[0] ?? defaults[i] ?? constant(null, type);
    const value = mustBe(type, argument, routine.name, context);
    if (!isInput(parameter)) return { ...constant(null, type), collation: value.collation };
    if (type === types.record) parameters[i] = { type: value.type, typmod: -1 };
    // A polymorphic parameter has its domain from the argument.
    if (domain === undefined || (isPolymorphic(parameter.type) && argument.declared)) return value;
    const checked = inDomain(
      tryFit(argument, parameters[i]!, 'assignment', context)!,
      domain,
      site,
    );
    return value.collation?.isExplicit === true
      ? { ...checked, collation: value.collation }
      : checked;
  });
  const argumentCollation = collationOfArguments(operands.filter((_, i) => positions.includes(i)));
  const aggregate = routine.aggregate && {
    state: typeOf(routine.aggregate.state),
    inputs: given.map(({ type }) => type),
  };
  return {
    entry,
    parameters,
    operands,
    match,
    argumentCollation,
    collation: inputCollation(routine, argumentCollation),
    result: outputType(routine, parameters) ?? typeOf(routine.result),
    ...(aggregate && { aggregate }),
  };
}

/** The cast that a definition spells out for an argument, if there is one with the same effect. */
function shownCast(
  value: Typed,
  type: DeclaredType,
  parameter: ModifiedType,
): ModifiedType | undefined {
  if (
    typeof type === 'string' ||
    value.type === untyped ||
    type.category === 'P' ||
    (type.element ?? type).extension !== undefined
  )
    return undefined;
  if (parameter.domain === undefined) return type === value.type ? undefined : { type, typmod: -1 };
  // An explicit cast would cut a long string off.
  const isKept =
    value.declared?.name === parameter.domain.name ||
    parameter.typmod >= 0 ||
    parameter.type !== type;
  return isKept ? undefined : parameter;
}

function mustBeCallable({ kind, name, result }: SqlRoutine, call: MarkedCall): void {
  const { location, isProcedure = false } = call;
  if (isProcedure !== (kind === 'procedure'))
    throw sqlError('42809', `${name} is ${isProcedure ? 'not ' : ''}a procedure`, {
      location,
      hint: isProcedure ? 'To call a function, use SELECT.' : 'To call a procedure, use CALL.',
    });
  if (result.name === 'trigger' && result.schema === 'pg_catalog')
    throw sqlError('0A000', 'trigger functions can only be called as triggers');
  if (
    kind !== 'aggregate' &&
    (call.agg_star ?? call.agg_distinct ?? call.agg_order ?? call.agg_filter ?? call.over) !==
      undefined
  )
    throw sqlError('42809', `${name} is not an aggregate function`, { location });
}

const identity = conversion('identity', types.unknown);

/** Returns the value of a call. For a set, that is a call for a function scan. */
export function invokeRoutine(bound: BoundRoutine, given: Site, location?: number): Typed {
  // A query in the body of a program has nodes, but none of them can run stored code.
  const site = given.context.programClock === undefined ? given : { ...given, nodes: undefined };
  const value = tryEmbed(bound, site) ?? emitCall(bound, bound.operands, site, location);
  const collation = resultCollation(bound.result, bound.argumentCollation);
  if (bound.entry.sql!.routine!.returnsSet !== true) return { ...value, collation };
  return typed(immutableCall(identity, [value.expression]), value.type, [value], {
    collation,
    declared: value.declared,
  });
}

/** An expression that the optimizer neither moves, repeats nor sends to another node. */
export function pinned(value: Expression, context: BindContext): Expression {
  return { ...immutableCall(identity, [value]), volatility: 'volatile', clock: context.clock };
}

/** Whether an expression can be evaluated before its statement reads or writes any row. */
export function isKnownInAdvance(expression: Expression): boolean {
  return (
    isMovable(expression) &&
    [...variablesOf(expression)].every((name) => /^@(?!written)/.test(name))
  );
}

function emitCall(
  { entry, parameters, result, collation, aggregate }: RoutineCall,
  operands: readonly Typed[],
  site: Site,
  location: number | undefined,
): Typed {
  const { context, guard, clause } = site;
  const { name, volatility, returnsSet } = entry.sql!.routine!;
  if (site.nodes === undefined) {
    if (volatility !== 'immutable' && /index|generation/.test(clause))
      throw sqlError('42P17', `functions in ${clause} must be marked IMMUTABLE`);
    throw unsupported(
      `calling ${name}() in ${clause}`,
      'Use a function of one statement that reads no table and is not recursive, or fill a column in a trigger.',
      location,
    );
  }
  const call: RoutineCall = {
    entry,
    parameters,
    result,
    collation,
    ...(aggregate && { aggregate }),
    ...(context.isInOwnersView && { isInOwnersView: true }),
  };
  const args = arrayOf(operands.map(({ expression }) => expression));
  const guards = guard === undefined ? [] : [guard];
  const isCondition = clause === 'WHERE' || clause === 'JOIN/ON' || clause === 'HAVING';
  // Computed in advance, the value can be looked up in an index.
  const isFixed =
    isCondition &&
    volatility !== 'volatile' &&
    [args, ...guards].every(isKnownInAdvance) &&
    !site.nodes.some(isSettingCall);
  // The call then precedes the earlier conditions, so it repeats those that can rule out all rows.
  for (const node of isFixed ? site.nodes : [])
    if (node.type === 'filter' && isKnownInAdvance(node.condition)) guards.push(node.condition);
  const value = pinned(
    guards.length === 0 ? args : form('case', [joined('&&', guards), args, literal(null)]),
    context,
  );
  const target = (isFixed ? '@' : '') + context.variable(name);
  context.routines.add(entry);
  const place = context.placeOfCall(target, value, isFixed ? context.prelude : site.nodes);
  const id = context.id();
  // Each call opens a cursor of its own.
  const isStable = volatility !== 'volatile' && returnsSet !== true && !holdsCursor(result.type);
  place.push({
    type: 'let',
    id,
    variable: target,
    value,
    through: (values, { code }, caller) => code.call(call, values as readonly Value[], caller),
    effect: volatility === 'volatile' ? 'code' : undefined,
    stableCall: isStable ? firstCallLike(call, id, context) : undefined,
    ...(isFixed && isStable && mayDrawValues(entry, context.schema) && { drawsValues: true }),
    // The whole statement can read a value of the prelude, also after an aggregate of no rows.
    isCrossable: !isFixed && (isCondition || volatility !== 'volatile'),
  });
  return typed(variable(target), result.type, [], { location, declared: result.domain });
}

/** Returns the id of the first node that makes an equal call, which is `id` if there is none yet. */
function firstCallLike(call: RoutineCall, id: number, { stableCalls }: BindContext): number {
  const { entry, parameters, result, collation, aggregate } = call;
  if (aggregate !== undefined) return id;
  const first = stableCalls.find(
    ({ call: other }) =>
      other.entry === entry &&
      other.isInOwnersView === call.isInOwnersView &&
      other.result.type === result.type &&
      isSameCollation(other.collation, collation) &&
      other.parameters.every(
        ({ type, domain }, i) =>
          type === parameters[i]!.type && isSameDomain(domain, parameters[i]!.domain),
      ),
  );
  if (first === undefined) stableCalls.push({ call, id });
  return first?.id ?? id;
}

function holdsCursor({ name, element, fields = [] }: SqlType): boolean {
  const parts = element === undefined ? fields.map(({ type }) => type) : [element];
  return name === 'refcursor' || parts.some(holdsCursor);
}

/** Wraps a built-in function in an SQL function, for which the transaction opens a session. */
export function callInSession(
  name: string,
  operands: readonly Typed[],
  result: SqlType,
  site: Site,
): Typed {
  const nameOf = (type: SqlType): SqlTypeName => ({ schema: 'pg_catalog', name: type.name });
  const routine: SqlRoutine = {
    name,
    kind: 'function',
    language: 'sql',
    volatility: 'stable',
    parameters: operands.map(({ type }) => ({ mode: 'in', type: nameOf(type) })),
    result: nameOf(result),
    body: `SELECT ${qualifiedName(name, 'pg_catalog')}(${operands.map((_, i) => `$${i + 1}`).join()})`,
  };
  // The wrapper belongs to the view or the function that is being bound.
  const [owner] = site.context.definitions;
  const call = {
    entry: { ...owner!, sql: { kind: 'function', routine } as const },
    parameters: operands.map(({ type }) => ({ type, typmod: -1 })),
    result: { type: result, typmod: -1 },
  };
  return emitCall(call, operands, site, undefined);
}

function inlineBody(routine: SqlRoutine, { context, nodes }: Site): pg.Node | undefined {
  const { language, settings, isSecurityDefiner, returnsSet } = routine;
  // An index or a generated column has no other way to call the function.
  const isRequired = nodes === undefined;
  if (
    returnsSet === true ||
    language !== 'sql' ||
    (!isRequired && (isSecurityDefiner === true || settings !== undefined))
  )
    return undefined;
  return inlinableExpression(soleStatement(routine, context.schema));
}

/** Makes the body part of the calling expression, either inlined or as a program. */
function tryEmbed(bound: BoundRoutine, site: Site): Typed | undefined {
  const { entry, operands, result } = bound;
  if (
    site.context.inlining.includes(entry) ||
    result.type.category === 'P' ||
    operands.some((each) => each.dependence === dependence.volatile)
  )
    return undefined;
  const inlined = entry.sql!.routine!.language === 'plpgsql' ? undefined : tryInline(bound, site);
  return inlined ?? tryBindProgram(bound, operands, site);
}

function tryInline(bound: BoundRoutine, site: Site): Typed | undefined {
  const { entry, operands, result } = bound;
  const { context } = site;
  const routine = entry.sql!.routine!;
  const length = (routine.statements ?? []).reduce<number>(
    (sum, text) => sum + printStored(text, context.schema).length,
    routine.body.length,
  );
  if (site.nodes !== undefined && !context.canExpand(length)) return undefined;
  context.countExpansion(length);
  const inputs = operands.filter((_, i) => isInput(routine.parameters[i]!));
  const scope = parameterScope(bound, operands);
  const inner: Site = {
    context,
    scope,
    nodes: site.nodes && [],
    clause: site.nodes ? 'function' : site.clause,
  };
  // A call that is the same for all rows is made only once anyway.
  const varies = !operands.every(({ expression }) => isKnownInAdvance(expression));
  if (varies && mayInlineDefiner(routine, site)) {
    const node = soleExpression(soleStatement(routine, context.schema));
    return node && tryInlineDefiner(bound, { node, scope }, site);
  }
  context.inlining.push(entry);
  try {
    const node = inlineBody(routine, site);
    const fitted =
      node &&
      tryFit(
        inBodyOf(entry, context, () => expanding(context, () => bind(node, inner))),
        result,
        'assignment',
        context,
      );
    if (fitted === undefined) return undefined;
    const isChecked = isPolymorphic(routine.result) && isSameDomain(fitted.declared, result.domain);
    let value = result.domain && !isChecked ? inDomain(fitted, result.domain, inner) : fitted;
    if (inner.nodes?.length) return undefined;
    if (routine.isStrict === true && inputs.length > 0)
      value = typed(
        form('case', [
          joined(
            '||',
            inputs.map((each) => isNull(each.expression)),
          ),
          literal(null),
          value.expression,
        ]),
        value.type,
        [value, ...inputs],
      );
    // In a definition, the declared volatility counts.
    const declared =
      routine.volatility === 'immutable' && value.dependence <= dependence.stable
        ? dependence.immutable
        : Math.max(dependence.stable, value.dependence);
    return {
      ...value,
      origin: undefined,
      location: undefined,
      typmod: -1,
      dependence: context.isRowExpression
        ? Math.max(declared, ...operands.map((each) => each.dependence))
        : value.dependence,
    };
  } catch (error) {
    // The body has an aggregate or a set, or the call is going to report the error.
    if (isThemisError(error)) return undefined;
    throw error;
  } finally {
    context.inlining.pop();
  }
}

export function isUserAggregate(call: pg.FuncCall, schema: SqlSchema): boolean {
  return routinesFor(call, schema).some(({ sql }) => sql!.routine!.kind === 'aggregate');
}

/** The inputs of a group are collected in an array, over which stored code then runs the transition function. */
export function bindUserAggregate(call: pg.FuncCall, site: Site): Typed | undefined {
  const { args = [], agg_star: _star, agg_distinct, agg_order, ...rest } = call;
  const rowOf = (items: pg.Node[]): pg.Node => ({ RowExpr: { args: items } });
  const order =
    agg_distinct === true
      ? agg_order &&
        nodesAs(agg_order, 'SortBy').map((item) => ({
          SortBy: { ...item, node: rowOf([item.node!]) },
        }))
      : agg_order;
  const rows = bind(
    {
      FuncCall: {
        ...rest,
        ...(agg_distinct && { agg_distinct }),
        ...(order && { agg_order: order }),
        funcname: ['pg_catalog', 'array_agg'].map((sval) => ({ String: { sval } })),
        args: [rowOf(args)],
      },
    },
    site,
  );
  const bound = resolveRoutine(
    call,
    rows.type.element!.fields!.map(({ type }, i) => ({
      ...constant(null, type),
      collation: rows.fieldCollations?.[i],
    })),
    site,
  );
  if (bound?.aggregate === undefined) return undefined;
  return {
    ...emitCall(bound, [rows], site, call.location),
    collation: resultCollation(bound.result, bound.argumentCollation),
  };
}

/** Computes the row that ON CONFLICT proposes. Its BEFORE triggers fire before the search for a conflict. */
export function proposal(
  name: string,
  value: Expression,
  {
    written: table,
    isFiltered,
  }: { readonly written: CollectionInfo; readonly isFiltered: boolean },
  context: BindContext,
): PlanNode[] {
  const node = { type: 'let', id: context.id(), variable: name, value } as const;
  if (table.columns === undefined && !runsCode(table)) return [node];
  return [
    {
      ...node,
      value: pinned(value, context),
      isPure: !isFiltered && table.sql?.partitioning === undefined && !runsCode(table),
      through: (row, transaction) =>
        andThen(
          transaction.writer(table).insert(row as ValueObject, { step: 'propose' }),
          ({ after, isSkipped }) => (isSkipped === true ? null : after!.document()),
        ),
    },
    context.filter(isNull(variable(name), false)),
  ];
}
