// How often an expression must run. The plan is the only record of this, and the binder and the optimizer both read it:
//
// - A call of a built-in function has its `Call.volatility`. `Typed.dependence` is the maximum over an expression.
// - A call of stored code is a LET node, which has an `effect` if the function is volatile.
// - A derived table computes only the columns that are used, so it has the mark `isVolatile` for all of them.
//
// A volatile part runs exactly once for each row that it belongs to. It cannot be copied, as a full join and an inlined
// WITH query would do, and its result cannot be reused for other rows.

import { isMovable } from '@themisdb/expression';
import type { PlanNode } from './node.ts';
import { expressionsOf, nestedOf } from './variables.ts';

// Nodes are immutable, and a WITH query shares its nodes among all references.
const known = new WeakMap<PlanNode, boolean>();

/** Whether two runs of a node, with the same input and snapshot, can have different results or must both have an effect. */
export function isVolatileNode(node: PlanNode): boolean {
  let result = known.get(node);
  if (result === undefined) known.set(node, (result = hasVolatilePart(node)));
  return result;
}

function hasVolatilePart(node: PlanNode): boolean {
  if (node.type === 'derived' && node.isVolatile === true) return true;
  // The call of a stored function is pinned, whatever its volatility.
  if (node.type === 'let' && node.through !== undefined && node.value.type === 'Call')
    return node.effect !== undefined || !node.value.arguments.every(isMovable);
  return !expressionsOf(node).every(isMovable) || nestedOf(node).flat().some(isVolatileNode);
}
