import { foldConstants } from '@themisdb/expression';
import { mapExpressions } from '../../plan/rewrite.ts';
import type { Rule } from '../rule.ts';

/** Constant folding: evaluates expressions that depend on neither rows nor parameters. */
export const foldConstantParts: Rule = {
  name: 'fold-constants',
  apply(pipeline) {
    let changed = false;
    const out = pipeline.map((node) =>
      mapExpressions(node, (expression) => {
        // A range that FOR iterates over is never materialized.
        if (node.type === 'enumerate' && expression.type === 'Range') return expression;
        const simpler = foldConstants(expression, { bind: () => undefined });
        changed ||= !sameShape(simpler, expression);
        return simpler;
      }),
    );
    return changed ? out : pipeline;
  },
};

/** Compares structurally, because `foldConstants` copies nodes even if it changes nothing. */
function sameShape(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false;
  const left = Object.entries(a);
  return (
    left.length === Object.keys(b).length &&
    left.every(([name, value]) => sameShape(value, (b as Record<string, unknown>)[name]))
  );
}
