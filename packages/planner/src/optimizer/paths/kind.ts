import type { IndexPlan, IndexPlanner, IndexScope } from '@themisdb/models';
import type { IndexInfo } from '@themisdb/catalog';
import { isMovable, operandsOf } from '@themisdb/expression';
import { asAccess, sameSteps } from '../../plan/attribute-access.ts';
import { sortedValueOf } from '../../plan/nearness.ts';
import { conjuncts } from '../../plan/rewrite.ts';
import { sameExpression, show } from '../../plan/show.ts';
import { costs } from '../cost-factors.ts';
import { canTestOnColumns } from '../search/index-columns.ts';
import { isKnown, wantedHits, type AccessPath, type PathRequest } from './access-path.ts';
import type { SearchAccess } from '../../plan/node.ts';
import type { Expression, Property } from '../../plan/expression.ts';

/** The paths of the indexes whose kind brings an `IndexPlanner`, such as geo indexes. Filters are rechecked, but see `settleByIndex`. */
export function kindPaths(request: PathRequest): AccessPath[] {
  const { scan, filters, order, context } = request;
  if (!context.indexesReadable || scan.hint !== undefined) return [];
  return scan.collection.indexes.flatMap((index) => {
    const planner = context.indexKinds.find(({ type }) => type === index.type)?.planner;
    if (planner === undefined || index.state !== 'ready') return [];
    const scope = scopeOf(index, request);
    const name = `use-${index.type}-index`;
    const [best] = filters
      .flatMap((filter) => plansFor(filter, planner, scope))
      .sort((a, b) => a.plan.share - b.plan.share);
    const key = order?.limit && order.keys[0];
    const search = key && operandsOf(sortedValueOf(key.expression, request.later), 'searched')[1];
    const distance = search ?? key?.expression;
    const pathOf = (
      plan: IndexPlan | undefined,
      sorted: number,
      uses: readonly string[],
    ): AccessPath[] => {
      if (plan === undefined) return [];
      const rows = context.estimator.count(scan) * plan.share;
      const access: SearchAccess = {
        type: 'search',
        index,
        query: queryOf(plan),
        text: plan.text,
        rows,
        settles: { filter: best?.settled, distance: sorted === 0 ? undefined : distance },
        ...(sorted === 0
          ? { wanted: undefined, hasCandidates: true }
          : {
              wanted: wantedHits(order!),
              filters: filters
                .filter((filter) => canTestOnColumns(filter, scan, index))
                .map((condition) => ({ condition, isSelective: false })),
            }),
      };
      const hitCost = sorted === 0 ? costs.entry + costs.fetch : costs.rankedHit;
      const totalCost = costs.search + rows * hitCost;
      return [{ access, covered: [], sorted, rows, startupCost: costs.search, totalCost, uses }];
    };
    const filtered = best?.plan;
    const ordered = key && planner.forSort?.({ ...key, expression: distance! }, scope, filtered);
    return [
      ...pathOf(filtered, 0, [name]),
      ...pathOf(ordered, 1, [...(filtered ? [name] : []), `${name}-for-sort`]),
    ];
  });
}

/** Returns the plan for a whole filter, or else those for its conjuncts. `settled` is the filter, if the plan settles it. */
function plansFor(
  filter: Expression,
  planner: IndexPlanner,
  scope: IndexScope,
): { readonly plan: IndexPlan; readonly settled?: Expression | undefined }[] {
  const condition = operandsOf(filter, 'valid shapes')[0] ?? filter;
  const whole = planner.forFilter?.(condition, scope);
  if (whole !== undefined) return [{ plan: whole, settled: whole.settles ? filter : undefined }];
  return conjuncts(condition)
    .flatMap((part) => planner.forFilter?.(part, scope) ?? [])
    .map((plan) => ({ plan }));
}

function queryOf({ inputs }: IndexPlan): Expression {
  const span = { start: 0, end: 0 };
  const properties = Object.entries(inputs).map(([name, value]): Property => ({
    type: 'NamedProperty',
    span,
    name,
    value: value as Expression,
    shorthand: false,
  }));
  return { type: 'Object', span, properties };
}

function scopeOf(index: IndexInfo, request: PathRequest): IndexScope {
  return {
    index,
    show,
    areSame: sameExpression,
    isKnown: (expression: Expression) => isMovable(expression) && isKnown(expression, request),
    areFields: (expressions: readonly Expression[]) =>
      expressions.length === index.paths.length &&
      expressions
        .map(asAccess)
        .every(
          (path, i) =>
            path?.variable === request.scan.variable &&
            sameSteps(path.steps, index.paths[i]!.steps),
        ),
  };
}
