import type { Expression } from '../../plan/expression.ts';
import type { PlanNode, ScanNode } from '../../plan/node.ts';
import type { Rule } from '../rule.ts';

/**
 * Moves the filters that directly follow a scan into the scan, which evaluates them before decoding the whole record.
 */
export const fuseFilters: Rule = {
  name: 'move-filters-into-scan',
  apply(pipeline) {
    let changed = false;
    const out: PlanNode[] = [];
    for (const node of pipeline) {
      const previous = out.at(-1);
      if (node.type === 'filter' && previous?.type === 'scan') {
        out[out.length - 1] = withFilter(previous, node.condition);
        changed = true;
      } else out.push(node);
    }
    return changed ? out : pipeline;
  },
};

function withFilter(scan: ScanNode, condition: Expression): ScanNode {
  return { ...scan, filters: [...scan.filters, condition] };
}
