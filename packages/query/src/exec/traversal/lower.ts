import { assert } from '@themisdb/base';
import type { Evaluate } from '@themisdb/expression';
import {
  type GraphOutput,
  type GraphPlan,
  type PathSearchNode,
  type StepTest,
  type TraversalNode,
  partsUsed,
} from '@themisdb/planner';
import type { LoweringTools } from '../scans/lower-scan.ts';
import type { Operator } from '../operator.ts';
import { makePathSearch } from './path-search.ts';
import type { EdgeDeps } from './neighbours-of.ts';
import { StepFields } from './step-fields.ts';
import type { StepTestCode } from './step-tests.ts';
import { makeWalk } from './walk.ts';

export function lowerTraversal(node: TraversalNode, lowering: LoweringTools): Operator {
  const { layout } = lowering;
  // Compile the start before the traversal's variables are declared, because it is computed from the
  // outer row.
  const start = lowering.compile(node.start);
  const min = lowering.compile(node.min);
  const max = lowering.compile(node.max);
  const tests = lowerTests(node.tests, lowering);
  const prune = lowerPrune(node, lowering);
  const { variable: pruneName } = node.prune ?? {};
  return makeWalk({
    nodeId: node.id,
    known: lowerKnown(node.graph, lowering),
    start,
    min,
    max,
    tests,
    prune,
    pruneValue: pruneName === undefined ? undefined : layout.declare(pruneName),
    output: fieldsOf(node, node.output, lowering),
    graph: node.graph,
    order: node.order,
    visitsOnce: node.visitsOnce === true,
    isWeighted: node.order === 'weighted',
    uniqueVertices: node.uniqueVertices,
    uniqueEdges: node.uniqueEdges,
  });
}

export function lowerPathSearch(node: PathSearchNode, lowering: LoweringTools): Operator {
  return makePathSearch({
    nodeId: node.id,
    known: lowerKnown(node.graph, lowering),
    kind: node.kind,
    start: lowering.compile(node.start),
    target: lowering.compile(node.target),
    min: lowering.compile(node.min),
    max: lowering.compile(node.max),
    tests: lowerTests(node.tests, lowering),
    output: fieldsOf(node, node.output, lowering),
    graph: node.graph,
  });
}

function lowerKnown({ edges }: GraphPlan, lowering: LoweringTools): EdgeDeps['known'] {
  const known = new Set(edges.flatMap((edge) => edge.known));
  return new Map([...known].map((each) => [each, lowering.compile(each.value)]));
}

function lowerTests(tests: readonly StepTest[], lowering: LoweringTools): StepTestCode[] {
  return tests.map(({ part, at, isType = false, element, condition }) => {
    const register = lowering.layout.declare(element);
    const test = lowering.test([condition]);
    assert(test !== undefined, 'one condition makes a test');
    return { part, at, isType, element: register, test };
  });
}

function lowerPrune(
  node: TraversalNode,
  lowering: LoweringTools,
): { readonly condition: Evaluate; readonly fields: StepFields } | undefined {
  if (node.prune === undefined) return undefined;
  const fields = fieldsOf(node, partsUsed(node, [node.prune.condition]), lowering);
  return { fields, condition: lowering.compile(node.prune.condition) };
}

/** Every variable gets a register, which stays null if the variable is unused. */
function fieldsOf(
  node: TraversalNode | PathSearchNode,
  used: GraphOutput,
  { layout }: LoweringTools,
): StepFields {
  const vertex = node.vertex === undefined ? undefined : layout.declare(node.vertex);
  const edge = node.edge === undefined ? undefined : layout.declare(node.edge);
  const path = node.path === undefined ? undefined : layout.declare(node.path);
  return new StepFields({
    vertex: used.vertex ? vertex : undefined,
    edge: used.edge ? edge : undefined,
    path:
      used.path.length > 0 && path !== undefined ? { register: path, parts: used.path } : undefined,
  });
}
