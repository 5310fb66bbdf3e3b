import { mapOperands } from '@themisdb/expression';
import type { Expression } from './expression.ts';
import type { Access, Pipeline, PlanNode } from './node.ts';

const cache = new WeakMap<Expression, ReadonlySet<string>>();

/** The free variables of an expression. Variables of its inline expressions are excluded. */
export function variablesOf(node: Expression): ReadonlySet<string> {
  const known = cache.get(node);
  if (known !== undefined) return known;
  const found = new Set<string>();
  const inline = new Set(['CURRENT']);
  const visit = (part: Expression): Expression => {
    if (part.type === 'Reference') found.add(part.name);
    else if (part.type === 'Satisfies') inline.add(part.variable.name);
    return mapOperands(part, visit);
  };
  visit(node);
  for (const name of inline) found.delete(name);
  cache.set(node, found);
  return found;
}

/** Returns a node's own expressions, excluding those of its nested pipelines. */
export function expressionsOf(node: PlanNode): readonly Expression[] {
  switch (node.type) {
    case 'scan':
      return [
        ...accessExpressions(node.access),
        ...node.filters,
        ...(node.routes ?? []).map(({ value }) => value),
        ...(node.limit === undefined ? [] : [node.limit]),
      ];
    case 'enumerate':
      return [node.list];
    case 'analysis':
      return [node.options];
    case 'traversal':
      return [
        node.start,
        node.min,
        node.max,
        ...node.tests.map((test) => test.condition),
        ...(node.prune === undefined ? [] : [node.prune.condition]),
      ];
    case 'path-search':
      return [
        node.start,
        node.target,
        node.min,
        node.max,
        ...node.tests.map((test) => test.condition),
      ];
    case 'filter':
      return [node.condition];
    case 'let':
    case 'return':
      return [node.value];
    case 'subquery':
      return node.when === undefined ? [] : [node.when];
    case 'materialize':
    case 'gather':
    case 'join':
      return [];
    case 'count':
      return node.words.map(({ pattern }) => pattern);
    case 'lookup':
      return node.collection === undefined ? [node.ids] : [node.collection, node.ids];
    case 'sort':
      return [
        ...node.keys.map((key) => key.expression),
        ...(node.top === undefined ? [] : [node.top]),
      ];
    case 'limit':
      return node.offset === undefined ? [node.count] : [node.offset, node.count];
    case 'collect':
      return [
        ...node.groups.map((group) => group.value),
        ...node.aggregates.map((aggregate) => aggregate.argument),
        ...(node.into === undefined ? [] : [node.into.value]),
      ];
    case 'window':
      return [
        ...(node.range === undefined ? [] : [node.range]),
        node.preceding,
        node.following,
        ...node.aggregates.map((aggregate) => aggregate.argument),
      ];
    case 'modify':
      return [node.key, node.document].filter((part) => part !== undefined);
    case 'upsert':
      return [node.insert];
    case 'derived':
      return [
        ...(node.keys ?? []).flatMap((key) => [key.inner, key.outer]),
        ...(node.recursion?.key === undefined ? [] : [node.recursion.key]),
      ];
    case 'function-scan':
      return node.calls;
    case 'analytic':
      return node.inputs;
  }
}

function accessExpressions(access: Access): readonly Expression[] {
  switch (access.type) {
    case 'full':
      return [];
    case 'primary':
      return [access.value];
    case 'index':
      return access.ranges
        .flatMap((range) => [
          ...range.equal.map((bound) => bound.value),
          ...[range.lower, range.upper].flatMap((bound) =>
            bound === undefined ? [] : [bound.value],
          ),
        ])
        .concat(access.top?.count ?? []);
    case 'gin':
      return [access.query];
    case 'search':
      return [
        access.query,
        ...(access.where === undefined ? [] : [access.where]),
        ...(access.filters ?? []).map(({ condition }) => condition),
        ...(access.bounds ?? []),
        ...(access.wanted === undefined ? [] : [access.wanted]),
        ...(access.along === undefined ? [] : accessExpressions(access.along)),
        ...(access.within === undefined ? [] : accessExpressions(access.within.access)),
      ];
    case 'union':
      return [
        ...access.parts.flatMap(accessExpressions),
        ...access.rechecks.flat(),
        ...(access.scoreCall === undefined ? [] : [access.scoreCall]),
      ];
    case 'points':
      return [
        ...accessExpressions(access.series),
        ...access.seriesFilters,
        ...access.times.map((bound) => bound.value),
        ...(access.ends === undefined ? [] : [access.ends.count]),
        ...(access.buckets ?? []).flatMap(({ operands }) => operands),
      ];
    case 'hash':
      return [
        ...accessExpressions(access.build),
        ...access.buildFilters,
        ...access.keys.flatMap((key) => [key.inner, key.outer]),
      ];
  }
}

/** The pipelines inside a node. */
export function nestedOf(node: PlanNode): readonly Pipeline[] {
  if (node.type === 'subquery' || node.type === 'gather' || node.type === 'join')
    return [node.body];
  if (node.type === 'derived') return node.bodies;
  return node.type === 'upsert' ? [node.search, node.modify] : [];
}

/** The variables that a node defines. */
export function definitionsOf(node: PlanNode): readonly string[] {
  switch (node.type) {
    case 'scan': {
      const { variable, access } = node;
      if (access.type !== 'search' && access.type !== 'union') return [variable];
      const settled = access.type === 'search' ? access.settled : undefined;
      return [variable, access.score, settled].filter((name) => name !== undefined);
    }
    case 'enumerate':
    case 'analysis':
    case 'let':
    case 'subquery':
    case 'lookup':
    case 'count':
    case 'join':
    case 'function-scan':
      return [node.variable];
    case 'derived':
      return node.recursion === undefined
        ? [node.variable]
        : [node.variable, node.recursion.working];
    case 'analytic':
      return node.functions.map(({ variable }) => variable);
    case 'traversal':
    case 'path-search': {
      const prune = node.type === 'traversal' ? node.prune?.variable : undefined;
      return [
        ...[node.vertex, node.edge, node.path, prune].filter((name) => name !== undefined),
        ...node.tests.map((test) => test.element),
      ];
    }
    case 'gather':
      return [...new Set([...node.variables, ...node.projections.map(({ variable }) => variable)])];
    case 'collect':
      return [
        ...node.groups.map((group) => group.variable),
        ...node.aggregates.map((aggregate) => aggregate.variable),
        ...(node.into === undefined ? [] : [node.into.variable]),
        ...(node.count === undefined ? [] : [node.count]),
      ];
    case 'window':
      return node.aggregates.map((aggregate) => aggregate.variable);
    case 'modify':
    case 'upsert':
      return [node.old, node.new];
    default:
      return [];
  }
}

// Nodes are immutable, so the result is cached per node.
const knownVariables = new WeakMap<PlanNode, ReadonlySet<string>>();

/** The variables that a node reads from its input rows, including in nested pipelines. */
export function variablesOfNode(node: PlanNode): ReadonlySet<string> {
  let variables = knownVariables.get(node);
  if (variables === undefined) knownVariables.set(node, (variables = findVariables(node)));
  return variables;
}

function findVariables(node: PlanNode): ReadonlySet<string> {
  const found = new Set<string>();
  for (const expression of expressionsOf(node)) {
    for (const name of variablesOf(expression)) found.add(name);
  }
  for (const pipeline of nestedOf(node)) {
    for (const name of variablesOfPipeline(pipeline)) found.add(name);
  }
  for (const name of definitionsOf(node)) found.delete(name);
  return found;
}

/** The free variables of a pipeline. */
export function variablesOfPipeline(pipeline: Pipeline): ReadonlySet<string> {
  const found = new Set<string>();
  const made = new Set<string>();
  for (const node of pipeline) {
    for (const name of variablesOfNode(node)) if (!made.has(name)) found.add(name);
    for (const name of definitionsOf(node)) made.add(name);
  }
  return found;
}

/** Whether a node reads nothing from its input rows except parameters. */
export function isUncorrelated(node: PlanNode): boolean {
  return [...variablesOfNode(node)].every((name) => name.startsWith('@'));
}

/** The free variables of an expression, without the parameters. */
export function rowVariablesOf(expression: Expression): string[] {
  return [...variablesOf(expression)].filter((name) => !name.startsWith('@'));
}
