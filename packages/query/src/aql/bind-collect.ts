import type { Aggregate, Collect, Expression, Property, Reference, Span } from '@themisdb/aql';
import { suggest } from '@themisdb/base';
import { aggregateTable } from '../functions/index.ts';
import { bindExpression } from './bind-expression.ts';
import { bindCollectMethod } from './bind-options.ts';
import { declare, type BindSite } from './bind-site.ts';
import { reference } from '../plan/build.ts';
import type { CollectNode, NamedExpression, PlanAggregate } from '../plan/node.ts';

/** Binds all forms of COLLECT. Its expressions see the earlier variables, and later clauses see only the new ones. */
export function bindCollect(clause: Collect, site: BindSite): void {
  const { context, scope } = site;
  const method = bindCollectMethod(clause.options, context);
  const groupValues = clause.groups.map((group) => bindExpression(group.value, site));
  const aggregateValues = clause.aggregates.map((entry) => bindAggregate(entry, site));
  const intoValue = clause.into === undefined ? undefined : bindInto(clause, site);
  scope.leaveLoops();
  const groups = clause.groups.map(({ variable }, i): NamedExpression => ({
    variable: declare(variable.name, variable.span, site),
    value: groupValues[i]!,
  }));
  const aggregates = clause.aggregates.map(({ variable, call }, i): PlanAggregate => ({
    variable: declare(variable.name, variable.span, site),
    function: call.name,
    argument: aggregateValues[i]!,
  }));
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
  if (method !== 'sorted' || groups.length === 0) return site.emit(node);
  const keys = groupValues.map((expression) => ({ expression, descending: false }));
  site.emit({ type: 'sort', id: context.id(), keys, top: undefined });
  site.emit({ ...node, method: 'sorted' });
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

/** The value each row adds to its group: a projection, the kept variables, or all of them. */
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
