import { metrics, type Metric } from '@themisdb/models';
import { nearnessMetrics, operandsOf } from '@themisdb/expression';
import { conversions, type Signature, builtInOverloads } from '@themisdb/sql';
import type { Expression, FunctionCall } from './expression.ts';
import { asAccess } from './attribute-access.ts';
import type { Pipeline, PlanNode } from './node.ts';
import { resolveVariable } from './rewrite.ts';

/** A call of `APPROX_NEAR_COSINE` or a similar vector function. */
export interface VectorDistanceCall {
  readonly metric: Metric;
  /** The stored vector. `target` is the query vector. */
  readonly stored: Expression;
  readonly target: Expression;
  readonly options: Expression | undefined;
  /** Whether the stored vector is cast first, which may round it. */
  readonly isCast?: boolean;
}

export function vectorDistanceCallOf(node: Expression): VectorDistanceCall | undefined {
  const metric = node.type === 'FunctionCall' ? nearnessMetrics.get(node.name) : undefined;
  if (node.type !== 'FunctionCall' || metric === undefined) return undefined;
  const [stored, target, options] = node.arguments;
  return { metric, stored: stored!, target: target!, options };
}

/** The value whose sort key in SQL an expression is. `nodes` has the LET that may compute it. */
export function sortedValueOf(key: Expression, nodes: Pipeline): Expression {
  return resolveVariable(operandsOf(key, conversions.sortKey)[0] ?? key, nodes);
}

const vectorPairs = ['vector, vector', 'halfvec, halfvec'];
const sqlOperators: Readonly<Record<Metric['name'], readonly Signature[]>> = {
  cosine: builtInOverloads('<=>', ...vectorPairs),
  l2: builtInOverloads('<->', ...vectorPairs),
  innerProduct: builtInOverloads('<#>', ...vectorPairs),
};

/** The column in `column` or `column::halfvec(n)`. An index on the column approximates the distances of both. */
function storedVectorIn(operand: Expression): Expression | undefined {
  const [cast = operand] = operandsOf(operand, conversions.explicitModifier);
  const [loaded = cast] = operandsOf(cast, conversions.cast);
  return operandsOf(loaded, conversions.load)[0];
}

/** Recognizes an operator of pgvector, one of whose operands is a column of `row`. */
export function sqlDistanceOf(node: Expression, row: string): VectorDistanceCall | undefined {
  for (const metric of metrics) {
    const operands = sqlOperators[metric.name].flatMap((operator) => operandsOf(node, operator));
    for (const [i, operand] of operands.entries()) {
      const stored = storedVectorIn(operand);
      if (stored === undefined || asAccess(stored)?.variable !== row) continue;
      const isCast = operandsOf(operand, conversions.load).length === 0;
      return { metric, stored, target: operands[1 - i]!, options: undefined, isCast };
    }
  }
  return undefined;
}

/** Normalizes the argument order. As in ArangoDB, a query may pass the stored vector first or second. */
export function withStoredVectorFirst(node: FunctionCall): FunctionCall {
  const [first, second, ...options] = node.arguments;
  if (!nearnessMetrics.has(node.name) || first === undefined || second === undefined) return node;
  const isStored = (part: Expression): boolean => (asAccess(part)?.steps.length ?? 0) > 0;
  if (isStored(first) || !isStored(second)) return node;
  return { ...node, arguments: [second, first, ...options] };
}

/**
 * Adds a filter before a SORT by vector distance that drops rows without a vector, as a vector index does. Otherwise
 * those rows would rank as nearest, because null sorts before all numbers.
 */
export function filterMissingVectors(pipeline: Pipeline, id: () => number): Pipeline {
  return pipeline.flatMap((node, i): PlanNode[] => {
    const key = node.type === 'sort' ? node.keys[0]?.expression : undefined;
    const nearness = key && vectorDistanceCallOf(resolveVariable(key, pipeline.slice(0, i)));
    if (nearness === undefined) return [node];
    const { span } = key!;
    const condition: Expression = {
      type: 'Binary',
      span,
      operator: '!=',
      left: key!,
      right: { type: 'Null', span },
    };
    return [{ type: 'filter', id: id(), condition }, node];
  });
}
