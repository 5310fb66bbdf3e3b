import type { Pipeline, PlanNode } from '../../plan/node.ts';
import type { Rule } from '../rule.ts';

/**
 * Reduces `doc` in `UPDATE doc WITH …` and `REMOVE doc` to its key, so that the scan need not decode whole documents.
 * It does not apply with `ignoreRevs: false`, which also needs `_rev`.
 */
export const reduceModificationToKey: Rule = {
  name: 'reduce-modification-to-key',
  apply(pipeline) {
    let changed = false;
    const out = pipeline.map((node, i): PlanNode => {
      if (node.type !== 'modify' || node.key?.type !== 'Reference') return node;
      // A point has no key. It is identified by its time and tags.
      if (node.collection.model === 'timeseries') return node;
      if (node.options.partitions !== undefined) return node;
      if (!node.options.ignoreRevs || !isScanned(node.key.name, pipeline.slice(0, i))) return node;
      changed = true;
      const key = { type: 'Member', span: node.key.span, object: node.key, name: '_key' } as const;
      return { ...node, key };
    });
    return changed ? out : pipeline;
  },
};

function isScanned(variable: string, before: Pipeline): boolean {
  return before.some((node) => node.type === 'scan' && node.variable === variable);
}
