import type { Expression } from '../../plan/expression.ts';
import type { DerivedNode, PlanSortKey, ReturnNode } from '../../plan/node.ts';
import { inlined } from '../../plan/rewrite.ts';
import { pushTopRows } from '../joins/alternatives.ts';
import type { Rule } from '../rule.ts';

/**
 * Sorts each partition on its own, if a SORT with a LIMIT begins with the key whose ranges the partitions have. They are
 * then read one after another, and the limit ends the query before the others start.
 */
export const readPartitionsInOrder: Rule = {
  name: 'read-partitions-in-order',
  apply(pipeline, context) {
    const [source, sort] = pipeline;
    if (source?.type !== 'derived' || sort?.type !== 'sort') return pipeline;
    const leading = rangeKey(source, sort.keys);
    const sorted = leading && pushTopRows(pipeline, 1, context)?.[0];
    if (leading === undefined || sorted?.type !== 'derived') return pipeline;
    const bodies = leading.descending ? sorted.bodies.toReversed() : sorted.bodies;
    return [{ ...sorted, bodies, ascendingIn: undefined }, ...pipeline.slice(2)];
  },
};

/** Returns the first key of a sort if it is `ascendingIn`. A test for null before it decides nothing. */
function rangeKey(source: DerivedNode, keys: readonly PlanSortKey[]): PlanSortKey | undefined {
  if (source.ascendingIn === undefined) return undefined;
  const body = source.bodies[0]!;
  const row = body.find((node) => node.type === 'scan')?.variable;
  const isRanged = (key: Expression): boolean => {
    const inner = inlined(key, source.variable, (body.at(-1) as ReturnNode).value);
    return (
      inner.type === 'Member' &&
      inner.name === source.ascendingIn &&
      inner.object.type === 'Reference' &&
      inner.object.name === row
    );
  };
  const isNullTest = (key: Expression): boolean =>
    key.type === 'Binary' &&
    key.operator === '==' &&
    key.right.type === 'Null' &&
    isRanged(key.left);
  const first = keys.find(({ expression }) => !isNullTest(expression));
  return first !== undefined && isRanged(first.expression) ? first : undefined;
}
