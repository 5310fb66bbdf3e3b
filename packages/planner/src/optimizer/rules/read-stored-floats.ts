import { mapOperands, operandsOf } from '@themisdb/expression';
import { conversions, isVector } from '@themisdb/sql';
import { asAccess } from '../../plan/attribute-access.ts';
import type { Expression } from '../../plan/expression.ts';
import type { Pipeline, PlanNode, ScanNode } from '../../plan/node.ts';
import { Usage } from '../../plan/usage.ts';
import type { Rule } from '../rule.ts';

/**
 * An attribute shows the shortest digits of each float of a vector, and SQL rounds these to the same floats again. A scan
 * spares the search for the digits if the query uses a column in no other way. See `AttributePath.acceptsReals`.
 */
export const readStoredFloats: Rule = {
  name: 'read-stored-floats',
  apply(pipeline) {
    const out = pipeline.map((node, at) =>
      node.type === 'scan' ? withStoredFloats(node, pipeline.slice(at)) : node,
    );
    return out.some((node, at) => node !== pipeline[at]) ? out : pipeline;
  },
};

function withStoredFloats(scan: ScanNode, users: Pipeline): PlanNode {
  const { collection, variable, output } = scan;
  const mayBeVector = ({ steps }: { readonly steps: readonly string[] }): boolean =>
    steps.length === 1 &&
    collection.columns?.some(({ name, type }) => name === steps[0] && type === 'array') === true;
  if (!output.projections.some(mayBeVector)) return scan;
  const others = new UsageBesidesVectors(variable);
  for (const node of users) others.addNode(node);
  const projections = output.projections.map((each) =>
    mayBeVector(each) && !others.whole && others.paths.every(([name]) => name !== each.steps[0])
      ? { ...each, acceptsReals: true }
      : each,
  );
  return projections.some(({ acceptsReals }) => acceptsReals === true)
    ? { ...scan, output: { ...output, projections } }
    : scan;
}

class UsageBesidesVectors extends Usage {
  override add(expression: Expression): void {
    super.add(withoutVectors(expression));
  }
}

/** Replaces each column that is read as a vector of SQL by null. */
function withoutVectors(node: Expression): Expression {
  const [stored] = operandsOf(node, conversions.load);
  const isColumn = stored !== undefined && asAccess(stored)?.steps.length === 1;
  return isColumn && node.type === 'Call' && isVector(node.routine.resultType)
    ? { type: 'Null', span: node.span }
    : mapOperands(node, withoutVectors);
}
