import type {
  Clause,
  Filter,
  For,
  Let,
  Limit,
  Pattern,
  Query,
  Return,
  Sort,
  SortKey,
  Span,
  Target,
} from '@themisdb/aql';
import type { Expression } from '@themisdb/expression';
import { isNumber, type Value } from '@themisdb/base';
import { isReadByQuery } from '@themisdb/catalog';
import { isAnalysis, isMovable } from '@themisdb/expression';
import { bindCollect } from './bind-collect.ts';
import { checkedColumn, noteColumnType, noteRows } from './bind-columns.ts';
import { BindContext, type BindInput } from './bind-context.ts';
import {
  collectionOf,
  bindBranch,
  bindExpression,
  needsGuard,
  emitSubquery,
} from './bind-expression.ts';
import { bindModification } from './bind-modify.ts';
import { bindForOptions } from './bind-options.ts';
import { bindWindow } from './bind-window.ts';
import { batchedWriteOf } from '../plan/batch-steps.ts';
import { scanAll, reference } from '../plan/build.ts';
import { bindSearch } from './search/bind-search.ts';
import { bindTest, bindTextCall } from './search/bind-text-call.ts';
import { expandFusion } from './fusion/expand-fusion.ts';
import { bindAnalysis } from './graph/bind-analysis.ts';
import { bindPathSearch, bindTraversal } from './graph/bind-graph.ts';
import { filterMissingVectors } from '../plan/nearness.ts';
import type { Pipeline, Plan, PlanNode, PlanSortKey } from '../plan/node.ts';
import { declare, requireUndeclared, type BindSite } from './bind-site.ts';
import { conjuncts, substitute } from '../plan/rewrite.ts';
import { markReturnedRows } from './returned-rows.ts';
import { Scope } from './scope.ts';
import { elementOf } from '../plan/static-types.ts';
import { variablesOf } from '../plan/variables.ts';

export interface BoundQuery {
  readonly plan: Plan;
  readonly context: BindContext;
}

/**
 * The binder: translates a syntax tree to an unoptimized logical plan. It resolves names and parameters and performs
 * the semantic checks.
 *
 * @throws AQL_UNKNOWN_VARIABLE, AQL_VARIABLE_REDECLARED, COLLECTION_NOT_FOUND, AQL_UNKNOWN_FUNCTION,
 * AQL_FUNCTION_ARGUMENTS, AQL_BIND_MISSING, AQL_BIND_UNUSED, AQL_BIND_TYPE, AQL_ACCESS_AFTER_MODIFICATION,
 * AQL_COLLECTION_IN_EXPRESSION, NOT_IMPLEMENTED and others, each with its position.
 */
export function bindQuery(query: Query, input: BindInput): BoundQuery {
  const context = new BindContext(input);
  if (query.live) throw context.notImplemented(query.span, 'LIVE outside live() or POST /live');
  for (const { code, message } of query.warnings) context.warn(code, message);
  for (const ref of query.withCollections) {
    context.mustCollection(context.collectionName(ref), ref.span);
  }
  const root = bindPipeline(query.clauses, new Scope(), context).map((node) =>
    node.type === 'return' ? { ...node, value: context.external.of(node.value) } : node,
  );
  if (input.host === undefined) refuseUnusedParams(context, query.span);
  return {
    context,
    plan: {
      root: context.writes.size > 0 ? markReturnedRows(root, input.catalog) : root,
      modifies: context.writes.size > 0,
      commitEvery: commitEveryOf(root, context),
      parameters: [...context.runtimeParams, ...context.literals.keys()],
      reads: [...context.reads.values()],
      writes: [...context.writes.values()],
      definitions: [...context.definitions],
      warnings: context.warnings,
    },
  };
}

function commitEveryOf(root: Pipeline, context: BindContext): number | undefined {
  const span = context.commitEverySpan;
  if (span === undefined) return undefined;
  const commitEvery = batchedWriteOf(root)?.write.options.commitEvery;
  if (commitEvery !== undefined && context.writes.size === 1) return commitEvery;
  throw context.error(
    'AQL_INVALID_OPTION',
    span,
    'commitEvery requires a query of the form FOR d IN c … UPDATE d WITH … IN c, or the same with REPLACE or REMOVE. It may have LET, FILTER, SORT and LIMIT, but no other loop, write or RETURN, and c must not be a time series.',
  );
}

function refuseUnusedParams(context: BindContext, span: Span): void {
  for (const name of Object.keys(context.input.params)) {
    if (context.runtimeParams.has(name) || context.structuralParams.has(name)) continue;
    throw context.error(
      'AQL_BIND_UNUSED',
      span,
      `A value was given for bind parameter @${name}, which the query does not have.`,
      { parameter: name },
    );
  }
}

/** Binds the clauses of one query or subquery in its own `scope`. */
function bindPipeline(clauses: readonly Clause[], scope: Scope, context: BindContext): Pipeline {
  const nodes: PlanNode[] = [];
  const site: BindSite = {
    context,
    scope,
    emit: (node) => nodes.push(node),
    bindSubquery: (inner, innerScope) => bindPipeline(inner, innerScope, context),
    bindTextCall,
    inline: new Map(),
  };
  for (const clause of expandFusion(clauses, context)) bindClause(clause, site);
  return filterMissingVectors(nodes, () => context.id());
}

function bindClause(clause: Clause, site: BindSite): void {
  switch (clause.type) {
    case 'For':
      return bindFor(clause, site);
    case 'Filter':
      return bindFilter(clause, site);
    case 'Let':
      return bindLet(clause, site);
    case 'Sort':
      return bindSort(clause, site);
    case 'Limit':
      return bindLimit(clause, site);
    case 'Return':
      return bindReturn(clause, site);
    case 'Collect':
      return bindCollect(clause, site);
    case 'Window':
      return bindWindow(clause, site);
    case 'Traversal':
      return bindTraversal(clause, site);
    case 'PathSearch':
      return bindPathSearch(clause, site);
    default:
      return bindModification(clause, site);
  }
}

function bindFor(clause: For, site: BindSite): void {
  const { context, scope } = site;
  const hint = bindForOptions(clause, context);
  const { source } = clause;
  if (clause.search !== undefined) mustSearchCollection(clause, site);
  if (isAnalysis(source)) {
    const analysis = bindAnalysis(source, site);
    scope.enterLoop();
    return bindTarget(clause.target, site, (variable) => site.emit({ ...analysis, variable }));
  }
  const name = collectionOf(source, site);
  if (name === undefined) {
    const list = bindExpression(source, site);
    scope.enterLoop();
    return bindTarget(clause.target, site, (variable) => {
      context.types.declare(variable, elementOf(context.types.of(list)));
      site.emit({ type: 'enumerate', id: context.id(), variable, list });
    });
  }
  const view = context.findCollection(name);
  if (view !== undefined && isReadByQuery(view) && clause.search === undefined) {
    const bodies = [context.bindView(view, source.span)];
    scope.enterLoop();
    return bindTarget(clause.target, site, (variable) => {
      site.emit({ type: 'derived', id: context.id(), variable, bodies });
      noteRows(variable, view, context);
    });
  }
  const collection = context.mustCollection(name, source.span);
  context.noteRead(collection, source.span);
  scope.enterLoop();
  bindTarget(clause.target, site, (variable) => {
    site.emit({ ...scanAll(context.id(), variable, collection), hint });
    context.loops.set(variable, { collection, searched: undefined });
    noteRows(variable, collection, context);
    if (clause.search === undefined) return;
    const { condition, searched } = bindSearch(clause.search, variable, site);
    context.loops.set(variable, { collection, searched });
    site.emit({ type: 'filter', id: context.id(), condition });
  });
}

/** SEARCH applies directly to a collection, whereas in ArangoDB it applies to a view. */
function mustSearchCollection({ source, search, target }: For, site: BindSite): void {
  const { context } = site;
  if (target.type === 'Pattern') {
    throw context.error(
      'AQL_INVALID_ARGUMENT',
      target.span,
      'SEARCH needs a variable for the document: FOR d IN collection SEARCH d.text == "word".',
    );
  }
  const name = collectionOf(source, site);
  if (name !== undefined && context.findCollection(name) !== undefined) return;
  const what =
    name === undefined ? 'This expression is not a collection.' : `There is no collection ${name}.`;
  throw context.error(
    name === undefined ? 'AQL_INVALID_ARGUMENT' : 'COLLECTION_NOT_FOUND',
    name === undefined ? search!.span : source.span,
    `SEARCH reads a collection: write its name after IN; there are no views. ${what}`,
    name === undefined ? {} : { collection: name },
  );
}

/**
 * Declares the target of a FOR or LET. `emit` creates the node that assigns the variable. A destructuring pattern gets
 * a hidden variable and one LET per part.
 */
function bindTarget(target: Target, site: BindSite, emit: (variable: string) => void): void {
  if (target.type === 'Variable') return emit(declare(target.name, target.span, site));
  const whole = site.context.names.temporary();
  emit(whole);
  bindParts(target, reference(whole, target.span), site);
}

function bindParts({ parts }: Pattern, whole: Expression, site: BindSite): void {
  for (const { step, target, span } of parts) {
    const value: Expression =
      typeof step === 'string'
        ? { type: 'Member', span, object: whole, name: step }
        : { type: 'Index', span, object: whole, index: { type: 'Number', span, value: step } };
    if (target.type === 'Pattern') bindParts(target, value, site);
    else emitLet(declare(target.name, target.span, site), value, site);
  }
}

/** Binds a FILTER. A subquery in its condition runs only for rows that pass the preceding conjuncts. */
function bindFilter(clause: Filter, site: BindSite): void {
  const { context, emit } = site;
  const tests: Expression[] = [];
  const emitTests = (): void =>
    emit({ type: 'filter', id: context.id(), condition: allOf(tests.splice(0), clause.condition) });
  for (const part of conjuncts(clause.condition)) {
    const { value, hoisted } = bindBranch(part, site, bindTest);
    if (tests.length > 0 && hoisted.some(needsGuard)) emitTests();
    hoisted.forEach(emit);
    tests.push(value);
  }
  emitTests();
}

/** Joins tests with `&&`. Many tests form a balanced tree, because later phases recurse into it. */
function allOf(tests: readonly Expression[], whole: Expression): Expression {
  if (tests.length === 1) return tests[0]!;
  const at = tests.length > 100 ? tests.length >> 1 : tests.length - 1;
  const [left, right] = [allOf(tests.slice(0, at), whole), allOf(tests.slice(at), whole)];
  return { type: 'Binary', span: whole.span, operator: '&&', left, right };
}

function bindLet(clause: Let, site: BindSite): void {
  const { target } = clause;
  if (clause.value.type === 'Subquery' && target.type === 'Variable') {
    const { name, span } = target;
    requireUndeclared(name, span, site);
    const unique = site.context.names.declare(name);
    emitSubquery(clause.value, unique, site);
    site.scope.declare(name, unique);
    return;
  }
  const value = bindExpression(clause.value, site);
  bindTarget(target, site, (variable) => emitLet(variable, value, site));
}

function emitLet(variable: string, value: Expression, { context, emit }: BindSite): void {
  const { constants } = context;
  const isConstant = [...variablesOf(value)].every(
    (name) => isParameter(name) || constants.has(name),
  );
  if (isConstant) constants.set(variable, value);
  noteColumnType(variable, checkedColumn(value, context), context);
  emit({ type: 'let', id: context.id(), variable, value });
}

function bindSort(clause: Sort, site: BindSite): void {
  const keys = clause.keys.map((key): PlanSortKey => ({
    expression: site.context.types.orderKey(bindExpression(key.expression, site)),
    descending: isDescending(key, site),
  }));
  site.emit({ type: 'sort', id: site.context.id(), keys, top: undefined });
}

function isDescending({ direction }: SortKey, site: BindSite): boolean {
  if (typeof direction === 'string') return direction === 'DESC';
  const { name, span } = direction;
  const value = site.context.param(name, span, 'structural');
  if (typeof value === 'boolean') return !value;
  const word = typeof value === 'string' ? value.toUpperCase() : '';
  if (word === 'ASC' || word === 'DESC') return word === 'DESC';
  throw site.context.error(
    'AQL_BIND_TYPE',
    span,
    `Bind parameter @${name} is a sort direction: "ASC", "DESC", true or false.`,
    { parameter: name },
  );
}

function bindLimit(clause: Limit, site: BindSite): void {
  const { context } = site;
  site.emit({
    type: 'limit',
    id: context.id(),
    offset: clause.offset === undefined ? undefined : bindLimitValue(clause.offset, site),
    count: isNull(clause.count, site) ? unlimited(clause.span) : bindLimitValue(clause.count, site),
    fullCount: false,
  });
}

/** Whether the count of a LIMIT is null. `LIMIT 10, null` skips ten rows and returns all the rest. */
function isNull(count: Expression, site: BindSite): boolean {
  if (count.type !== 'BindParameter') return count.type === 'Null';
  const { name, span } = count;
  // Marks a null parameter as structural, so that the plan for null is not reused for a number.
  if (site.context.param(name, span, 'runtime') !== null) return false;
  return site.context.param(name, span, 'structural') === null;
}

function unlimited(span: Span): Expression {
  return { type: 'Number', span, value: Number.MAX_SAFE_INTEGER };
}

function bindLimitValue(node: Expression, site: BindSite): Expression {
  checkLimit(node, site);
  const { context } = site;
  const value = withConstants(bindExpression(node, site), context);
  if ([...variablesOf(value)].every(isParameter) && isMovable(value)) return value;
  throw context.error(
    'AQL_INVALID_ARGUMENT',
    node.span,
    'LIMIT must be constant: it can only use literals, bind parameters and variables computed from them.',
  );
}

/** Replaces constant variables with their values. */
function withConstants(value: Expression, context: BindContext): Expression {
  let out = value;
  for (const name of variablesOf(value)) {
    const constant = context.constants.get(name);
    if (constant !== undefined) out = substitute(out, name, withConstants(constant, context));
  }
  return out;
}

function isParameter(name: string): boolean {
  return name.startsWith('@');
}

function checkLimit(node: Expression, site: BindSite): void {
  const value: Value | undefined =
    node.type === 'Number'
      ? node.value
      : node.type === 'BindParameter'
        ? site.context.param(node.name, node.span, 'runtime')
        : undefined;
  if (value === undefined && node.type !== 'Null' && node.type !== 'String') return;
  if (isNumber(value) && value >= 0) return;
  throw site.context.error(
    'AQL_NUMBER_OUT_OF_RANGE',
    node.span,
    'LIMIT requires a non-negative number.',
  );
}

function bindReturn(clause: Return, site: BindSite): void {
  if (clause.distinct && !site.scope.hasLoop) {
    throw site.context.error(
      'AQL_PARSE',
      clause.span,
      'RETURN DISTINCT needs a FOR before it: without one there is a single result.',
    );
  }
  const value = bindExpression(clause.value, site);
  site.emit({ type: 'return', id: site.context.id(), value, distinct: clause.distinct });
}
