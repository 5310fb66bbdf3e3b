import type { Rule } from '../rule.ts';
import { countWordsByIndex } from './count-words-by-index.ts';
import { collectCount } from './collect-count.ts';
import { drawForEachRow } from './draw-for-each-row.ts';
import { evaluateSubqueriesOnce } from './evaluate-subqueries-once.ts';
import { factorDisjunctions } from './factor-disjunctions.ts';
import { fetchAfterOffset } from './fetch-after-offset.ts';
import { fetchInOrder } from './fetch-in-order.ts';
import { followLinks } from './follow-links.ts';
import { foldConstantParts } from './fold-constants.ts';
import { fuseFilters } from './fuse-filters.ts';
import { gatherFromShards } from './gather-from-shards.ts';
import { inlineLets } from './inline-lets.ts';
import { inlineObjectAttributes } from './inline-object-attributes.ts';
import { inlineSubqueries } from './inline-subqueries.ts';
import { joinAfterLimit } from './join-after-limit.ts';
import { lateDocumentMaterialization } from './late-document-materialization.ts';
import { limitBeforeGrouping } from './limit-before-grouping.ts';
import { limitIntoScan } from './limit-into-scan.ts';
import { limitWindows } from './limit-windows.ts';
import { matchIndexedExpressions } from './match-indexed-expressions.ts';
import { matchPositiveScores } from './match-positive-scores.ts';
import { memoizeSubqueries } from './memoize-subqueries.ts';
import { mergeLateralLookups } from './merge-lateral-lookups.ts';
import { moveFiltersUp } from './move-filters-up.ts';
import { optimizeSubqueries } from './optimize-subqueries.ts';
import { optimizeTraversals } from './optimize-traversals.ts';
import { pushIntoDerived } from './push-into-derived.ts';
import { readEndsOfSeries } from './read-ends-of-series.ts';
import { readPartitionsInOrder } from './read-partitions-in-order.ts';
import { readStoredFloats } from './read-stored-floats.ts';
import { reduceExtractionToProjection } from './reduce-extraction-to-projection.ts';
import { reduceModificationToKey } from './reduce-modification-to-key.ts';
import { reduceTraversals } from './reduce-traversals.ts';
import { removeUnnecessaryCalculations } from './remove-unnecessary-calculations.ts';
import { replaceCountWithJoin } from './replace-count-with-join.ts';
import { replaceOrWithIn } from './replace-or-with-in.ts';
import { reuseFunctionResults } from './reuse-function-results.ts';
import { scoreByIndex } from './score-by-index.ts';
import { settleByIndex } from './settle-by-index.ts';
import { sortLimit } from './sort-limit.ts';
import { splitFilters } from './split-filters.ts';
import { totalBucketsOfSeries } from './total-buckets-of-series.ts';
import { useCoveringIndex } from './use-covering-index.ts';
import { useIncludedColumns } from './use-included-columns.ts';
import { routeByShardKey } from './route-by-shard-key.ts';
import { removeRedundantGrouping } from './remove-redundant-grouping.ts';
import { removeRedundantSorts } from './remove-redundant-sorts.ts';
import { simplifyConditions } from './simplify-conditions.ts';
import { simplifyOuterJoins } from './simplify-outer-joins.ts';

/** The rules that bring a query into a normal form, so that its spelling does not matter. They run in this order. */
export const normalizations: readonly Rule[] = [
  foldConstantParts,
  inlineSubqueries,
  inlineLets,
  inlineObjectAttributes,
  removeRedundantSorts,
  removeUnnecessaryCalculations,
  optimizeSubqueries,
  simplifyConditions,
  splitFilters,
  replaceCountWithJoin,
  simplifyOuterJoins,
  factorDisjunctions,
  matchPositiveScores,
  moveFiltersUp,
  pushIntoDerived,
  readPartitionsInOrder,
  replaceOrWithIn,
  matchIndexedExpressions,
  limitWindows,
  evaluateSubqueriesOnce,
  mergeLateralLookups,
  removeRedundantGrouping,
  limitBeforeGrouping,
  joinAfterLimit,
  collectCount,
  reduceTraversals,
];

/** The rules that reduce the work of the chosen plan. */
export const refinements: readonly Rule[] = [
  drawForEachRow,
  countWordsByIndex,
  scoreByIndex,
  settleByIndex,
  readEndsOfSeries,
  totalBucketsOfSeries,
  routeByShardKey,
  sortLimit,
  fuseFilters,
  optimizeTraversals,
  limitIntoScan,
  reduceModificationToKey,
  reduceExtractionToProjection,
  useIncludedColumns,
  lateDocumentMaterialization,
  fetchAfterOffset,
  useCoveringIndex,
  fetchInOrder,
  followLinks,
  memoizeSubqueries,
  reuseFunctionResults,
  readStoredFloats,
  gatherFromShards,
];
