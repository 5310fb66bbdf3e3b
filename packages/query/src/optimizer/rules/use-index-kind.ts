import type { IndexPlanner, IndexScope, PlannedIndexKind } from '@themisdb/models';
import { isMovable } from '../../expression/movable.ts';
import { asAccess, sameSteps } from '../../plan/attribute-access.ts';
import { accessChoices, cheapest } from '../choose-access.ts';
import { estimateAccess } from '../cost.ts';
import type { KindAccess, Pipeline, ScanNode } from '../../plan/node.ts';
import { findOrderedScan } from '../ordered-scan.ts';
import { resolveVariable } from '../../plan/rewrite.ts';
import type { Rule, RuleContext } from '../rule.ts';
import { show } from '../../plan/show.ts';
import { definitionsOf, variablesOf } from '../../plan/variables.ts';
import { filtersAfter } from './use-indexes.ts';

/** Creates the rule that uses an index of this kind for one of a scan's filters. The filter is still rechecked. */
export function filterRules({ type, planner }: PlannedIndexKind): Rule[] {
  if (planner?.forFilter === undefined) return [];
  const apply: Rule['apply'] = (pipeline, context) => {
    const out = pipeline.map((node, i) => {
      if (node.type !== 'scan' || node.access.type !== 'full') return node;
      const scopes = scopesOf(type, node, [], context);
      if (scopes.length === 0) return node;
      const filters = filtersAfter(pipeline, i).map(({ condition }) => condition);
      const access = narrowest(planner, scopes, filters);
      if (access === undefined) return node;
      const { cost } = estimateAccess(access, node, context.statistics);
      const other = cheapest(accessChoices(node, filters, context));
      return other !== undefined && other.cost < cost ? node : { ...node, access };
    });
    return out.every((node, i) => node === pipeline[i]) ? pipeline : out;
  };
  return [{ name: `use-${type}-index`, apply }];
}

function narrowest(
  planner: IndexPlanner,
  scopes: readonly IndexScope[],
  filters: ScanNode['filters'],
): KindAccess | undefined {
  const choices = scopes.flatMap((scope) =>
    filters.flatMap((filter): KindAccess[] => {
      const plan = planner.forFilter!(filter, scope);
      return plan === undefined ? [] : [{ type: 'kind', index: scope.index, ...plan }];
    }),
  );
  return choices.sort((a, b) => a.share - b.share)[0];
}

/** Creates the rule that serves `SORT key LIMIT n` from an index of this kind, reading only the required rows. */
export function sortRules({ type, planner }: PlannedIndexKind): Rule[] {
  if (planner?.forSort === undefined) return [];
  const apply: Rule['apply'] = (pipeline, context) => {
    const ordered = findOrderedScan(pipeline);
    if (ordered?.sort.keys.length !== 1) return pipeline;
    const { scan, sort, between } = ordered;
    const { expression, descending } = sort.keys[0]!;
    const key = { expression: resolveVariable(expression, between), descending };
    const filtered = scan.access.type === 'kind' ? scan.access : undefined;
    for (const scope of scopesOf(type, scan, between, context)) {
      const { index } = scope;
      if (scan.access.type !== 'full' && filtered?.index !== index) continue;
      const plan = planner.forSort!(key, scope, filtered);
      if (plan !== undefined)
        return ordered.replace({ ...scan, access: { type: 'kind', index, ...plan } });
    }
    return pipeline;
  };
  return [{ name: `use-${type}-index-for-sort`, apply }];
}

/** The indexes of one kind that a scan may use. The variables of `later` nodes are not yet defined when it starts. */
function scopesOf(
  type: string,
  scan: ScanNode,
  later: Pipeline,
  context: RuleContext,
): IndexScope[] {
  if (!context.indexesReadable || scan.hint !== undefined) return [];
  const unknown = [scan.variable, ...later.flatMap(definitionsOf)];
  return scan.collection.indexes
    .filter((index) => index.type === type && index.state === 'ready')
    .map((index) => ({
      index,
      show,
      isKnown: (expression) =>
        isMovable(expression) && !unknown.some((name) => variablesOf(expression).has(name)),
      areFields: (expressions) =>
        expressions.length === index.paths.length &&
        expressions
          .map(asAccess)
          .every(
            (path, i) =>
              path?.variable === scan.variable && sameSteps(path.steps, index.paths[i]!.steps),
          ),
    }));
}
