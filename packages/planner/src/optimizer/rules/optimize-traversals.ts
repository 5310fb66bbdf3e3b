import type { Expression } from '../../plan/expression.ts';
import { knownOf, stepTestOf } from '../graph/condition.ts';
import type { PathSearchNode, StepTest, TraversalNode } from '../../plan/graph/graph-node.ts';
import { partsUsed } from '../../plan/graph/parts-used.ts';
import { countByDepth, pruneByDepth } from '../graph/path-length.ts';
import type { Pipeline, PlanNode } from '../../plan/node.ts';
import type { Rule, RuleContext } from '../rule.ts';

/**
 * Pushes filters on one part of a path into the preceding traversal, so that failing paths are not expanded. Also
 * restricts the vertex, edge and path outputs to the parts that later nodes use, and reduces a start document to its
 * `_id`.
 */
export const optimizeTraversals: Rule = {
  name: 'optimize-traversals',
  apply(pipeline, context) {
    if (!pipeline.some(isGraphNode)) return pipeline;
    const moved = countDepths(moveFilters(pipeline, context));
    return moved.map((node, i): PlanNode => {
      if (!isGraphNode(node)) return node;
      const output = partsUsed(node, [], moved.slice(i + 1));
      const before = moved.slice(0, i);
      const start = endOf(node.start, before);
      const known = knownOf(node.tests);
      const edges = node.graph.edges.map((edge) => ({ ...edge, known }));
      const graph = { ...node.graph, edges };
      if (node.type === 'traversal') {
        return { ...node, output, start, graph, prune: pruneByDepth(node) };
      }
      return { ...node, output, start, graph, target: endOf(node.target, before) };
    });
  },
};

function isGraphNode(node: PlanNode): node is TraversalNode | PathSearchNode {
  return node.type === 'traversal' || node.type === 'path-search';
}

function moveFilters(pipeline: Pipeline, context: RuleContext): Pipeline {
  const out: PlanNode[] = [];
  /** The position of the traversal that the current filters follow. */
  let place = -1;
  for (const node of pipeline) {
    const traversal = out[place];
    const test =
      node.type === 'filter' && traversal?.type === 'traversal'
        ? stepTestOf(node.condition, traversal, `#step${context.id()}`)
        : undefined;
    if (test !== undefined) out[place] = withTest(traversal as TraversalNode, test);
    else {
      out.push(node);
      if (node.type !== 'filter') place = out.length - 1;
    }
  }
  return out;
}

function countDepths(pipeline: Pipeline): Pipeline {
  let out = pipeline;
  for (const [i, node] of pipeline.entries()) {
    if (node.type !== 'traversal') continue;
    out = [...out.slice(0, i + 1), ...countByDepth(node, out.slice(i + 1))];
  }
  return out;
}

function withTest(node: TraversalNode, test: StepTest): TraversalNode {
  return { ...node, tests: [...node.tests, test] };
}

function endOf(end: Expression, before: Pipeline): Expression {
  if (end.type !== 'Reference') return end;
  const isDocument = before.some(
    (node) =>
      (node.type === 'scan' && node.variable === end.name) ||
      (node.type === 'traversal' && node.vertex === end.name),
  );
  return isDocument ? { type: 'Member', span: end.span, object: end, name: '_id' } : end;
}
