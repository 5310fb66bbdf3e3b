import type { PlannedIndexKind } from '@themisdb/models';
import type { Rule } from '../rule.ts';
import { countWordsByIndex } from './count-words-by-index.ts';
import { collectCount } from './collect-count.ts';
import { evaluateSubqueriesOnce } from './evaluate-subqueries-once.ts';
import { factorDisjunctions } from './factor-disjunctions.ts';
import { foldConstantParts } from './fold-constants.ts';
import { fuseFilters } from './fuse-filters.ts';
import { gatherFromShards } from './gather-from-shards.ts';
import { hashDerived } from './hash-derived.ts';
import { hashJoin } from './hash-join.ts';
import { inlineLets } from './inline-lets.ts';
import { inlineObjectAttributes } from './inline-object-attributes.ts';
import { inlineSubqueries } from './inline-subqueries.ts';
import { lateDocumentMaterialization } from './late-document-materialization.ts';
import { limitIntoScan } from './limit-into-scan.ts';
import { moveFiltersUp } from './move-filters-up.ts';
import { optimizeSubqueries } from './optimize-subqueries.ts';
import { optimizeTraversals } from './optimize-traversals.ts';
import { orderJoins } from './order-joins.ts';
import { pushIntoDerived } from './push-into-derived.ts';
import { reduceExtractionToProjection } from './reduce-extraction-to-projection.ts';
import { reduceModificationToKey } from './reduce-modification-to-key.ts';
import { removeUnnecessaryCalculations } from './remove-unnecessary-calculations.ts';
import { replaceOrWithIn } from './replace-or-with-in.ts';
import { sortLimit } from './sort-limit.ts';
import { splitFilters } from './split-filters.ts';
import { useCoveringIndex } from './use-covering-index.ts';
import { filterRules, sortRules } from './use-index-kind.ts';
import { useIndexForSort } from './use-index-for-sort.ts';
import { useIndexes } from './use-indexes.ts';
import { useTextIndex } from './use-text-index.ts';
import { useTextIndexForSort } from './use-text-index-for-sort.ts';
import { useVectorIndex } from './use-vector-index.ts';
import { usePointEnds, useTimeSeries } from './use-time-series.ts';
import { routeByShardKey } from './route-by-shard-key.ts';

/** All rules in the order they run. */
export function rulesFor(indexKinds: readonly PlannedIndexKind[]): readonly Rule[] {
  return [
    foldConstantParts,
    inlineSubqueries,
    inlineLets,
    inlineObjectAttributes,
    removeUnnecessaryCalculations,
    optimizeSubqueries,
    splitFilters,
    factorDisjunctions,
    moveFiltersUp,
    pushIntoDerived,
    replaceOrWithIn,
    orderJoins,
    routeByShardKey,
    evaluateSubqueriesOnce,
    collectCount,
    ...indexKinds.flatMap(filterRules),
    useTextIndex,
    useTextIndexForSort,
    countWordsByIndex,
    useTimeSeries,
    useIndexes,
    hashJoin,
    hashDerived,
    ...indexKinds.flatMap(sortRules),
    useVectorIndex,
    useIndexForSort,
    usePointEnds,
    sortLimit,
    fuseFilters,
    optimizeTraversals,
    limitIntoScan,
    reduceModificationToKey,
    reduceExtractionToProjection,
    lateDocumentMaterialization,
    useCoveringIndex,
    gatherFromShards,
  ];
}
