import type { Aggregate, Collect, Reference, Span } from '@themisdb/aql';
import type { Expression, Property } from '@themisdb/expression';
import { suggest } from '@themisdb/base';
import { aggregateTable } from '@themisdb/expression';
import { bindExpression } from './bind-expression.ts';
import { bindCollectMethod } from './bind-options.ts';
import { declare, type BindSite } from './bind-site.ts';
import { reference } from '../plan/build.ts';
import type { CollectNode, NamedExpression, PlanAggregate, PlanNode } from '../plan/node.ts';
import { arrayOf, call, isEnum } from '../plan/static-types.ts';

/**
 * Binds all forms of COLLECT. The expressions inside the clause can use the variables declared before
 * it. Later clauses can use only the variables that the COLLECT declares.
 */
export function bindCollect(clause: Collect, site: BindSite): void {
  const { context, scope } = site;
  const method = bindCollectMethod(clause.options, context);
  const groupValues = clause.groups.map((group) => bindExpression(group.value, site));
  const aggregateValues = clause.aggregates.map((entry) => bindAggregate(entry, site));
  const intoValue = clause.into === undefined ? undefined : bindInto(clause, site);
  scope.leaveLoops();
  const { types } = context;
  const aggregates: PlanAggregate[] = [];
  const groups = clause.groups.map(({ variable: { name, span } }, i): NamedExpression => {
    const variable = declare(name, span, site);
    const value = groupValues[i]!;
    const key = types.orderKey(value);
    types.declare(variable, types.of(value));
    if (key === value) return { variable, value };
    // The rows are grouped by a sort key, but the variable must hold the original value. All values in
    // a group are equal, so MAX serves to pick one of them.
    aggregates.push({ variable, function: 'MAX', argument: value });
    return { variable: context.names.temporary(), value: key };
  });
  const after: PlanNode[] = [];
  aggregates.push(...declareAggregates(clause.aggregates, aggregateValues, site, after));
  const { into, countInto } = clause;
  const node: CollectNode = {
    type: 'collect',
    id: context.id(),
    groups,
    aggregates,
    into: into && {
      variable: declare(into.variable.name, into.variable.span, site),
      value: intoValue!,
    },
    count: countInto && declare(countInto.name, countInto.span, site),
    method: 'hash',
    ordered: groups.length > 0,
  };
  if (node.into !== undefined) types.declare(node.into.variable, arrayOf(types.of(intoValue!)));
  const isSorted = method === 'sorted' && groups.length > 0;
  const keys = groups.map(({ value }) => ({ expression: value, descending: false }));
  if (isSorted) site.emit({ type: 'sort', id: context.id(), keys, top: undefined });
  site.emit(isSorted ? { ...node, method } : node);
  after.forEach(site.emit);
}

/** Declares the variables of AGGREGATE. `after` receives the nodes that must follow the aggregation. */
export function declareAggregates(
  entries: readonly Aggregate[],
  values: readonly Expression[],
  site: BindSite,
  after: PlanNode[],
): PlanAggregate[] {
  const { context } = site;
  return entries.map(({ variable: { name, span }, call: { name: called } }, i) => {
    const variable = declare(name, span, site);
    const aggregate = context.types.aggregate({ variable, function: called, argument: values[i]! });
    const type = context.types.of(values[i]!);
    if (isEnum(type) && /^(MIN|MAX|SORTED_UNIQUE)$/.test(called)) {
      const labels = context.names.temporary();
      context.types.declare(labels, arrayOf(type));
      after.push({
        type: 'let',
        id: context.id(),
        variable,
        value: context.types.apply(call(called, reference(labels, span))),
      });
      return { ...aggregate, function: 'UNIQUE', variable: labels };
    }
    if (called !== 'SORTED_UNIQUE' || type !== 'decimal') return aggregate;
    const unsorted = context.names.temporary();
    const value = call('decimal_sorted', reference(unsorted, span));
    after.push({ type: 'let', id: context.id(), variable, value });
    return { ...aggregate, variable: unsorted };
  });
}

export function bindAggregate({ call }: Aggregate, site: BindSite): Expression {
  if (!aggregateTable.has(call.name)) throw noSuchAggregate(call.name, call.span, site);
  const [argument] = call.arguments;
  // Aggregates that only count rows need no argument.
  if (argument === undefined && !aggregateTable.get(call.name)!.needsValue) {
    return { type: 'Null', span: call.span };
  }
  if (argument === undefined || call.arguments.length > 1) {
    throw site.context.error(
      'AQL_FUNCTION_ARGUMENTS',
      call.span,
      `${call.name}() in AGGREGATE takes 1 argument, ${call.arguments.length} given.`,
      { function: call.name, given: call.arguments.length },
    );
  }
  return bindExpression(argument, site);
}

function noSuchAggregate(name: string, span: Span, site: BindSite): Error {
  const near = suggest(name, aggregateTable.keys());
  const hint = near === undefined ? '' : ` Did you mean ${near}()?`;
  return site.context.error(
    'AQL_INVALID_AGGREGATE',
    span,
    `${name}() is not an aggregate function.${hint}`,
    { function: name, ...(near === undefined ? {} : { suggestion: near }) },
  );
}

/**
 * Binds the value that each row adds to the INTO array: a projection, the KEEP variables, or all
 * variables.
 */
function bindInto({ into, keep, span }: Collect, site: BindSite): Expression {
  if (into?.projection !== undefined) return bindExpression(into.projection, site);
  const kept =
    keep === undefined
      ? site.scope.grouped()
      : keep.map((node): readonly [string, string] => [node.name, keptVariable(node, site)]);
  const properties = kept.map(([name, unique]): Property => ({
    type: 'NamedProperty',
    span,
    name,
    value: reference(unique, span),
    shorthand: false,
  }));
  return { type: 'Object', span, properties };
}

function keptVariable(node: Reference, site: BindSite): string {
  const bound = bindExpression(node, site);
  return bound.type === 'Reference' ? bound.name : node.name;
}
