import { isArray, objectFrom } from '@themisdb/base';
import { vectorIndex } from '@themisdb/models';
import { encryptionOf, type IndexInfo } from '@themisdb/catalog';
import { isMovable, literalValue, operandsOf } from '@themisdb/expression';
import { builtIn } from '@themisdb/sql';
import type { Expression, Property } from '../../plan/expression.ts';
import { asAccess, sameSteps } from '../../plan/attribute-access.ts';
import {
  sortedValueOf,
  sqlDistanceOf,
  vectorDistanceCallOf,
  type VectorDistanceCall,
} from '../../plan/nearness.ts';
import type { IndexFilter, Pipeline, PlanNode, ScanNode, SearchAccess } from '../../plan/node.ts';
import { resolveVariable, substitute } from '../../plan/rewrite.ts';
import { list, literal } from '../../plan/search/search-term.ts';
import { sameExpression, show } from '../../plan/show.ts';
import { operatorOf } from '../condition.ts';
import { costs } from '../cost-factors.ts';
import { canTestOnColumns, derivedAttributes } from '../search/index-columns.ts';
import {
  cheapest,
  isKnown,
  wantedHits,
  type AccessPath,
  type OrderKey,
  type PathRequest,
} from './access-path.ts';

/**
 * Serves `SORT APPROX_NEAR_COSINE(d.f, @q) DESC LIMIT n` with a search of a vector index, which delivers rows roughly in the
 * order of their distance (see `rough-order.ts`) for as long as later nodes ask for more. Another index can restrict it to the rows that it finds.
 * SQL's `ORDER BY f <=> $1 LIMIT n` is served too. As in pgvector, the search leaves out the rows that have no distance.
 */
export function vectorPaths(request: PathRequest, found: readonly AccessPath[]): AccessPath[] {
  const { scan, order, context } = request;
  const key = order?.limit && order.keys[0];
  if (key === undefined || !context.indexesReadable) return [];
  const inSql = key.isNullLargest
    ? sqlDistanceOf(sortedValueOf(key.expression, request.later), scan.variable)
    : undefined;
  const nearness = inSql ?? vectorDistanceCallOf(key.expression);
  if (nearness === undefined) return [];
  const isSql = inSql !== undefined;
  // Only an exhaustive search returns its hits in their exact order, and only by the vectors as they are stored.
  const needsExactOrder = order!.mayBeRough !== true;
  if (needsExactOrder && nearness.isCast === true) return [];
  const options = needsExactOrder ? literal(exhaustive, key.expression.span) : nearness.options;
  const access =
    key.descending === (!isSql && nearness.metric.isSimilarity)
      ? nearestAccess(scan, { ...nearness, options })
      : undefined;
  if (access === undefined || !isKnown(access.query, request)) return [];
  const count = context.estimator.count(scan);
  const isWideUnion = ({ access: { type }, rows }: AccessPath): boolean =>
    type === 'union' && rows > Math.max(narrowRowsMax, count * narrowShare);
  const other = cheapest(found.filter((path) => path.sorted === 0 && !isWideUnion(path)));
  const rows = other?.rows ?? count;
  const isFew = rows < rowsMin && (isSql || count > rowsMin);
  if (other !== undefined && (other.access.type !== 'index' || isFew)) return [];
  const within =
    other?.access.type === 'index' && other.totalCost < Math.max(count, costs.scanMin)
      ? { access: other.access, isNarrow: rows < Math.min(count * narrowShare, narrowRowsMax) }
      : undefined;
  return [
    {
      access: {
        ...access,
        wanted: wantedHits(order!),
        within,
        where: comparisonsOf(request),
        filters: otherFiltersOf(request, access.index),
        bounds: boundsOf(key, request),
        acceptsAnyTarget: isSql,
      },
      covered: [],
      sorted: 1,
      rows,
      startupCost: Math.min(rows, costs.search),
      totalCost: Math.min(rows, costs.search) + rows * costs.rankedHit,
      uses: [...(within ? other!.uses : []), 'use-vector-index'],
      adapt: (nodes) => nodes.filter((node) => !isMissingVectorFilter(node, key.expression, nodes)),
    },
  ];
}

/** The filters that the index can test, and that are more than one of its comparisons. */
function otherFiltersOf(request: PathRequest, index: IndexInfo): IndexFilter[] {
  const { scan, filters, context } = request;
  return filters
    .filter(
      (filter) =>
        canTestOnColumns(filter, scan, index) &&
        comparisonsOf({ ...request, filters: [filter] }) === undefined,
    )
    .map((condition) => ({
      condition,
      isSelective: context.estimator.selectivity([condition], scan.variable) < narrowShare,
    }));
}

/** The filters that only hits up to some distance pass, such as `distance < 0.2` and `1 - distance >= 0.8`. */
function boundsOf(key: OrderKey, request: PathRequest): Expression[] {
  const { filters, later } = request;
  const sorted = sortedValueOf(key.expression, later);
  const isFixed = (value: Expression): boolean => isMovable(value) && isKnown(value, request);
  /** 1 if a value grows from hit to hit, -1 if it falls, and otherwise 0. */
  const trendOf = (given: Expression): number => {
    const value = sortedValueOf(given, later);
    if (sameExpression(value, sorted)) return key.descending ? -1 : 1;
    const [minuend, subtrahend] =
      value.type === 'Binary' && value.operator === '-'
        ? [value.left, value.right]
        : operandsOf(value, subtraction);
    return subtrahend !== undefined && isFixed(minuend!) ? -trendOf(subtrahend) : 0;
  };
  const isBound = (filter: Expression): boolean => {
    if (filter.type !== 'Binary' || !/^[<>]=?$/.test(filter.operator)) return false;
    const { left, operator, right } = filter;
    const [less, greater] = operator.startsWith('<') ? [left, right] : [right, left];
    return (trendOf(less) > 0 && isFixed(greater)) || (trendOf(greater) < 0 && isFixed(less));
  };
  const lets = later.filter((node) => node.type === 'let');
  return [...filters, ...later.flatMap((node) => (node.type === 'filter' ? [node.condition] : []))]
    .filter(isBound)
    .map((filter) =>
      lets.reduceRight((all, { variable, value }) => substitute(all, variable, value), filter),
    );
}

const subtraction = builtIn('-(float8, float8)');

/** Converts filters that compare an attribute with a value known before the search to `Comparison`s. */
function comparisonsOf({ scan, filters, context }: PathRequest): Expression | undefined {
  const comparisons = filters.flatMap((filter) => {
    const ofElements = elementComparison(filter);
    return context.estimator
      .conditions(ofElements ?? filter, scan)
      .filter(
        ({ kind, steps, onlyFor }) =>
          kind !== 'contains' &&
          steps.length > 0 &&
          !derivedAttributes.includes(steps[0]!) &&
          // The index would compare ciphertext.
          encryptionOf(scan.collection, steps[0]!) === undefined &&
          onlyFor === undefined,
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

const exhaustive = objectFrom({ recall: 1 });
/** Below this row count, an exact comparison is faster than an index search. */
const rowsMin = 50;
/** Below this selectivity, an unfiltered search would mostly return rows that the filters reject. */
const narrowShare = 0.03;
/** Above this number of index entries, evaluating the filters inside the vector index is faster. */
const narrowRowsMax = 300;

/**
 * Whether a node is the filter that `filterMissingVectors` added to drop rows without a vector. A vector
 * index never returns such rows, so the filter can be removed.
 */
function isMissingVectorFilter(node: PlanNode, key: Expression, nodes: Pipeline): boolean {
  if (node.type !== 'filter' || node.condition.type !== 'Binary') return false;
  const { operator, left, right } = node.condition;
  return (
    operator === '!=' && right.type === 'Null' && sameExpression(resolveVariable(left, nodes), key)
  );
}

function nearestAccess(
  scan: ScanNode,
  { stored, target, options, metric }: VectorDistanceCall,
): SearchAccess | undefined {
  const path = asAccess(stored);
  if (scan.hint !== undefined || path?.variable !== scan.variable) return undefined;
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
