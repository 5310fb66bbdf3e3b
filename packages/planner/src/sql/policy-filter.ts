import { isMovable } from '@themisdb/expression';
import { binary } from '../plan/build.ts';
import type { Expression } from '../plan/expression.ts';
import type { Pipeline, PlanNode } from '../plan/node.ts';
import { portableFilter } from '../plan/search/portable-filter.ts';
import { call, literal } from '../plan/search/search-term.ts';
import { Usage } from '../plan/usage.ts';
import { definitionsOf, rowVariablesOf } from '../plan/variables.ts';
import type { BindContext } from './context.ts';
import { arrayOf } from './expressions/typed.ts';

/**
 * Turns the nodes that test given rows against a policy into a query for the filter with which a search index can
 * test them. Its only row has the `paths` and the `condition` of a `SearchFilter`, and whether that is the whole policy.
 *
 * The filter has those conditions of the policy that depend only on attributes of the row, and on values that are
 * computed once, such as `current_user`, a setting or an uncorrelated subquery.
 */
export function policyFilterQuery(nodes: Pipeline, context: BindContext): PlanNode[] {
  const at = nodes.findLastIndex((node) => Usage.of('@1', [node]).whole);
  const loop = nodes[at];
  const before = nodes.slice(0, at);
  if (loop?.type !== 'enumerate' || !before.every(isComputation))
    return [context.return(arrayOf([]))];
  const { variable } = loop;
  const known = new Set([variable, ...[...context.prelude, ...before].flatMap(definitionsOf)]);
  const isPortable = (node: PlanNode): boolean =>
    node.type === 'filter' &&
    isMovable(node.condition) &&
    rowVariablesOf(node.condition).every((name) => known.has(name)) &&
    !Usage.of(variable, [node]).whole &&
    !portableFilter(node.condition, variable).needsSession;
  const after = nodes.slice(at + 1);
  const { span } = loop.list;
  const condition = after
    .flatMap((node) => (node.type === 'filter' && isPortable(node) ? [node.condition] : []))
    .reduce<Expression>((all, each) => binary('&&', all, each), literal(true, span));
  const { text, names, paths, inputs, mayUseTime } = portableFilter(condition, variable);
  const nowMs = mayUseTime ? call('DATE_NOW', span, []) : literal(0, span);
  const step = arrayOf([literal(text, span), literal(names, span), arrayOf(inputs), nowMs]);
  const isWhole = literal(after.every(isPortable), span);
  return [...before, context.return(arrayOf([literal(paths, span), arrayOf([step]), isWhole]))];
}

function isComputation({ type }: PlanNode): boolean {
  return type === 'let' || type === 'subquery';
}
