import type { IndexInfo } from '@themisdb/storage';
import type { Expression } from '../../plan/expression.ts';
import { accessChoices, cheapest } from '../choose-access.ts';
import { estimateAccess } from '../cost.ts';
import type { FilterNode, ScanNode, SearchAccess } from '../../plan/node.ts';
import type { Rule, RuleContext } from '../rule.ts';
import { estimateSearch } from '../search/estimate-search.ts';
import { list, patternExpression } from '../../plan/search/search-term.ts';
import { textConditionOf, textIndexesOf, type TextCondition } from '../search/text-condition.ts';
import { filtersAfter } from './use-indexes.ts';

/** Uses a text index for a scan with full-text filters. */
export const useTextIndex: Rule = {
  name: 'use-text-index',
  apply(pipeline, context) {
    let out = pipeline;
    for (let i = 0; i < out.length; i++) {
      const scan = out[i]!;
      if (scan.type !== 'scan' || scan.access.type !== 'full' || !context.indexesReadable) continue;
      const filters = filtersAfter(out, i);
      const choice = bestOf(scan, filters, context);
      if (choice === undefined) continue;
      const { access, covered } = choice;
      const kept = filters.filter(({ condition }) => !covered.includes(condition));
      out = [
        ...out.slice(0, i),
        { ...scan, access, covered },
        ...kept,
        ...out.slice(i + 1 + filters.length),
      ];
    }
    return out;
  },
};

interface Choice {
  readonly access: SearchAccess;
  /** The filters that the index guarantees, which need no recheck. */
  readonly covered: readonly Expression[];
}

/** The most selective text index, unless an index of another kind is better. */
function bestOf(
  scan: ScanNode,
  filters: readonly FilterNode[],
  context: RuleContext,
): Choice | undefined {
  const conditions = filters.map(({ condition }) => condition);
  const choices = textIndexesOf(scan).flatMap((index): Choice[] => {
    const found = conditions.flatMap((source) => {
      const condition = textConditionOf(source, scan, index, context);
      return condition === undefined ? [] : [{ source, condition }];
    });
    if (found.length === 0) return [];
    const covered = found.filter(({ condition }) => condition.isExact).map(({ source }) => source);
    const access = searchFor(
      index,
      found.map(({ condition }) => condition),
      context,
    );
    return [{ access, covered }];
  });
  const costOf = ({ access }: Choice): number =>
    estimateAccess(access, scan, context.statistics).cost;
  const [best] = choices.sort((a, b) => costOf(a) - costOf(b));
  const other = best && cheapest(accessChoices(scan, conditions, context));
  return other !== undefined && other.cost < costOf(best!) ? undefined : best;
}

function searchFor(
  index: IndexInfo,
  conditions: readonly TextCondition[],
  context: RuleContext,
): SearchAccess {
  const [first] = conditions;
  const { span } = first!.query;
  const condition =
    conditions.length === 1
      ? first!.query
      : patternExpression(span, {
          all: list(
            span,
            conditions.map(({ query }) => query),
          ),
        });
  const query = patternExpression(span, { condition });
  return {
    type: 'search',
    index,
    query,
    wanted: undefined,
    rows: estimateSearch(index, query, context),
    text: conditions.map(({ text }) => text).join(' and '),
  };
}
