import type { Value } from '@themisdb/base';
import type { PlannedIndexKind } from '@themisdb/models';
import type { CollectionInfo, IndexInfo, IndexStatistics } from '@themisdb/catalog';
import type { TablePlacement } from '@themisdb/protocol';
import { type Pipeline, type Plan, type PlanNode } from '../plan/node.ts';
import { policyCosts } from './cost-factors.ts';
import type { Parameters } from './statistics/parameters.ts';
import type { Sample } from './statistics/samples.ts';

/**
 * An optimizer rule: a plan rewrite that preserves results. A rule is applied to one pipeline at a time, innermost
 * first, and must return the same array object if it changes nothing.
 */
export interface Rule {
  /** The name in `optimizer.rules` and EXPLAIN. It matches ArangoDB's name for an equivalent rule. */
  readonly name: string;
  apply(pipeline: Pipeline, context: RuleContext): Pipeline;
}

/** The information available to rules besides the plan. */
export interface RuleContext {
  /** A fresh node id. */
  id(): number;
  readonly parameters: Parameters;
  /** Whether `optimizer.rules` leaves a rule or a choice of the search switched on. */
  readonly isOn: (name: string) => boolean;
  readonly indexKinds: readonly PlannedIndexKind[];
  /** False for `asOf` queries, because indexes have no entries for past snapshots. */
  readonly indexesReadable: boolean;
  readonly statistics: Statistics;
  /** The number of shards that can run fragments of this query. It is 1 if pushdown is not possible. */
  readonly shards: number;
  /** The estimated number of executions of this pipeline: one at the top level, and one per outer row in a subquery. */
  readonly repeats: number;
  /** Whether the query can start again with another plan if an array outgrows its memory. See `SubqueryNode.isJoinable`. */
  readonly mayReplan?: boolean;
  warn(code: string, message: string): void;
}

export interface Statistics {
  /** The number of shards that hold the data. */
  readonly shards: number;
  /** Whether there are several, and another node leads one of them. */
  readonly areShardsSpread: boolean;
  placementOf?(collection: CollectionInfo): TablePlacement;
  approximateCount(collection: CollectionInfo): number;
  indexStatistics(index: IndexInfo): IndexStatistics;
  /** Estimates the number of rows that a search returns. */
  estimateSearch(index: IndexInfo, query: Value): number | undefined;
  /** The length of a bind parameter (without @), if it is an array of known length. */
  listLength(name: string): number | undefined;
  /** A random sample of a collection's entities. If it is undefined, the planner may read one and plan again. */
  sample?(collection: CollectionInfo): Sample | undefined;
  /** See `Plan.concealed`. */
  readonly concealed?: Plan['concealed'];
  /** See `Plan.policyColumns`. */
  readonly policyColumns?: Plan['policyColumns'];
  /** See `Plan.volatilePolicies`. */
  readonly volatilePolicies?: Plan['volatilePolicies'];
  /** The cost of testing one row against the policies of the reader. */
  policyCost?(collection: CollectionInfo): number;
}

/** The pipeline with `change` applied to the pipelines inside its nodes. */
export function mapNested(
  pipeline: Pipeline,
  change: (inner: Pipeline, index: number) => Pipeline,
): Pipeline {
  let changed = false;
  const out = pipeline.map((node, i): PlanNode => {
    if (node.type === 'derived') {
      const bodies = node.bodies.map((body) => change(body, i));
      if (bodies.every((body, n) => body === node.bodies[n])) return node;
      changed = true;
      return { ...node, bodies };
    }
    if (node.type === 'subquery' || node.type === 'join') {
      const body = change(node.body, i);
      if (body === node.body) return node;
      changed = true;
      return { ...node, body };
    }
    if (node.type !== 'upsert') return node;
    const search = change(node.search, i);
    const modify = change(node.modify, i);
    if (search === node.search && modify === node.modify) return node;
    changed = true;
    return { ...node, search, modify };
  });
  return changed ? out : pipeline;
}

const concealedRows = 10_000;

/** Replaces the statistics of some collections by constants, so that neither a plan nor its estimates depend on their rows. */
export function concealing(
  statistics: Statistics,
  { concealed, policyWork, policyColumns, volatilePolicies, reads, writes }: Plan,
): Statistics {
  if (concealed === undefined) return statistics;
  return {
    ...statistics,
    concealed,
    policyColumns,
    volatilePolicies,
    policyCost: ({ id }) => (policyWork?.has(id) === true ? policyCosts[policyWork.get(id)!] : 0),
    approximateCount: (collection) =>
      concealed.get(collection.id) === 'rows'
        ? concealedRows
        : statistics.approximateCount(collection),
    indexStatistics: (index) =>
      concealed.has(index.collectionId)
        ? {
            entries:
              concealed.get(index.collectionId) === 'rows'
                ? concealedRows
                : statistics.indexStatistics(index).entries,
            selectivity: assumedSelectivity(index, [...reads, ...writes]),
          }
        : statistics.indexStatistics(index),
    estimateSearch: (index, query) =>
      concealed.has(index.collectionId) ? undefined : statistics.estimateSearch(index, query),
    sample: (collection) =>
      concealed.has(collection.id)
        ? undefined
        : statistics.sample?.(collection.use?.collection ?? collection),
  };
}

/** Derives the share of distinct keys from definitions alone. */
function assumedSelectivity(index: IndexInfo, collections: readonly CollectionInfo[]): number {
  if (index.unique) return 1;
  const { columns = [] } = collections.find(({ id }) => id === index.collectionId) ?? {};
  const isFlag = (field: string): boolean =>
    columns.some(({ name, type }) => name === field && type === 'bool');
  return index.fields.every(isFlag) ? Math.min(0.1, 2 ** index.fields.length / concealedRows) : 0.1;
}

/** Whether policies hide rows of a scanned collection from the reader. */
export function hasPolicies(
  { collection }: { readonly collection: CollectionInfo },
  { statistics }: RuleContext,
): boolean {
  return statistics.concealed?.get(collection.id) === 'rows';
}
