import type { Expression, FunctionCall } from '@themisdb/expression';
import { findFunction } from '@themisdb/expression';
import { reference } from '../plan/build.ts';
import type { BindSite } from './bind-site.ts';

/** Binds the call of a function that was created in SQL. A function of AQL with the same name takes precedence. */
export function tryBindRoutine(
  node: FunctionCall,
  site: BindSite,
  bind: (node: Expression, site: BindSite) => Expression,
  inlineNames: (node: Expression, site: BindSite) => string | undefined,
): Expression | undefined {
  const { context } = site;
  const { name, span } = node;
  if (findFunction(name) !== undefined) return undefined;
  const bound = context.input.bindRoutine?.(
    name,
    () => node.arguments.map((each) => bind(each, site)),
    context,
  );
  if (bound === undefined || 'value' in bound) return bound?.value;
  const outer = inlineNames(node, site);
  if (outer !== undefined) throw context.notImplemented(span, `${name}() of ${outer}`);
  const variable = context.names.temporary();
  context.noteSubquery(span);
  site.emit({
    type: 'subquery',
    id: context.id(),
    variable,
    body: bound.body,
    when: undefined,
    once: false,
    modifies: false,
  });
  const rows = reference(variable, span);
  return bound.isSet ? rows : { type: 'FunctionCall', span, name: 'FIRST', arguments: [rows] };
}
