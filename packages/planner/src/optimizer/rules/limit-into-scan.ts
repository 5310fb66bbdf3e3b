import type { PlanNode, ScanNode } from '../../plan/node.ts';
import type { Rule } from '../rule.ts';
import { limitAfter, rowsWanted } from './sort-limit.ts';

/** Pushes a LIMIT into the scan that feeds it, so that the scan reads no extra rows. A semi-join needs one match. */
export const limitIntoScan: Rule = {
  name: 'limit-into-scan',
  apply(pipeline) {
    let changed = false;
    const out = pipeline.map((node, i): PlanNode => {
      if (node.type === 'join' && node.kind !== 'left') {
        const last = node.body.at(-2);
        if (last === undefined || !canStop(last)) return node;
        changed = true;
        return { ...node, body: node.body.with(-2, { ...last, isFirstMatch: true }) };
      }
      if (!canStop(node)) return node;
      const limit = limitAfter(pipeline.slice(i + 1));
      if (limit === undefined) return node;
      changed = true;
      return { ...node, limit: rowsWanted(limit) };
    });
    return changed ? out : pipeline;
  },
};

function canStop(node: PlanNode): node is ScanNode {
  if (node.type !== 'scan' || node.limit !== undefined) return false;
  return ['full', 'index', 'kind', 'search', 'union', 'points'].includes(node.access.type);
}
