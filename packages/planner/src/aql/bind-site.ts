import type { Clause, Span } from '@themisdb/aql';
import type { Expression, FunctionCall } from '@themisdb/expression';
import type { BindContext } from './bind-context.ts';
import type { Pipeline, PlanNode } from '../plan/node.ts';
import type { Scope } from './scope.ts';

/**
 * The place in a query at which an expression is bound. It provides the variables in scope, and receives
 * the plan nodes for any subqueries and lookups inside the expression.
 */
export interface BindSite {
  readonly context: BindContext;
  readonly scope: Scope;
  /** Inserts a node before the node that contains the expression. */
  emit(node: PlanNode): void;
  bindSubquery(clauses: readonly Clause[], scope: Scope): Pipeline;
  /** Binds a full-text search or scoring call. Returns undefined for other calls. */
  bindTextCall(node: FunctionCall, site: BindSite): Expression | undefined;
  /**
   * The per-element variables in scope: CURRENT in `[* FILTER …]`, and the variable of a SATISFIES
   * expression.
   */
  readonly inline: ReadonlyMap<string, string>;
}

/** Declares a variable of the query and returns its unique name. */
export function declare(name: string, span: Span, site: BindSite): string {
  requireUndeclared(name, span, site);
  const unique = site.context.names.declare(name);
  site.scope.declare(name, unique);
  return unique;
}

export function requireUndeclared(
  name: string,
  span: Span,
  site: Pick<BindSite, 'context' | 'scope'>,
): void {
  if (site.scope.resolve(name) === undefined || name === 'OLD' || name === 'NEW') return;
  throw site.context.error(
    'AQL_VARIABLE_REDECLARED',
    span,
    `There is a variable ${name} in scope already: choose another name.`,
    { name },
  );
}
