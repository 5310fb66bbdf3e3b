import type { QueryAdvice } from '@themisdb/protocol';
import { isPersistent } from '@themisdb/storage';
import { type CollectionInfo, isCompiled } from '@themisdb/catalog';
import type { Pipeline, Plan } from '../plan/node.ts';
import { routeOf, usesGlobalIndex } from '../plan/route.ts';
import { eachNode } from '../plan/strategy.ts';
import { candidatesFor, type Candidate } from './index-candidates.ts';
import { choosePaths } from './joins/choose-paths.ts';
import { totalCost, type Planned } from './joins/method.ts';
import { mapNested, type RuleContext } from './rule.ts';
import { sqlTextOfField } from './sql/sql-text.ts';

/** A query that reads fewer rows is fast enough without another index. */
const rowsReadMin = 1000;
/** An index slows down writes, so it must save a good part of a query's cost. */
const costShareMax = 0.6;
const adviceMax = 3;
const candidatesMax = 12;
/** Advice is computed without a pause, so all its plans together may take only this many steps. */
const stepsMax = 600;

/** @param rowsRead That of one execution, or the average of several. */
export function isWorthwhile({ type }: Pick<QueryAdvice, 'type'>, rowsRead: number): boolean {
  return type !== 'create-index' || rowsRead >= rowsReadMin;
}

/** Names the collections that have a shard key, but of which the plan asks every shard. */
export function routingAdvice(plan: Plan, shards: number): QueryAdvice[] {
  const found = new Map<string, QueryAdvice>();
  for (const node of shards > 1 ? eachNode(plan.root) : []) {
    if (node.type !== 'scan' || found.size >= adviceMax) continue;
    const { name: collection, shardKey, colocatedIn } = node.collection;
    const isRouted =
      (colocatedIn ?? routeOf(node)) !== undefined ||
      node.access.type === 'primary' ||
      usesGlobalIndex(node.access);
    if (shardKey !== undefined && !isRouted)
      found.set(collection, { type: 'filter-by-shard-key', collection, fields: [shardKey] });
  }
  return [...found.values()];
}

/**
 * Proposes the indexes with which a query gets a much cheaper plan. Each request for access paths suggests candidates,
 * and the query is planned as if they existed. Those that it can do without are then dropped, longest first.
 */
export function indexAdvice(
  normalized: Pipeline,
  isSql: boolean,
  context: RuleContext,
): QueryAdvice[] {
  let steps = 0;
  const planWith = (
    indexes: readonly Candidate[],
    onRequest?: Parameters<typeof choosePaths>[2],
  ): Planned | undefined => {
    const planning = choosePaths(withIndexes(normalized, indexes), context, onRequest);
    while (steps++ < stepsMax) {
      const next = planning.next();
      if (next.done === true) return next.value;
    }
    return undefined;
  };
  const candidates = new Map<string, Candidate>();
  const current = planWith([], (request) => {
    if (
      candidates.size >= candidatesMax ||
      request.context.estimator.count(request.scan) < rowsReadMin
    )
      return;
    for (const each of candidatesFor(request, isSql))
      if (!hasIndexOn(request.scan.collection, each.advice.fields))
        candidates.set(JSON.stringify(each.advice), each);
  });
  const all = [...candidates.values()].sort(
    (a, b) => a.index.fields.length - b.index.fields.length,
  );
  const best = all.length === 0 ? undefined : planWith(all);
  if (best === undefined || totalCost(best, 1) > costShareMax * totalCost(current!, 1)) return [];
  const costMax = Math.min(costShareMax * totalCost(current!, 1), 2 * totalCost(best, 1));
  let needed = all.filter((each) => isUsed(each, best.nodes));
  for (const candidate of needed.length > 1 ? needed.toReversed() : []) {
    const others = needed.filter((each) => each !== candidate);
    const without = planWith(others);
    if (without !== undefined && totalCost(without, 1) <= costMax) needed = others;
  }
  return needed.length > adviceMax ? [] : needed.map(({ advice }) => advice);
}

function withIndexes(pipeline: Pipeline, candidates: readonly Candidate[]): Pipeline {
  return mapNested(pipeline, (inner) => withIndexes(inner, candidates)).map((node) => {
    if (node.type !== 'scan') return node;
    const { collection } = node;
    const added = candidates
      .map(({ index }) => index)
      .filter(({ collectionId }) => collectionId === collection.id);
    return { ...node, collection: { ...collection, indexes: [...collection.indexes, ...added] } };
  });
}

function isUsed({ index }: Candidate, pipeline: Pipeline): boolean {
  return eachNode(pipeline).some((node) => {
    const access =
      node.type !== 'scan'
        ? undefined
        : node.access.type === 'hash'
          ? node.access.build
          : node.access;
    return access?.type === 'index' && access.ranges.some((range) => range.index === index);
  });
}

/** Whether a collection has an index for all rows that starts with the fields of some advice. */
export function hasIndexOn(collection: CollectionInfo, fields: readonly string[]): boolean {
  const isSame = (stored: string, advised: string): boolean =>
    stored === advised || (isCompiled(stored) && sqlTextOfField(stored, collection) === advised);
  return collection.indexes.some(
    (index) =>
      isPersistent(index) &&
      !index.sparse &&
      fields.every((field, i) => isSame(index.fields[i] ?? '', field)),
  );
}
