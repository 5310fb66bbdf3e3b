import { isArray, objectFrom, suggest, type Value } from '@themisdb/base';
import type { CollectionParameter, Reference, Subquery } from '@themisdb/aql';
import type { BoundMember, BoundProperty, Expansion, Ternary } from '@themisdb/expression';
import {
  type Binary,
  type Expression,
  type FunctionCall,
  type Property,
  type Satisfies,
  mustFindFunction,
  literalValue,
  mapOperands,
  valueToExpression,
  isAnalysis,
  findFunction,
} from '@themisdb/expression';
import { type CollectionInfo, type SchemaSpec, isListed } from '@themisdb/catalog';

import { tryBindRoutine } from './bind-routine-call.ts';
import { misplacedFuse } from './fusion/misplaced-fuse.ts';
import { withStoredVectorFirst } from '../plan/nearness.ts';
import type { PlanNode } from '../plan/node.ts';
import { requireUndeclared, type BindSite } from './bind-site.ts';
import { reference } from '../plan/build.ts';
import { checkedColumn } from './bind-columns.ts';
import type { BindContext } from './bind-context.ts';
import { Scope } from './scope.ts';
import {
  arrayOf,
  attributesOf,
  elementOf,
  expansionItem,
  oneOrMany,
  rowType,
  type StaticType,
} from '../plan/static-types.ts';

/**
 * Resolves the names and parameters in an expression. Expressions are evaluated synchronously, so any
 * part that reads data (a subquery, DOCUMENT() or a collection count) is hoisted. That is, it becomes a
 * separate plan node, which runs first and stores its result in a variable.
 */
export function bindExpression(node: Expression, site: BindSite): Expression {
  const { types, external, input } = site.context;
  const compared =
    node.type === 'FunctionCall'
      ? input.bindComparison?.(node, (operand) => bindExpression(operand, site), site.context)
      : undefined;
  return compared ?? types.apply(external.apply(bindUntyped(node, site)));
}

function bindUntyped(node: Expression, site: BindSite): Expression {
  switch (node.type) {
    case 'Reference':
      return bindReference(node, site);
    case 'BindParameter':
      site.context.param(node.name, node.span, 'runtime');
      return (
        site.context.input.host?.parameter(node.name) ?? {
          type: 'Reference',
          span: node.span,
          name: `@${node.name}`,
        }
      );
    case 'CollectionParameter':
      throw collectionInExpression(site, node, site.context.collectionName(node));
    case 'BoundMember':
      return bindMember(node, site);
    case 'Index': {
      const object = bindExpression(node.object, site);
      // The type of `row[@name]` depends on the parameter's value.
      const isTyped = attributesOf(site.context.types.of(object)) !== undefined;
      const index = (isTyped ? bindFixed : bindExpression)(node.index, site);
      const access = { ...node, object, index };
      return node.index.type === 'String' ? checkedColumn(access, site.context) : access;
    }
    case 'Array':
      return bindLiteral(node, node.elements.length, site) ?? bindOperands(node, site);
    case 'Object':
      return (
        bindLiteral(node, node.properties.length, site) ?? {
          ...node,
          properties: node.properties.map((property) => bindProperty(property, site)),
        }
      );
    case 'Ternary':
      return bindTernary(node, site);
    case 'Binary':
      if (node.operator === '&&' || node.operator === '||') return bindLogic(node, site);
      return {
        ...node,
        left: bindExpression(node.left, site),
        right: hasFixedOperand(node.operator)
          ? bindFixed(node.right, site)
          : bindExpression(node.right, site),
      };
    case 'Expansion':
    case 'ArrayTest':
      return bindInline(node, site);
    case 'ArrayComparison': {
      const right = bindFixed(node.right, site);
      return mapOperands(node, (operand) =>
        operand === node.right ? right : bindExpression(operand, site),
      );
    }
    case 'Satisfies':
      return bindSatisfies(node, site);
    case 'Subquery':
      return hoistSubquery(node, site);
    case 'FunctionCall':
      return bindCall(node, site);
    default:
      return checkedColumn(bindOperands(node, site), site.context);
  }
}

/**
 * Binds `&&` or `||`. A subquery in the right operand is moved to a separate plan node, which must run
 * only if the left operand does not decide the result.
 */
function bindLogic(node: Binary, site: BindSite): Expression {
  const left = site.context.types.asCondition(bindExpression(node.left, site));
  const right = bindBranch(node.right, site);
  const condition = emitBranches(node.left, left, { [node.operator]: right.hoisted }, site);
  return { ...node, left: condition, right: right.value };
}

function bindTernary(node: Ternary, site: BindSite): Expression {
  const bound = site.context.types.asCondition(bindExpression(node.condition, site));
  const then = node.then && bindBranch(node.then, site);
  const otherwise = bindBranch(node.otherwise, site);
  const branches = { '&&': then?.hoisted, '||': otherwise.hoisted };
  const condition = emitBranches(node.condition, bound, branches, site);
  return { ...node, condition, then: then?.value, otherwise: otherwise.value };
}

interface Branch {
  readonly value: Expression;
  readonly hoisted: readonly PlanNode[];
}

/**
 * Binds an expression that is evaluated only conditionally. The plan nodes for its subqueries and
 * lookups are returned instead of being added to the plan, so that the caller can guard them.
 */
export function bindBranch(
  node: Expression,
  site: BindSite,
  bind: (node: Expression, site: BindSite) => Expression = bindExpression,
): Branch {
  const hoisted: PlanNode[] = [];
  const value = bind(node, { ...site, emit: (each) => hoisted.push(each) });
  return { value, hoisted };
}

/**
 * Adds to the plan the subqueries and lookups from the branches of a conditional expression. Each gets a
 * guard, so that it runs only if its branch is taken. The nodes in `branches['&&']` run if the condition
 * is true, and those in `branches['||']` if it is false.
 *
 * Returns the expression to use for the condition. If there are guards, this is a variable that holds
 * the condition's value, so that the condition is evaluated only once.
 */
function emitBranches(
  node: Expression,
  bound: Expression,
  branches: Partial<Record<string, readonly PlanNode[]>>,
  site: BindSite,
): Expression {
  const all = Object.values(branches).flatMap((hoisted) => hoisted ?? []);
  // The guard is evaluated once per row. It cannot use a condition that depends on an array element,
  // such as CURRENT in `[* FILTER …]`.
  if (!all.some(needsGuard) || inlineNames(node, site) !== undefined) {
    all.forEach(site.emit);
    return bound;
  }
  const { span } = node;
  const variable = site.context.names.temporary();
  const condition = reference(variable, span);
  site.context.types.declare(variable, site.context.types.of(bound));
  site.emit({ type: 'let', id: site.context.id(), variable, value: bound });
  for (const each of branches['&&'] ?? []) site.emit(withGuard(condition, each));
  const opposite: Expression = { type: 'Unary', span, operator: '!', operand: condition };
  for (const each of branches['||'] ?? []) site.emit(withGuard(opposite, each));
  return condition;
}

/**
 * Whether a plan node from a conditional branch must be skipped when its branch is not taken. A
 * collection count can always run, because it is cheap and never fails.
 */
export function needsGuard(node: PlanNode): boolean {
  return node.type !== 'count';
}

/**
 * Adds a guard to a subquery or lookup node. If the condition is false, the node does not run, and its
 * result is null or an empty array.
 */
function withGuard(condition: Expression, node: PlanNode): PlanNode {
  const { span } = condition;
  const orNull = (then: Expression): Expression => ({
    type: 'Ternary',
    span,
    condition,
    then,
    otherwise: { type: 'Null', span },
  });
  switch (node.type) {
    case 'subquery': {
      const { when } = node;
      if (when === undefined) return { ...node, when: condition };
      return {
        ...node,
        when: { type: 'Binary', span, operator: '&&', left: condition, right: when },
      };
    }
    case 'let':
      return { ...node, value: orNull(node.value) };
    case 'lookup':
      return { ...node, ids: orNull(node.ids) };
    default:
      return node;
  }
}

function bindOperands(node: Expression, site: BindSite): Expression {
  return mapOperands(node, (operand) => bindExpression(operand, site));
}

/** Turns a long literal into a plan parameter, because planning visits every tree node many times. */
function bindLiteral(node: Expression, length: number, site: BindSite): Expression | undefined {
  const value = length > foldedLengthMax ? literalValue(node) : undefined;
  return value === undefined ? undefined : reference(site.context.literal(value), node.span);
}

/** Whether an operator is much faster with a right operand that is known at compile time. */
function hasFixedOperand(operator: string): boolean {
  return /^(NOT )?(IN|LIKE)$|^[=!]~$/.test(operator);
}

// Longer arrays are not embedded: the plan would be as large as the array, and valid for only one value.
export const foldedLengthMax = 100;

/** Like `bindExpression`, but replaces a parameter with its value unless that would make the plan large. */
function bindFixed(node: Expression, site: BindSite): Expression {
  if (node.type !== 'BindParameter') return bindExpression(node, site);
  const value = site.context.param(node.name, node.span, 'runtime');
  const isLongArray = isArray(value) && value.length > foldedLengthMax;
  if (isLongArray || !site.context.mayEmbed(value)) return bindExpression(node, site);
  return valueToExpression(site.context.param(node.name, node.span, 'structural'), node.span);
}

function bindReference(node: Reference, site: BindSite): Expression {
  const { context, scope } = site;
  const inline = site.inline.get(node.name);
  const name = inline ?? scope.resolve(node.name);
  if (name !== undefined) return name === node.name ? node : reference(name, node.span);
  if (scope.inlineAround.has(node.name)) {
    throw context.notImplemented(node.span, `A subquery that uses ${node.name} from around it`);
  }
  if (context.findCollection(node.name) !== undefined) {
    throw collectionInExpression(site, node, node.name);
  }
  if (node.name === 'OLD' && scope.resolve('NEW') !== undefined) {
    throw context.error(
      'AQL_UNKNOWN_VARIABLE',
      node.span,
      'There is no OLD after an INSERT with overwriteMode "ignore"; return NEW, or use UPSERT.',
      { name: node.name },
    );
  }
  const near = suggest(node.name, [...scope.names(), ...site.inline.keys()]);
  const hint = near === undefined ? '' : ` Did you mean ${near}?`;
  throw context.error(
    'AQL_UNKNOWN_VARIABLE',
    node.span,
    `There is no variable ${node.name} in scope.${hint}`,
    { name: node.name, ...(near === undefined ? {} : { suggestion: near }) },
  );
}

function collectionInExpression(
  site: BindSite,
  node: Reference | CollectionParameter,
  name: string,
): Error {
  return site.context.error(
    'AQL_COLLECTION_IN_EXPRESSION',
    node.span,
    `Collection ${name} cannot be used as a value: read it with FOR, or count it with LENGTH(${name}).`,
    { collection: name },
  );
}

function bindMember(node: BoundMember, site: BindSite): Expression {
  const { attribute } = node;
  const key = attribute.name;
  const value = site.context.param(key, attribute.span, 'structural');
  const steps = typeof value === 'string' ? [value] : value;
  if (!isPath(steps)) {
    throw site.context.error(
      'AQL_BIND_TYPE',
      attribute.span,
      `Bind parameter @${key} names an attribute: it must be a string or an array of strings, none of them empty.`,
      { parameter: key },
    );
  }
  let object = bindExpression(node.object, site);
  for (const name of steps)
    object = checkedColumn({ type: 'Member', span: node.span, object, name }, site.context);
  return object;
}

function isPath(steps: Value): steps is readonly string[] {
  const isName = (step: Value): boolean => typeof step === 'string' && step !== '';
  return isArray(steps) && steps.length > 0 && steps.every(isName);
}

function bindProperty(property: Property, site: BindSite): Property {
  const value = bindExpression(property.value, site);
  if (property.type === 'NamedProperty') {
    return { ...property, value, shorthand: false };
  }
  if (property.type === 'ComputedProperty') {
    return { ...property, key: bindExpression(property.key, site), value };
  }
  return {
    type: 'NamedProperty',
    span: property.span,
    name: boundName(property, site),
    value,
    shorthand: false,
  };
}

function boundName({ key }: BoundProperty, site: BindSite): string {
  const name = site.context.param(key.name, key.span, 'structural');
  if (typeof name === 'string') return name;
  throw site.context.error(
    'AQL_BIND_TYPE',
    key.span,
    `Bind parameter @${key.name} names an attribute: it must be a string.`,
    { parameter: key.name },
  );
}

type Inline = Extract<Expression, { type: 'Expansion' | 'ArrayTest' }>;

function bindInline(node: Inline, site: BindSite): Expression {
  if (node.type === 'Expansion' && mustBeSubquery(node)) return expansionAsSubquery(node, site);
  const source = bindExpression(node.source, site);
  const inner: BindSite = { ...site, inline: new Map([...site.inline, ['CURRENT', 'CURRENT']]) };
  const { types } = site.context;
  const element = elementOf(types.of(source), node.type === 'Expansion' ? node.levels : 1);
  let item = element;
  return mapOperands(node, (operand) => {
    if (operand === node.source) return source;
    const bind = (): Expression => bindExpression(operand, inner);
    const isExpansion = node.type === 'Expansion';
    if (isExpansion && operand === node.body) return types.within(expansionItem, item, bind);
    const isFilter = 'filter' in node && operand === node.filter;
    const bound = types.within(
      'CURRENT',
      element,
      isFilter ? () => types.asCondition(bind()) : bind,
    );
    if (isExpansion && operand === node.projection) item = types.of(bound);
    return bound;
  });
}

/** Whether an expansion needs asynchronous work for each element, such as a subquery or a document lookup. */
function mustBeSubquery({ filter, projection, body }: Expansion): boolean {
  let waits = false;
  const visit = (part: Expression): Expression => {
    waits ||= part.type === 'Subquery';
    waits ||= part.type === 'FunctionCall' && part.name === 'DOCUMENT';
    return mapOperands(part, visit);
  };
  for (const part of [filter, projection, body]) if (part !== undefined) visit(part);
  return waits;
}

/**
 * Rewrites `source[* FILTER f LIMIT l RETURN p].body` to
 * `(FOR CURRENT IN source[*] FILTER f LIMIT l LET item = p RETURN item.body)`.
 */
function expansionAsSubquery(node: Expansion, site: BindSite): Expression {
  const { span, filter, limit, projection } = node;
  const { context } = site;
  const element = context.names.declare('CURRENT');
  const item = context.names.declare('CURRENT');
  const scope = new Scope(site.scope, new Set(site.inline.keys()));
  const body: PlanNode[] = [];
  const inner: BindSite = { ...site, scope, inline: new Map(), emit: (each) => body.push(each) };
  const bind = (part: Expression): Expression => bindExpression(part, inner);
  const list: Expansion = {
    ...node,
    source: bindExpression(node.source, site),
    filter: undefined,
    limit: undefined,
    projection: undefined,
    body: { type: 'ExpansionItem', span },
  };
  body.push({ type: 'enumerate', id: context.id(), variable: element, list });
  scope.declare('CURRENT', element);
  context.types.declare(element, elementOf(context.types.of(list.source), node.levels));
  if (filter !== undefined) {
    const condition = context.types.asCondition(bind(filter));
    body.push({ type: 'filter', id: context.id(), condition });
  }
  if (limit !== undefined) {
    const offset = limit.offset && bind(limit.offset);
    const count = bind(limit.count);
    body.push({ type: 'limit', id: context.id(), offset, count, fullCount: false });
  }
  const value = projection === undefined ? reference(element, span) : bind(projection);
  body.push({ type: 'let', id: context.id(), variable: item, value });
  scope.declare(item, item);
  context.types.declare(item, context.types.of(value));
  const result = bind(withItem(node.body, reference(item, span)));
  body.push({ type: 'return', id: context.id(), value: result, distinct: false });
  const variable = context.names.temporary();
  context.types.declare(variable, arrayOf(context.types.of(result)));
  site.emit({
    type: 'subquery',
    id: context.id(),
    variable,
    body,
    when: undefined,
    once: false,
    modifies: false,
  });
  return reference(variable, span);
}

/** Substitutes `item` for the element in an expansion's body. Nested expansions keep their own element. */
function withItem(body: Expression, item: Expression): Expression {
  if (body.type === 'ExpansionItem') return item;
  if (body.type === 'Expansion') return { ...body, source: withItem(body.source, item) };
  return mapOperands(body, (part) => withItem(part, item));
}

function bindSatisfies(node: Satisfies, site: BindSite): Expression {
  const { variable } = node;
  requireUndeclared(variable.name, variable.span, site);
  const unique = site.context.names.declare(variable.name);
  const inner: BindSite = { ...site, inline: new Map([...site.inline, [variable.name, unique]]) };
  const source = bindExpression(node.source, site);
  site.context.types.declare(unique, elementOf(site.context.types.of(source)));
  return {
    ...node,
    variable: { ...variable, name: unique },
    source,
    condition: bindExpression(node.condition, inner),
  };
}

function hoistSubquery(node: Subquery, site: BindSite): Expression {
  const variable = site.context.names.temporary();
  emitSubquery(node, variable, site);
  return reference(variable, node.span);
}

/** Emits the node that runs a subquery and puts its results into `variable`. */
export function emitSubquery(node: Subquery, variable: string, site: BindSite): void {
  const { context } = site;
  context.noteSubquery(node.span);
  const writesBefore = context.writes.size;
  const scope = new Scope(site.scope, new Set(site.inline.keys()));
  const body = site.bindSubquery(node.clauses, scope);
  const last = body.at(-1);
  if (last?.type === 'return')
    context.types.declare(variable, arrayOf(context.types.of(last.value)));
  site.emit({
    type: 'subquery',
    id: context.id(),
    variable,
    body,
    when: undefined,
    once: false,
    modifies: context.writes.size > writesBefore,
  });
}

function bindCall(node: FunctionCall, site: BindSite): Expression {
  switch (node.name) {
    case 'DOCUMENT':
      return bindDocument(node, site);
    case 'LENGTH':
    case 'COUNT':
    case 'COLLECTION_COUNT':
      return bindCount(node, site) ?? bindPlainCall(node, site);
    case 'FUSE':
      throw misplacedFuse(node, site.context);
    case 'COLLECTIONS':
      return listCollections(node, site);
    case 'SCHEMA_GET':
      return getSchema(withCollectionQuoted(node, site), site);
    case 'IS_SAME_COLLECTION':
      return bindPlainCall(withCollectionQuoted(node, site), site);
    default:
      return site.bindTextCall(node, site) ?? bindPlainCall(node, site);
  }
}

function bindPlainCall(node: FunctionCall, site: BindSite): Expression {
  if (isAnalysis(node) && findFunction(node.name) === undefined) {
    throw site.context.error(
      'AQL_INVALID_ARGUMENT',
      node.span,
      `${node.name}() gives one row for each vertex: write FOR row IN ${node.name}("graph").`,
    );
  }
  try {
    const stored = tryBindRoutine(node, site, bindExpression, inlineNames);
    if (stored !== undefined) return stored;
    mustFindFunction(node);
  } catch (error) {
    throw site.context.positioned(error, node.span);
  }
  const bound = node.arguments.map((argument) => bindExpression(argument, site));
  return withStoredVectorFirst({ ...node, arguments: bound });
}

/** The collection that an unquoted argument names, if any. */
function namedCollection(node: Expression, site: BindSite): CollectionInfo | undefined {
  const { context } = site;
  if (node.type === 'CollectionParameter') {
    return context.mustCollection(context.collectionName(node), node.span);
  }
  const name = collectionOf(node, site);
  return name === undefined
    ? undefined
    : context.findCollection(name) && context.mustCollection(name, node.span);
}

/** Returns the collection that an expression would name, or undefined if it begins with a variable or is no name. */
export function collectionOf(source: Expression, site: BindSite): string | undefined {
  if (source.type === 'CollectionParameter') return site.context.collectionName(source);
  const first = source.type === 'Member' ? source.object : source;
  if (first.type !== 'Reference' || site.inline.has(first.name)) return undefined;
  if (site.scope.resolve(first.name) !== undefined) return undefined;
  return source.type === 'Member'
    ? site.context.findTable(first.name, source.name)
    : site.context.storedName(first.name);
}

/** Replaces a bare collection in the first argument with its name. */
function withCollectionQuoted(node: FunctionCall, site: BindSite): FunctionCall {
  const [first, ...rest] = node.arguments;
  const collection = first && namedCollection(first, site);
  if (collection === undefined) return node;
  return { ...node, arguments: [valueToExpression(collection.name, first!.span), ...rest] };
}

function bindCount(node: FunctionCall, site: BindSite): Expression | undefined {
  const [argument] = node.arguments;
  if (node.arguments.length !== 1 || argument === undefined) return undefined;
  let collection = namedCollection(argument, site);
  if (collection === undefined && node.name === 'COLLECTION_COUNT') {
    const fixed = bindFixed(argument, site);
    const name = fixed.type === 'String' ? fixed.value : undefined;
    if (name === undefined) {
      throw site.context.notImplemented(argument.span, 'COLLECTION_COUNT() of a computed name');
    }
    collection = site.context.mustCollection(name, argument.span);
  }
  if (collection === undefined) return undefined;
  const variable = site.context.names.temporary();
  site.context.noteRead(collection, argument.span);
  site.emit({ type: 'count', id: site.context.id(), variable, collection, words: [] });
  return reference(variable, node.span);
}

/** DOCUMENT(id), DOCUMENT(ids), DOCUMENT(collection, key), DOCUMENT(collection, keys). */
function bindDocument(node: FunctionCall, site: BindSite): Expression {
  const { context } = site;
  const [first, second] = node.arguments;
  if (first === undefined || node.arguments.length > 2) {
    throw context.error(
      'AQL_FUNCTION_ARGUMENTS',
      node.span,
      `DOCUMENT() takes 1 to 2 arguments, ${node.arguments.length} given.`,
      { function: 'DOCUMENT', given: node.arguments.length, min: 1, max: 2 },
    );
  }
  if (context.writes.size > 0) {
    throw context.error(
      'AQL_ACCESS_AFTER_MODIFICATION',
      node.span,
      'DOCUMENT() cannot follow a data modification: split the query.',
      { function: 'DOCUMENT' },
    );
  }
  const named = second === undefined ? undefined : namedCollection(first, site);
  if (named !== undefined) context.noteRead(named, first.span);
  const outer = inlineNames(node, site);
  if (outer !== undefined) throw context.notImplemented(node.span, `DOCUMENT() of ${outer}`);
  const variable = context.names.temporary();
  const lookup: PlanNode = {
    type: 'lookup',
    id: context.id(),
    variable,
    collection:
      second === undefined
        ? undefined
        : named === undefined
          ? bindExpression(first, site)
          : valueToExpression(named.name, first.span),
    ids: bindExpression(second ?? first, site),
  };
  site.emit(lookup);
  context.types.declare(variable, oneOrMany(lookupType(first, second === undefined, named, site)));
  return reference(variable, node.span);
}

/**
 * Infers the type of the entities that DOCUMENT() returns. `isId` is true for DOCUMENT(ids), and false
 * for DOCUMENT(collection, keys).
 */
function lookupType(
  first: Expression,
  isId: boolean,
  named: CollectionInfo | undefined,
  { context }: BindSite,
): StaticType {
  if (named !== undefined) return rowType(named.columns);
  const any = context.anyEntityType();
  if (any === undefined) return undefined;
  const name = isId ? collectionOfIds(first) : constantName(first, context);
  return name === undefined ? any : rowType(context.findCollection(name)?.columns);
}

function constantName(node: Expression, context: BindContext): string | undefined {
  if (node.type === 'String') return node.value;
  const name = node.type === 'BindParameter' && context.param(node.name, node.span, 'structural');
  return typeof name === 'string' ? name : undefined;
}

/**
 * Extracts the collection name from `"items/a"`, from `CONCAT("items/", key)`, or from an array of such
 * ids.
 */
function collectionOfIds(node: Expression): string | undefined {
  if (node.type === 'String') return /^([^/:]+)\//.exec(node.value)?.[1];
  if (node.type === 'FunctionCall' && node.name === 'CONCAT')
    return node.arguments[0] && collectionOfIds(node.arguments[0]);
  const names = new Set(node.type === 'Array' ? node.elements.map(collectionOfIds) : []);
  return names.size === 1 ? [...names][0] : undefined;
}

/**
 * Returns the name of a per-element variable, such as CURRENT, on which `node` depends, if there is one.
 * Such a node cannot be moved out of its expression into a separate plan node.
 */
export function inlineNames(node: Expression, site: BindSite): string | undefined {
  let found: string | undefined;
  const visit = (part: Expression): Expression => {
    if (part.type === 'Reference' && site.inline.has(part.name)) found = part.name;
    if (part.type === 'ExpansionItem') found = 'the elements of an array expansion';
    return mapOperands(part, visit);
  };
  visit(node);
  return found;
}

function listCollections(node: FunctionCall, site: BindSite): Expression {
  const { input } = site.context;
  const list = input.catalog
    .collections(input.namespace)
    .filter(isListed)
    .map((info): Value => objectFrom({ _id: String(info.id), name: info.name }));
  return valueToExpression(list, node.span);
}

/** Embeds the result of SCHEMA_GET(name) in the plan. This is safe because a schema change invalidates cached plans. */
function getSchema(node: FunctionCall, site: BindSite): Expression {
  const { context } = site;
  const { span } = node;
  const [name] = node.arguments;
  if (name === undefined || node.arguments.length > 1) {
    throw context.error(
      'AQL_FUNCTION_ARGUMENTS',
      span,
      `SCHEMA_GET() takes 1 argument, ${node.arguments.length} given.`,
      { function: 'SCHEMA_GET', given: node.arguments.length, min: 1, max: 1 },
    );
  }
  if (name.type === 'String') context.mustCollection(name.value, name.span);
  const { catalog, namespace } = context.input;
  const schemas = catalog
    .collections(namespace)
    .flatMap(({ name: collection, schema }): [string, Value][] =>
      schema === undefined ? [] : [[collection, schemaValue(schema)]],
    );
  const object = valueToExpression(objectFrom(Object.fromEntries(schemas)), span);
  return { type: 'Index', span, object, index: bindExpression(name, site) };
}

function schemaValue({ rule, level, message }: SchemaSpec): Value {
  return objectFrom(message === undefined ? { rule, level } : { rule, level, message });
}
