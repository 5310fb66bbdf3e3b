import type { Span, Window } from '@themisdb/aql';
import type { Expression } from '@themisdb/expression';
import { bindAggregate, declareAggregates } from './bind-collect.ts';
import { bindExpression } from './bind-expression.ts';
import { type BindSite } from './bind-site.ts';
import type { PlanNode } from '../plan/node.ts';

/** Binds WINDOW, which adds aggregates to each row and keeps all variables in scope. */
export function bindWindow(clause: Window, site: BindSite): void {
  const { context } = site;
  const range = clause.range && bindExpression(clause.range, site);
  const values = clause.aggregates.map((entry) => bindAggregate(entry, site));
  const bound = (node: Expression | undefined): Expression =>
    node === undefined ? zero(clause.span) : bindExpression(node, site);
  const preceding = bound(clause.preceding);
  const following = bound(clause.following);
  if (range !== undefined) {
    const keys = [{ expression: range, descending: false }];
    site.emit({ type: 'sort', id: context.id(), keys, top: undefined });
  }
  const after: PlanNode[] = [];
  const aggregates = declareAggregates(clause.aggregates, values, site, after);
  site.emit({ type: 'window', id: context.id(), range, preceding, following, aggregates });
  after.forEach(site.emit);
}

function zero(span: Span): Expression {
  return { type: 'Number', span, value: 0 };
}
