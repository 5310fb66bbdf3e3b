import { isThemisError } from '@themisdb/base';
import {
  arrayTypeOf,
  commonType,
  recordType,
  slotOf,
  sqlError,
  sqlstateOf,
  typeOfNumber,
  types,
  untyped,
  type pg,
  type SqlType,
} from '@themisdb/sql';
import { entryOfCollation } from '@themisdb/catalog';
import { bindFuncCall, bindGroupingCall, callFunction } from './bind-call.ts';
import { bindRowSubquery, bindSubLink } from './bind-subquery.ts';
import {
  cannotCast,
  coerce,
  constantOf,
  mustBe,
  resolved,
  stackedArrays,
  tryFit,
  unified,
} from './coerce.ts';
import { collatedKey, collationFor, localeOf } from './collations.ts';
import { shared, type BindContext, type Output, type Site, type SqlSchema } from '../context.ts';
import {
  applyOperator,
  compare,
  compareRows,
  isDistinct,
  isInList,
  nullTest,
  quantified,
  sortKey,
} from './operators.ts';
import { callsJoinableDefiner } from '../routines/inline-definer.ts';
import { onlyComparesColumns } from './fallible.ts';
import { checkedRow, populatesRow } from './populated-rows.ts';
import { callsRoutine, routinesFor } from '../routines/routine-overloads.ts';
import { fieldsOf, valueOf, type Scope, type Table } from '../scope.ts';
import { bindSubscripts } from './subscripts.ts';
import {
  itemsOf,
  locationOf,
  namesOf,
  nodeAs,
  nodesAs,
  resolveTypeName,
  unqualified,
  type ModifiedType,
  walk,
} from '../tree.ts';
import {
  aqlCall,
  arrayOf,
  binary,
  connective,
  constant,
  dependence,
  element,
  form,
  isNull,
  literal,
  member,
  not,
  twoValued,
  typed,
  typedForm,
  variable,
  type Typed,
  collationOf,
} from './typed.ts';
import { commonDomain, domainOfArray, mustBeStackable } from './domains.ts';
import { inDomain, rowTypeOf } from '../user-types.ts';
import { bindItems, bindSlot, type Items } from '../queries/value-lists.ts';
import { asAttribute, attributeAs } from './attributes.ts';
import { isKnownInAdvance } from '../routines/bind-routine.ts';
import { unsupportedSyntax } from '../unsupported-syntax.ts';

/** Binds an expression: resolves its names, determines its type, and chooses the routines that compute it. */
export function bindExpression(node: pg.Node, site: Site): Typed {
  const value = site.scope.grouped?.expression(node) ?? bindNode(node, site);
  site.context.schema.onExpression?.(node, value);
  return value.location === undefined ? { ...value, location: locationOf(node) } : value;
}

function bindNode(node: pg.Node, site: Site): Typed {
  if ('ColumnRef' in node) return bindColumnRef(node.ColumnRef, site);
  if ('A_Const' in node) return bindConstant(node.A_Const, site.context);
  if ('ParamRef' in node) {
    const { number, location } = node.ParamRef;
    const value = site.scope.variables
      ? site.scope.variables.find([`$${number}`])
      : bindParameter(node.ParamRef, site);
    if (value === undefined)
      throw sqlError('42P02', `there is no parameter $${number}`, { location });
    return value;
  }
  if ('A_Expr' in node) return bindOperation(node.A_Expr, site);
  if ('BoolExpr' in node) return bindBoolean(node.BoolExpr, site);
  if ('FuncCall' in node) return bindFuncCall(node.FuncCall, site);
  if ('GroupingFunc' in node) return bindGroupingCall(node.GroupingFunc, site);
  if ('TypeCast' in node) return bindCast(node.TypeCast, site);
  if ('NullTest' in node) {
    const value = resolved(bindExpression(node.NullTest.arg!, site), site.context);
    return nullTest(value, node.NullTest.nulltesttype === 'IS_NULL', site, fieldsOf);
  }
  if ('BooleanTest' in node) return bindBooleanTest(node.BooleanTest, site);
  if ('JsonIsPredicate' in node) return bindJsonTest(node.JsonIsPredicate, site);
  if ('CaseExpr' in node) return bindCase(node.CaseExpr, site);
  if ('CoalesceExpr' in node) return bindCoalesce(node.CoalesceExpr.args!, site);
  if ('MinMaxExpr' in node) return bindExtreme(node.MinMaxExpr, site);
  if ('SubLink' in node) return bindSubLink(node.SubLink, site);
  if ('A_ArrayExpr' in node) return bindArray(node.A_ArrayExpr, undefined, site);
  if ('A_Indirection' in node) return bindIndirection(node.A_Indirection, site);
  if ('RowExpr' in node)
    return {
      ...rowOf(
        bindList(node.RowExpr.args, site).map((value, i) => ({ name: `f${i + 1}`, value })),
        site.context,
      ),
      location: node.RowExpr.location,
    };
  if ('SQLValueFunction' in node) return bindValueFunction(node.SQLValueFunction, site);
  if ('CollateClause' in node) {
    const value = attributeAs(
      types.text,
      bindExpression(node.CollateClause.arg!, site),
      site.context,
    );
    const { schema, definitions } = site.context;
    const name = collationFor(node.CollateClause, value.type, schema) ?? 'default';
    const entry = entryOfCollation(name, schema.catalog, schema.namespace);
    if (entry !== undefined) definitions.add(entry);
    return { ...value, collation: { name, isExplicit: true } };
  }
  const slot = slotOf(node);
  if (slot !== undefined) return bindSlot(slot, site);
  const location = locationOf(node);
  if ('SetToDefault' in node)
    throw sqlError('42601', 'DEFAULT is not allowed in this context', { location });
  throw unsupportedSyntax(node);
}

function bindConstant(
  { ival, fval, boolval, sval, bsval, isnull, location }: pg.A_Const,
  context: BindContext,
): Typed {
  if (isnull === true) return constant(null, types.unknown, location);
  if (ival !== undefined) return constant(ival.ival ?? 0, types.int4, location);
  if (boolval !== undefined) return constant(boolval.boolval ?? false, types.bool, location);
  if (sval !== undefined) return constant(sval.sval ?? '', types.unknown, location);
  if (fval === undefined)
    return coerce(constant(bsval!.bsval!, types.unknown, location), types.bit, context);
  const text = fval.fval!;
  return coerce(constant(text, types.unknown, location), types[typeOfNumber(text)], context);
}

export function bindParameter(
  { number = 0, location }: pg.ParamRef,
  { context, clause }: Pick<Site, 'context'> & Partial<Site>,
): Typed {
  const { hasParameterArray } = context;
  // One plan stores any values, whichever of them are null.
  const values = clause === 'VALUES' || clause === 'UPDATE' ? undefined : context.values;
  const type = context.declareParameter(number, location);
  const more = { location, parameter: type === undefined ? number : undefined };
  if (hasParameterArray)
    return typed(element(context.allParameters, number - 1), type ?? types.unknown, [], more);
  if (values !== undefined) context.nullTestedParams.add(String(number));
  if (type !== undefined && values?.[number - 1] === null) return constant(null, type, location);
  const isNullable = values === undefined;
  return typed(variable(`@${number}`), type ?? types.unknown, [], { ...more, isNullable });
}

function bindColumnRef({ fields, location }: pg.ColumnRef, site: Site): Typed {
  const { scope } = site;
  const parts = namesOf(fields);
  const isStar = 'A_Star' in fields!.at(-1)!;
  const found = isStar ? undefined : scope.findColumn(parts, location);
  if (found !== undefined) return valueOf(found, location);
  const held =
    isStar && scope.findTable(parts.at(-2) ?? '')
      ? undefined
      : scope.findVariable(isStar ? parts.slice(0, -1) : parts, location);
  const { resolutions } = site.context.schema;
  if (held !== undefined) {
    resolutions?.note(location, { isVariable: true });
    return held;
  }
  const whole = isStar
    ? scope.mustTable(parts.at(-2) ?? '*', location, parts.at(-3))
    : parts.length === 1
      ? scope.findTable(parts[0]!)
      : undefined;
  if (whole === undefined) return bindComputedField(parts, location, site);
  resolutions?.note(location, { table: whole.table });
  scope.noteReferences(whole.table.columns, whole.scope);
  const outputs = columnsOf(whole.table, whole.scope, location);
  if (whole.table.isScalar === true) return outputs[0]!.value;
  const { collection = whole.table.view } = whole.table;
  const row = { ...rowOf(outputs, site.context) };
  const named = whole.table.rowType ?? (collection?.sql && rowTypeOf(collection));
  if (named?.fields!.length === outputs.length) row.type = named;
  const match = whole.scope.grouped === undefined ? whole.table.match?.() : undefined;
  return match === undefined
    ? row
    : typed(form('case', [isNull(match.expression), literal(null), row.expression]), row.type, [
        row,
      ]);
}

/** Without such a column, `table.name` means `name(table)`. @throws 42703 */
function bindComputedField(
  parts: readonly string[],
  location: number | undefined,
  site: Site,
): Typed {
  const { scope, context } = site;
  const [name, alias = ''] = parts.toReversed() as [string, string?];
  const table = scope.findTable(alias)?.table;
  const isStored =
    context.schema.isDefinition === true || context.subject !== undefined || context.viewDepth > 0;
  const call = {
    funcname: [{ String: { sval: name } }],
    args: [{ ColumnRef: { fields: [{ String: { sval: alias } }, { A_Star: {} }] } }],
  };
  try {
    if (table && !isStored && routinesFor(call, context.schema).length > 0)
      return bindFuncCall(call, site);
  } catch (error) {
    if (!isThemisError(error) || sqlstateOf(error) !== '42883') throw error;
  }
  throw scope.unknownColumn(parts, location);
}

function columnsOf(table: Table, scope: Scope, location: number | undefined): Output[] {
  return table.columns
    .filter(({ isHidden }) => isHidden !== true)
    .map((column) => ({ name: column.name, value: valueOf({ column, table, scope }, location) }));
}

/** Expands `*`, `table.*` or `(row).*`. Returns undefined for any other expression. */
export function expandStar(node: pg.Node, site: Site): Output[] | undefined {
  const { scope } = site;
  const { arg, indirection = [] } = nodeAs(node, 'A_Indirection') ?? {};
  if (nodeAs(indirection.at(-1), 'A_Star') !== undefined) {
    const row = shared(
      bindIndirection({ arg: arg!, indirection: indirection.slice(0, -1) }, site),
      site,
    );
    if (row.type.fields === undefined)
      throw sqlError('42809', `type ${row.type.displayName} is not composite`);
    site.context.schema.resolutions?.note(locationOf(indirection.at(-1)!), { fieldOf: row.type });
    return fieldsOf(row).map((value, i) => ({ name: row.type.fields![i]!.name, value }));
  }
  const { fields = [], location } = nodeAs(node, 'ColumnRef') ?? {};
  if (nodeAs(fields.at(-1), 'A_Star') === undefined) return undefined;
  return scope
    .star(namesOf(fields), location)
    .map((found) => ({ name: found.column.name, value: valueOf(found, location) }));
}

export function bindList(nodes: readonly pg.Node[] | undefined, site: Site): Typed[] {
  return (nodes ?? []).flatMap(
    (node) => expandStar(node, site)?.map(({ value }) => value) ?? bindExpression(node, site),
  );
}

function rowOf(outputs: readonly Output[], context: BindContext): Typed {
  const values = outputs.map(({ value }) => resolved(value, context));
  const type = recordType(values.map((value, i) => ({ name: outputs[i]!.name, type: value.type })));
  return typed(arrayOf(values.map(({ expression }) => expression)), type, values, {
    isNullable: false,
    fieldCollations: values.map(collationOf),
  });
}

function bindOperation(operation: pg.A_Expr, site: Site): Typed {
  const { kind, lexpr, rexpr, location } = operation;
  const { context } = site;
  if (kind!.includes('BETWEEN')) return bindBetween(operation, site);
  const name = unqualified(operation.name, location);
  if (kind === 'AEXPR_IN')
    return name === '=' ? bindIn(operation, site) : not(bindIn(operation, site));
  const rows = kind === 'AEXPR_NULLIF' ? undefined : bindRowPair(lexpr, rexpr!, site);
  if (kind === 'AEXPR_DISTINCT' || kind === 'AEXPR_NOT_DISTINCT') {
    const [left, right] = rows ?? [[bindExpression(lexpr!, site)], [bindExpression(rexpr!, site)]];
    if (left.length !== right.length)
      throw sqlError('42601', 'unequal number of entries in row expressions', { location });
    const differs = (a: Typed, b: Typed): Typed =>
      a.constant === null || b.constant === null
        ? twoValued((wanted) => isNull((a.constant === null ? b : a).expression, !wanted), [a, b])
        : isDistinct(a, b, context, location);
    const result = connective(
      'or',
      left.map((each, i) => differs(each, right[i]!)),
    );
    return kind === 'AEXPR_DISTINCT' ? result : not(result);
  }
  if (rows !== undefined) return compareRows(name, ...rows, site, location);
  const left = lexpr && bindExpression(lexpr, site);
  const right = bindExpression(rexpr!, site);
  if (kind === 'AEXPR_OP_ANY' || kind === 'AEXPR_OP_ALL')
    return quantified(name, kind === 'AEXPR_OP_ALL', left!, right, site, location);
  if (kind !== 'AEXPR_NULLIF') {
    const result = applyOperator(name, left, right, context, location);
    return populatesRow(result) ? checkedRow(result, site, location) : result;
  }
  const type = nullIfType(left!, right);
  const value = shared(coerce(left!, type, context), site);
  const operands = [compare('=', value, right, context, location), constant(null, type), value];
  return typedForm('case', type, operands, { typmod: value.typmod });
}

/** NULLIF returns its first operand in the type that `=` takes it in. PostgreSQL has an `=` for each pair of integers and floats. */
function nullIfType({ type }: Typed, other: Typed): SqlType {
  const isFloat = (each: SqlType): boolean => each === types.float4 || each === types.float8;
  if (type === types.unknown) return other.type === types.unknown ? types.text : other.type;
  if (type === types.varchar) return types.text;
  if (type.category !== 'N' || isFloat(type)) return type;
  return isFloat(other.type) ? types.float8 : other.type === types.numeric ? types.numeric : type;
}

/** Binds the operands if the left one is a row constructor, and the right one is another or a subquery. */
function bindRowPair(
  left: pg.Node | undefined,
  right: pg.Node,
  site: Site,
): readonly [Typed[], Typed[]] | undefined {
  const row = nodeAs(left, 'RowExpr');
  if (row === undefined) return undefined;
  if ('RowExpr' in right) return [bindList(row.args, site), bindList(right.RowExpr.args, site)];
  if (!('SubLink' in right) || right.SubLink.subLinkType !== 'EXPR_SUBLINK') return undefined;
  return [bindList(row.args, site), bindRowSubquery(right.SubLink, site)];
}

function bindBetween({ kind, lexpr, rexpr, location }: pg.A_Expr, site: Site): Typed {
  const [value, low, high] = [lexpr!, ...itemsOf(rexpr)].map((node) =>
    shared(bindExpression(node, site), site),
  );
  const within = (from: Typed, to: Typed): Typed =>
    connective('and', [
      compare('>=', value!, from, site.context, location),
      compare('<=', value!, to, site.context, location),
    ]);
  const result = kind!.endsWith('SYM')
    ? connective('or', [within(low!, high!), within(high!, low!)])
    : within(low!, high!);
  return kind!.includes('NOT') ? not(result) : result;
}

function bindIn({ lexpr, rexpr, location }: pg.A_Expr, site: Site): Typed {
  const { context } = site;
  const nodes = itemsOf(rexpr);
  if ('RowExpr' in lexpr! && nodes.every((node) => 'RowExpr' in node)) {
    const left = bindList(lexpr.RowExpr.args, site).map((each) => shared(each, site));
    return connective(
      'or',
      nodes.map((node) =>
        compareRows('=', left, bindList(node.RowExpr.args, site), site, location),
      ),
    );
  }
  let value = shared(bindExpression(lexpr!, site), site);
  const { values: items, collect } = bindItems(nodes, site);
  if (value.type === untyped) {
    const keys = items.map((item) => asAttribute(item, context));
    if (keys.every((key) => key !== undefined)) return isInList(value, keys, context, collect);
    if (items.every(({ type }) => type === types.unknown))
      value = coerce(value, types.text, context);
  }
  const type = collect
    ? commonType(
        [value, ...items].map((each) => each.type),
        'IN',
        location,
      )
    : items.length > 1
      ? tryCommonType([value, ...items])
      : undefined;
  if (type?.isComparable !== true)
    return connective(
      'or',
      items.map((item) => compare('=', value, item, context, location)),
    );
  return isInList(
    coerce(value, type, context),
    items.map((item) => coerce(item, type, context)),
    context,
    collect,
  );
}

function tryCommonType(values: readonly Typed[]): SqlType | undefined {
  try {
    return commonType(
      values.map(({ type }) => type),
      'IN',
    );
  } catch (error) {
    if (isThemisError(error)) return undefined;
    throw error;
  }
}

function bindBoolean({ boolop, args }: pg.BoolExpr, site: Site): Typed {
  const name = boolop!.replace('_EXPR', '');
  const operands: Typed[] = [];
  for (const node of args!) {
    const deciding = operands.length < 50 ? operandsBefore(node, operands, site) : [];
    const own =
      deciding.length === 0
        ? site
        : guarded(
            site,
            binary(
              '!=',
              connective(name === 'AND' ? 'and' : 'or', deciding).expression,
              literal(name === 'OR'),
            ),
          );
    operands.push(mustBe(types.bool, bindExpression(node, own), name, site.context));
  }
  return name === 'NOT' ? not(operands[0]!) : connective(name === 'AND' ? 'and' : 'or', operands);
}

/** The earlier operands of AND or OR that keep the calls and subqueries in `node` from running. */
function operandsBefore(node: pg.Node, earlier: readonly Typed[], site: Site): Typed[] {
  const { context, clause } = site;
  if (earlier.length === 0) return [];
  if (mayHaveEffect(node, context.schema) || mayFailAhead(node, site)) return [...earlier];
  if (!callsRoutine(node, context.schema)) return [];
  // A condition computes a function without effects in advance if it can, and so cannot wait for a row.
  return earlier.filter(({ expression }) => clause !== 'WHERE' || isKnownInAdvance(expression));
}

/** Subqueries and stored functions run ahead of their expression. Returns whether one of them can fail for some of the rows. */
function mayFailAhead(tree: pg.Node, site: Site): boolean {
  const isOfRow = (parts: readonly string[]): boolean => site.scope.mayResolve(parts);
  const isJoinable = (node: pg.Node): boolean =>
    'FuncCall' in node && callsJoinableDefiner(node.FuncCall, site);
  let found = false;
  walk(tree, (node) => {
    const runsAhead =
      'SubLink' in node ||
      ('FuncCall' in node && routinesFor(node.FuncCall, site.context.schema).length > 0);
    if (runsAhead) found ||= !onlyComparesColumns(node, isOfRow, isJoinable);
    return !found && !runsAhead;
  });
  return found;
}

function mayHaveEffect(tree: pg.Node, schema: SqlSchema): boolean {
  let found = false;
  walk(tree, (node) => {
    const call = nodeAs(node, 'FuncCall');
    found ||=
      call !== undefined &&
      (schema.orderedFunctions.has(namesOf(call.funcname).at(-1)!) ||
        routinesFor(call, schema).some(({ sql }) => sql!.routine!.volatility === 'volatile'));
    return !found;
  });
  return found;
}

function bindBooleanTest({ arg, booltesttype }: pg.BooleanTest, site: Site): Typed {
  const test = booltesttype!.replaceAll('_', ' ');
  const value = mustBe(types.bool, bindExpression(arg!, site), test, site.context);
  const expected = literal(test.endsWith('TRUE') ? true : test.endsWith('FALSE') ? false : null);
  return twoValued(
    (wanted) => binary(wanted === test.includes('NOT') ? '!=' : '==', value.expression, expected),
    [value],
  );
}

function bindJsonTest(
  { expr, item_type, unique_keys = false, location }: pg.JsonIsPredicate,
  site: Site,
): Typed {
  const { context } = site;
  const value = attributeAs(types.text, resolved(bindExpression(expr!, site), context), context);
  const { type } = value;
  if (type.category !== 'S' && type !== types.json && type !== types.jsonb && type !== types.bytea)
    throw sqlError('42804', `cannot use type ${type.displayName} in IS JSON predicate`, {
      location,
    });
  const text =
    type === types.bytea
      ? callFunction('convert_from', [value, constant('UTF8', types.name)], site)
      : cast(value, { type: types.text, typmod: -1 }, context, location);
  const kind = constant(item_type!.replace('JS_TYPE_', '').toLowerCase(), types.text);
  return callFunction('json:test', [text, kind, constant(unique_keys, types.bool)], site);
}

function bindCast({ arg, typeName, location }: pg.TypeCast, site: Site): Typed {
  const target = resolveTypeName(typeName!, site.context.schema);
  const array = target.type.element?.array === target.type ? nodeAs(arg, 'A_ArrayExpr') : undefined;
  const value = array === undefined ? bindExpression(arg!, site) : bindArray(array, target, site);
  return inDomain(cast(value, target, site.context, location), target.domain, site);
}

function cast(
  value: Typed,
  target: ModifiedType,
  context: BindContext,
  location: number | undefined,
): Typed {
  const result = tryFit(value, target, 'explicit', context);
  if (result === undefined) throw cannotCast(value, target.type, location);
  return result;
}

/** Returns the site of an operand that is evaluated only if `condition` holds. */
function guarded(site: Site, condition: Typed['expression']): Site {
  return {
    ...site,
    guard: site.guard === undefined ? condition : binary('&&', site.guard, condition),
  };
}

/** Returns the site that follows `previous`. Only so many conditions are repeated in the guard of a subquery. */
function nextGuarded(previous: Site, condition: Typed['expression'], position: number): Site {
  return position < 50 ? guarded(previous, condition) : previous;
}

function bindCase({ arg, args, defresult, location }: pg.CaseExpr, site: Site): Typed {
  const { context } = site;
  const subject = arg && shared(resolved(bindExpression(arg, site), context), site);
  const conditions: Typed[] = [];
  const results: Typed[] = [];
  let rest = site;
  for (const [i, { expr, result }] of nodesAs(args, 'CaseWhen').entries()) {
    const given = bindExpression(expr!, rest);
    const condition = subject
      ? compare('=', subject, given, context, location)
      : mustBe(types.bool, given, 'CASE/WHEN', context);
    conditions.push(condition);
    results.push(bindExpression(result!, guarded(rest, condition.expression)));
    rest = nextGuarded(rest, binary('!=', condition.expression, literal(true)), i);
  }
  // PostgreSQL considers the ELSE result first.
  const last =
    defresult === undefined ? constant(null, types.unknown) : bindExpression(defresult, rest);
  const { type, typmod, domain, values } = unified([last, ...results], 'CASE', context);
  const operands = [
    ...conditions.flatMap((condition, i) => [condition, values[i + 1]!]),
    values[0]!,
  ];
  return typedForm('case', type, operands, {
    typmod,
    declared: domain,
    isNullable: values.some(({ isNullable }) => isNullable),
  });
}

function bindCoalesce(nodes: readonly pg.Node[], site: Site): Typed {
  let rest = site;
  const given = nodes.map((node, i) => {
    const value = bindExpression(node, rest);
    rest = nextGuarded(rest, isNull(value.expression), i);
    return value;
  });
  const { values, ...type } = unified(given, 'COALESCE', site.context);
  return coalesce(values, type);
}

export function coalesce(values: readonly Typed[], { type, typmod, domain }: ModifiedType): Typed {
  return typedForm('coalesce', type, values, {
    declared: domain,
    typmod,
    isNullable: values.every(({ isNullable }) => isNullable),
  });
}

function bindExtreme({ op, args, location }: pg.MinMaxExpr, site: Site): Typed {
  const name = op === 'IS_LEAST' ? 'least' : 'greatest';
  const { type, typmod, domain, values } = unified(
    bindList(args, site),
    name.toUpperCase(),
    site.context,
  );
  if (!type.isComparable)
    throw sqlError(
      '42883',
      `could not identify a comparison function for type ${type.displayName}`,
      { location },
    );
  const operands = values
    .map((each) => shared(each, site))
    .flatMap((each) => [each, collatedKey(sortKey(each, site.context), localeOf(values))]);
  return typedForm(name, type, operands, { typmod, declared: domain });
}

function bindArray(
  { elements = [], location }: pg.A_ArrayExpr,
  target: ModifiedType | undefined,
  site: Site,
): Typed {
  const { context } = site;
  const { values: given, collect }: Items = elements.every((node) => 'A_ArrayExpr' in node)
    ? { values: elements.map((node) => bindArray(node.A_ArrayExpr, target, site)) }
    : bindItems(elements, site);
  if (given.length === 0 && target === undefined)
    throw sqlError('42P18', 'cannot determine type of empty array', {
      location,
      hint: 'Explicitly cast to the desired type, for example ARRAY[]::integer[].',
    });
  if (given.some(({ type }) => type.element?.array === type)) {
    const arrays = target
      ? given.map((each) => cast(each, target, context, location))
      : unified(given, 'ARRAY', context).values;
    if (!target) mustBeStackable(arrays[0]!);
    return stackedArrays(
      typed(
        collect?.(arrays) ?? arrayOf(arrays.map(({ expression }) => expression)),
        arrays[0]!.type,
        arrays,
      ),
      context,
    );
  }
  const elementType = target && { type: target.type.element!, typmod: target.typmod };
  const { type, values } = elementType
    ? { ...elementType, values: given.map((each) => cast(each, elementType, context, location)) }
    : unified(
        given.map((each) => attributeAs(types.text, each, context)),
        'ARRAY',
        context,
      );
  if (collect !== undefined)
    return typed(collect(values), arrayTypeOf(type), [], { isNullable: false });
  if (values.every((each) => each.constant !== undefined))
    return constantOf(
      values.map((each) => each.constant!),
      arrayTypeOf(type),
      context,
      location,
    );
  return typed(arrayOf(values.map(({ expression }) => expression)), arrayTypeOf(type), values, {
    declared: domainOfArray(commonDomain(values.map(({ declared }) => declared))),
    isNullable: false,
  });
}

function bindIndirection({ arg, indirection = [] }: pg.A_Indirection, site: Site): Typed {
  // Adjacent subscripts belong together.
  const steps: (pg.Node | pg.A_Indices[])[] = [];
  for (const step of indirection) {
    const last = steps.at(-1);
    if (!('A_Indices' in step)) steps.push(step);
    else if (Array.isArray(last)) last.push(step.A_Indices);
    else steps.push([step.A_Indices]);
  }
  return steps.reduce<Typed>(
    (value, step) => {
      if (Array.isArray(step))
        return bindSubscripts(attributeAs(types.jsonb, value, site.context), step, site);
      const [name] = namesOf([step]);
      if (value.type === untyped) return typed(member(value.expression, name!), untyped, [value]);
      const { fields, displayName } = value.type;
      if (fields === undefined)
        throw sqlError(
          '42809',
          `column notation .${name} applied to type ${displayName}, which is not a composite type`,
        );
      site.context.schema.resolutions?.note(locationOf(step), { fieldOf: value.type });
      const found = fieldsOf(value)[fields.findIndex((field) => field.name === name)];
      if (found === undefined)
        throw sqlError('42703', `could not identify column "${name}" in record data type`);
      return found;
    },
    bindExpression(arg!, site),
  );
}

function bindValueFunction({ op, typmod = 0, location }: pg.SQLValueFunction, site: Site): Typed {
  const name = op!.replace(/^SVFOP_|_N$/g, '');
  const clockTypes: Record<string, SqlType> = {
    CURRENT_DATE: types.date,
    CURRENT_TIMESTAMP: types.timestamptz,
    CURRENT_TIME: types.timetz,
    LOCALTIME: types.time,
    LOCALTIMESTAMP: types.timestamp,
  };
  const type = clockTypes[name];
  if (site.context.isRowExpression && /USER|ROLE/.test(name)) {
    const user = form('coalesce', [aqlCall('CURRENT_USER'), literal('postgres')]);
    return typed(user, types.name, [], { dependence: dependence.stable, isNullable: false });
  }
  if (type === undefined)
    return callFunction(
      name === 'CURRENT_CATALOG'
        ? 'current_database'
        : name === 'CURRENT_SCHEMA'
          ? 'current_schema'
          : name === 'SESSION_USER'
            ? 'session_user'
            : 'current_user',
      [],
      site,
    );
  const now = { ...callFunction('now', [], site), isNullable: false };
  return cast(
    now,
    { type, typmod: op!.endsWith('_N') ? Math.min(typmod, 6) : -1 },
    site.context,
    location,
  );
}
