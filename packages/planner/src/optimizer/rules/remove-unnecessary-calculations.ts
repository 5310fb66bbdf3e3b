import { isMovable } from '@themisdb/expression';
import type { PlanNode } from '../../plan/node.ts';
import type { Rule } from '../rule.ts';
import { expressionsOf, nestedOf, variablesOfNode } from '../../plan/variables.ts';

/** Dead code elimination: removes computations whose results are unused and that have no side effects. */
export const removeUnnecessaryCalculations: Rule = {
  name: 'remove-unnecessary-calculations',
  apply(pipeline) {
    let changed = false;
    const kept: PlanNode[] = [];
    // Iterate backwards, so that values used only by removed nodes are removed too.
    const used = new Set<string>();
    for (const node of pipeline.toReversed()) {
      const rewritten = withoutUnused(node, used);
      changed ||= rewritten !== node;
      if (rewritten === undefined) continue;
      kept.push(rewritten);
      for (const name of variablesOfNode(rewritten)) used.add(name);
    }
    return changed ? kept.reverse() : pipeline;
  },
};

/**
 * Removes a node, or some of its outputs, if they are unused. `used` contains the variables that later
 * nodes read.
 */
function withoutUnused(node: PlanNode, used: ReadonlySet<string>): PlanNode | undefined {
  switch (node.type) {
    case 'let':
      return used.has(node.variable) || !isMovable(node.value) ? node : undefined;
    case 'subquery':
      return used.has(node.variable) || !isPure(node) ? node : undefined;
    case 'lookup':
    case 'count':
      return used.has(node.variable) ? node : undefined;
    case 'modify': {
      const oldUsed = used.has(node.old);
      const newUsed = used.has(node.new);
      if (oldUsed === node.oldUsed && newUsed === node.newUsed) return node;
      return { ...node, oldUsed, newUsed };
    }
    case 'collect': {
      const aggregates = node.aggregates.filter(
        (entry) => used.has(entry.variable) || !isMovable(entry.argument),
      );
      const into = node.into && used.has(node.into.variable) ? node.into : undefined;
      const isOneRow = node.groups.length === 0 && aggregates.length === 0;
      if (isOneRow && node.count === undefined) return node;
      if (aggregates.length === node.aggregates.length && into === node.into) return node;
      return { ...node, aggregates, into };
    }
    default:
      return node;
  }
}

/** Whether a subquery has no side effects. */
function isPure(node: Extract<PlanNode, { type: 'subquery' }>): boolean {
  return !node.modifies && node.body.every(isPureNode);
}

function isPureNode(node: PlanNode): boolean {
  if (node.type === 'subquery') return isPure(node);
  return expressionsOf(node).every(isMovable) && nestedOf(node).flat().every(isPureNode);
}
