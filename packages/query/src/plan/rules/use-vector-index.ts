import type { Expression, Property } from '@themisdb/aql';
import { vectorIndex } from '@themisdb/models';
import { asAccess, sameSteps } from '../attribute-access.ts';
import { conditionsOf, type Condition } from '../condition.ts';
import { estimateAccess } from '../cost.ts';
import { nearnessOf, type Nearness } from '../nearness.ts';
import type { PlanNode, ScanNode, SearchAccess, SearchLimits } from '../node.ts';
import { findOrderedScan, writtenOut } from '../ordered-scan.ts';
import type { Rule, RuleContext } from '../rule.ts';
import { list, literal } from '../search/search-term.ts';
import { sameExpression, show } from '../show.ts';
import { definitionsOf, variablesOf } from '../variables.ts';
import { rowsWanted } from './sort-limit.ts';

/**
 * `SORT APPROX_NEAR_COSINE(d.f, @q) DESC LIMIT n` reads the nearest rows from a vector index, and goes on until n of them have
 * passed the filters.
 */
export const useVectorIndex: Rule = {
  name: 'use-vector-index',
  apply(pipeline, context) {
    const ordered = findOrderedScan(pipeline);
    if (ordered === undefined || !context.indexesReadable) return pipeline;
    const { scan, sort, between, limit } = ordered;
    const [key, ...others] = sort.keys;
    const nearness = nearnessOf(writtenOut(key!.expression, between));
    if (nearness === undefined || others.length > 0) return pipeline;
    if (key!.descending !== nearness.metric.isSimilarity) return pipeline;
    const made = between.flatMap(definitionsOf);
    if (made.some((name) => variablesOf(nearness.target).has(name))) return pipeline;
    const access = nearestAccess(scan, nearness);
    const within = access && limitsOf(scan, context);
    if (access === undefined || within === 'better') return pipeline;
    const wanted = rowsWanted(limit);
    const rest = between.filter((node) => !isMeasured(node, key!.expression));
    // What the other index made true has to be tried on the hits of this one.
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

/** The filters that compare an attribute with a value that is known before the search, as `Comparison`s. */
function comparisonsOf(
  scan: ScanNode,
  after: readonly PlanNode[],
  unknown: readonly string[],
): Expression | undefined {
  // The index would compare ciphertext.
  if (scan.collection.encryption !== undefined) return undefined;
  const comparisons = after
    .flatMap((node) => (node.type === 'filter' ? conditionsOf(node.condition, scan.variable) : []))
    .filter(
      ({ kind, value }) =>
        kind !== 'contains' && !unknown.some((name) => variablesOf(value).has(name)),
    )
    .map((condition) => {
      const { steps, value } = condition;
      const { span } = value;
      return list(span, [literal(steps, span), literal(operatorOf(condition), span), value]);
    });
  return comparisons[0] && list(comparisons[0].span, comparisons);
}

function operatorOf({ kind, inclusive }: Condition): string {
  if (kind === 'equal') return '==';
  if (kind === 'in') return 'IN';
  return (kind === 'lower' ? '>' : '<') + (inclusive ? '=' : '');
}

/** So few rows are read and compared faster than searched for. */
const rowsMin = 50;
/** If filters keep less than this share, the nearest of all would mostly be in vain. */
const narrowShare = 0.03;
/** Reading more entries takes longer than testing the filters in the memory of the vector index. */
const narrowRowsMax = 300;

/** What an index chosen for the filters can do for the search; `better` when it does all by itself. */
function limitsOf(scan: ScanNode, context: RuleContext): SearchLimits | 'better' | undefined {
  const { access, collection } = scan;
  if (access.type !== 'index') return undefined;
  const { rows } = estimateAccess(access, scan, context.statistics);
  const count = context.statistics.approximateCount(collection);
  if (rows < rowsMin && count > rowsMin) return 'better';
  return { access, isNarrow: rows < Math.min(count * narrowShare, narrowRowsMax) };
}

/** Whether a node is the filter of `withoutUnmeasured`: all that the index gives has a vector. */
function isMeasured(node: PlanNode, key: Expression): boolean {
  if (node.type !== 'filter' || node.condition.type !== 'Binary') return false;
  const { operator, left, right } = node.condition;
  return operator === '!=' && right.type === 'Null' && sameExpression(left, key);
}

function nearestAccess(
  scan: ScanNode,
  { stored, target, options, metric }: Nearness,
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

/** As vector indexes understand it: the vector alone, or with options. */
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
