// A program moves some reads before effects that precede them in the plan. The snapshot hides the writes of those effects in
// either order, but not their changes to the session's settings. A read that depends on the session must keep its place.
import { hasPart, needsSession } from '@themisdb/expression';
import { type Pipeline, type PlanNode, eachNode, expressionsOf } from '@themisdb/planner';
import type { CollectionInfo } from '@themisdb/catalog';

export function readsSettings(nodes: Pipeline): boolean {
  return eachNode(nodes).some(
    (node) => readsUnderPolicies(node) || expressionsOf(node).some(needsSession),
  );
}

/** The transaction applies the policies, so the plan does not show which settings they read. */
function readsUnderPolicies(node: PlanNode): boolean {
  if (node.type !== 'scan' && node.type !== 'count') return false;
  const table = node.collection.use?.parent ?? node.collection;
  return table.access?.hasRowSecurity === true;
}

/** Whether a node calls volatile stored code or `set_config`. */
export function mayChangeSettings(node: PlanNode): boolean {
  if (node.type !== 'let') return false;
  return (
    node.effect === 'code' ||
    hasPart(
      node.value,
      (part) => part.type === 'Call' && part.routine.signature.name === 'set_config',
    )
  );
}

export function hasBeforeStatementTrigger({ sql }: CollectionInfo): boolean {
  return (sql?.triggers ?? []).some(
    ({ timing, level }) => timing === 'before' && level === 'statement',
  );
}
