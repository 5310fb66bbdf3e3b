import { isArray } from '@themisdb/base';
import { vectorIndex } from '@themisdb/models';
import { literalValue } from '../../expression/literal-value.ts';
import type { Expression, Property } from '../../plan/expression.ts';
import { asAccess, sameSteps } from '../../plan/attribute-access.ts';
import { conditionsOf, type Condition } from '../condition.ts';
import { estimateAccess } from '../cost.ts';
import { vectorDistanceCallOf, type VectorDistanceCall } from '../../plan/nearness.ts';
import type { PlanNode, ScanNode, SearchAccess, SearchLimits } from '../../plan/node.ts';
import { findOrderedScan } from '../ordered-scan.ts';
import { resolveVariable } from '../../plan/rewrite.ts';
import type { Rule, RuleContext } from '../rule.ts';
import { list, literal } from '../../plan/search/search-term.ts';
import { sameExpression, show } from '../../plan/show.ts';
import { definitionsOf, variablesOf } from '../../plan/variables.ts';
import { rowsWanted } from './sort-limit.ts';

/**
 * Serves `SORT APPROX_NEAR_COSINE(d.f, @q) DESC LIMIT n` with a nearest-neighbour search of a vector index. The search
 * continues until n rows have passed the filters.
 */
export const useVectorIndex: Rule = {
  name: 'use-vector-index',
  apply(pipeline, context) {
    const ordered = findOrderedScan(pipeline);
    if (ordered === undefined || !context.indexesReadable) return pipeline;
    const { scan, sort, between, limit } = ordered;
    const [key, ...others] = sort.keys;
    const nearness = vectorDistanceCallOf(resolveVariable(key!.expression, between));
    if (nearness === undefined || others.length > 0) return pipeline;
    if (key!.descending !== nearness.metric.isSimilarity) return pipeline;
    const made = between.flatMap(definitionsOf);
    if (made.some((name) => variablesOf(nearness.target).has(name))) return pipeline;
    const access = nearestAccess(scan, nearness);
    const within = access && limitsOf(scan, context);
    if (access === undefined || within === 'better') return pipeline;
    const wanted = rowsWanted(limit);
    const rest = between.filter((node) => !isMissingVectorFilter(node, key!.expression));
    // The vector index replaces the scan's previous index, so the conditions that it guaranteed become
    // filters again.
    const again = scan.covered.map((condition): PlanNode => ({
      type: 'filter',
      id: context.id(),
      condition,
    }));
    const where = comparisonsOf(scan, [...again, ...rest], made);
    const nearest: ScanNode = {
      ...scan,
      covered: [],
      access: { ...access, wanted, within, where },
    };
    return ordered.replace(nearest, [...again, ...rest]);
  },
};

/** Converts filters that compare an attribute with a value known before the search to `Comparison`s. */
function comparisonsOf(
  scan: ScanNode,
  after: readonly PlanNode[],
  unknown: readonly string[],
): Expression | undefined {
  // A vector index cannot evaluate filters on an encrypted collection, because it would compare ciphertext.
  if (scan.collection.encryption !== undefined) return undefined;
  const comparisons = after.flatMap((node) => {
    if (node.type !== 'filter') return [];
    const ofElements = elementComparison(node.condition);
    return conditionsOf(ofElements ?? node.condition, scan.variable)
      .filter(
        ({ kind, value }) =>
          kind !== 'contains' && !unknown.some((name) => variablesOf(value).has(name)),
      )
      .map((condition) => {
        const { steps, value } = condition;
        const { span } = value;
        const flag = literal(ofElements !== undefined, span);
        return list(span, [
          literal(steps, span),
          literal(operatorOf(condition), span),
          value,
          flag,
        ]);
      });
  });
  return comparisons[0] && list(comparisons[0].span, comparisons);
}

/**
 * Converts a call such as `HAS_VALUE(d.year, ">", 2020)` to `d.year > 2020`. The call implies this
 * comparison as long as the attribute is not an array.
 */
function elementComparison(node: Expression): Expression | undefined {
  if (node.type !== 'FunctionCall' || node.name !== 'HAS_VALUE') return undefined;
  const [value, operator, right, path] = node.arguments;
  const steps = path === undefined ? [] : literalValue(path);
  if (operator?.type !== 'String' || !isArray(steps)) return undefined;
  const { span } = node;
  const left = steps.reduce<Expression>(
    (object, name) => ({ type: 'Member', span, object, name: name as string }),
    value!,
  );
  const known = (['==', '!=', 'IN', '<', '<=', '>', '>='] as const).find(
    (each) => each === operator.value,
  );
  return known === undefined
    ? undefined
    : { type: 'Binary', span, operator: known, left, right: right! };
}

function operatorOf({ kind, inclusive }: Condition): string {
  if (kind === 'equal') return '==';
  if (kind === 'in') return 'IN';
  return (kind === 'lower' ? '>' : '<') + (inclusive ? '=' : '');
}

/** Below this row count, an exact comparison is faster than an index search. */
const rowsMin = 50;
/** Below this selectivity, an unfiltered search would mostly return rows that the filters reject. */
const narrowShare = 0.03;
/** Above this number of index entries, evaluating the filters inside the vector index is faster. */
const narrowRowsMax = 300;

/**
 * Decides how to use the index that the scan already has. It may become a pre-filter, which limits the
 * vector search to the rows that it finds. If it finds so few rows that the vector index is not worth
 * using, the result is `'better'`.
 */
function limitsOf(scan: ScanNode, context: RuleContext): SearchLimits | 'better' | undefined {
  const { access, collection } = scan;
  if (access.type !== 'index') return undefined;
  const { rows } = estimateAccess(access, scan, context.statistics);
  const count = context.statistics.approximateCount(collection);
  if (rows < rowsMin && count > rowsMin) return 'better';
  return { access, isNarrow: rows < Math.min(count * narrowShare, narrowRowsMax) };
}

/**
 * Whether a node is the filter that `filterMissingVectors` added to drop rows without a vector. A vector
 * index never returns such rows, so the filter can be removed.
 */
function isMissingVectorFilter(node: PlanNode, key: Expression): boolean {
  if (node.type !== 'filter' || node.condition.type !== 'Binary') return false;
  const { operator, left, right } = node.condition;
  return operator === '!=' && right.type === 'Null' && sameExpression(left, key);
}

function nearestAccess(
  scan: ScanNode,
  { stored, target, options, metric }: VectorDistanceCall,
): SearchAccess | undefined {
  const path = asAccess(stored);
  const isFree = scan.access.type === 'full' || scan.access.type === 'index';
  if (!isFree || scan.hint !== undefined) return undefined;
  if (path?.variable !== scan.variable || variablesOf(target).has(scan.variable)) return undefined;
  const index = scan.collection.indexes.find(
    ({ type, state, paths, params }) =>
      type === vectorIndex.type &&
      state === 'ready' &&
      params['metric'] === metric.name &&
      sameSteps(paths[0]!.steps, path.steps),
  );
  if (index === undefined) return undefined;
  const shown = show(target);
  const text = `nearest to ${shown.length > 40 ? 'a vector' : shown} by ${metric.name}`;
  return { type: 'search', index, query: queryOf(target, options), wanted: undefined, text };
}

/** Builds the query for a vector index: the vector alone, or the vector with options. */
function queryOf(vector: Expression, options: Expression | undefined): Expression {
  if (options === undefined) return vector;
  const { span } = vector;
  const property = (name: string, value: Expression): Property => ({
    type: 'NamedProperty',
    span,
    name,
    value,
    shorthand: false,
  });
  return {
    type: 'Object',
    span,
    properties: [property('vector', vector), property('options', options)],
  };
}
