import type { Clause, Expression, For, Subquery, Variable } from '@themisdb/aql';
import { list, literal } from '../../plan/search/search-term.ts';

/** Distance functions, for which a lower value ranks higher. */
const distances: ReadonlySet<string> = new Set([
  'APPROX_NEAR_L2',
  'DISTANCE',
  'GEO_DISTANCE',
  'L1_DISTANCE',
  'L2_DISTANCE',
  'LEVENSHTEIN_DISTANCE',
  'PROXIMITY',
  'ST_DISTANCE',
]);

/** Functions that return 0 if nothing matches. */
const scores: ReadonlySet<string> = new Set(['BM25', 'FULLTEXT', 'TFIDF']);

/** A FOR loop whose target is a plain variable. */
export type NamedLoop = For & { readonly target: Variable };

/**
 * Builds a subquery that returns the top entities for one expression as `[id, value]`, highest value first. Entities
 * that have no value or do not match are excluded.
 */
export function rankingOf(
  node: Expression,
  parts: {
    readonly loop: NamedLoop;
    readonly between: readonly Clause[];
    readonly depth: Expression | undefined;
  },
): Subquery {
  const { span } = node;
  const name = '#value';
  const value: Expression = { type: 'Reference', span, name };
  const isDistance = node.type === 'FunctionCall' && distances.has(node.name);
  const isScore = node.type === 'FunctionCall' && scores.has(node.name);
  const { loop, between, depth } = parts;
  const id: Expression = {
    type: 'Member',
    span,
    object: { type: 'Reference', span, name: loop.target.name },
    name: '_id',
  };
  const higherIsBetter: Expression = isDistance
    ? { type: 'Unary', span, operator: '-', operand: value }
    : value;
  return {
    type: 'Subquery',
    span,
    clauses: [
      loop,
      ...between,
      { type: 'Let', span, target: { type: 'Variable', span, name }, value: node },
      {
        type: 'Filter',
        span,
        condition: {
          type: 'Binary',
          span,
          operator: isScore ? '>' : '!=',
          left: value,
          right: literal(isScore ? 0 : null, span),
        },
      },
      {
        type: 'Sort',
        span,
        keys: [
          { type: 'SortKey', span, expression: value, direction: isDistance ? 'ASC' : 'DESC' },
        ],
      },
      ...(depth === undefined
        ? []
        : [{ type: 'Limit', span, offset: undefined, count: depth } as const]),
      { type: 'Return', span, distinct: false, value: list(span, [id, higherIsBetter]) },
    ],
  };
}
