import { isMovable } from '@themisdb/expression';
import { Usage } from '../plan/usage.ts';

import type { Pipeline, PlanNode } from '../plan/node.ts';
import { expressionsOf, nestedOf } from '../plan/variables.ts';

/** The attributes that a deterministic plan reads of the rows in its first parameter. Undefined for any other plan. */
export function decisiveAttributes(root: Pipeline): readonly string[] | undefined {
  const [loop, second] = root.filter((node) => Usage.of('@1', [node]).whole);
  if (
    loop?.type !== 'enumerate' ||
    loop.list.type !== 'Reference' ||
    second !== undefined ||
    !root.every(isStable)
  )
    return undefined;
  const { whole, paths } = Usage.of(loop.variable, root);
  return whole ? undefined : [...new Set(paths.map(([name]) => name!))];
}

function isStable(node: PlanNode): boolean {
  // The call of a stored function is pinned, whatever its volatility.
  if (node.type === 'let' && node.through !== undefined && node.value.type === 'Call')
    return node.effect === undefined && node.value.arguments.every(isMovable);
  return expressionsOf(node).every(isMovable) && nestedOf(node).flat().every(isStable);
}
