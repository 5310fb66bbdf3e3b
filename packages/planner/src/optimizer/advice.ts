import type { QueryAdvice } from '@themisdb/protocol';
import { isPersistent } from '@themisdb/storage';
import { shownNameOf, type CollectionInfo, isCompiled } from '@themisdb/catalog';
import { quoteIdentifier } from '@themisdb/sql';
import { coveredBy } from '../plan/covering.ts';
import type { Pipeline, Plan } from '../plan/node.ts';
import { routeOf, usesGlobalIndex } from '../plan/route.ts';
import { eachNode } from '../plan/strategy.ts';
import { Usage } from '../plan/usage.ts';
import { candidatesFor, tableText, type Candidate } from './index-candidates.ts';
import { choosePaths } from './joins/choose-paths.ts';
import { totalCost, type Planned } from './joins/method.ts';
import { mapNested, type RuleContext } from './rule.ts';
import { replaceableIndexOf } from './rules/use-included-columns.ts';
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
    const { shardKey, colocatedIn } = node.collection;
    const collection = shownNameOf(node.collection);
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

/** Fetching fewer rows through an index takes well under a millisecond. */
const fetchedRowsMin = 100;
/** An index may have no more columns. */
const indexColumnsMax = 32;

/** The rows that the scans of a plan have fetched count so many times, because each is a lookup of its own. */
export const fetchedRowWeight: number = rowsReadMin / fetchedRowsMin;

/**
 * Proposes for SQL to include further columns in an index, so that a scan need not fetch its rows: those of the query if it
 * has read many rows, and those of the policies if it follows an order. The hidden rows have no part in that decision.
 */
export function coveringAdvice(plan: Plan, rowsReadBy: (node: number) => number): QueryAdvice[] {
  const scans = plan.isSql === true ? eachNode(plan.root) : [];
  const all = scans.flatMap((scan) => {
    if (scan.type !== 'scan' || scan.access.type !== 'index' || plan.modifies) return [];
    const { collection, variable, access, output } = scan;
    const index = replaceableIndexOf(scan);
    if (index === undefined || index.global === true || collection.sql === undefined) return [];
    const { whole, paths } = Usage.of(variable, plan.root);
    const readsMany = rowsReadBy(scan.id) >= fetchedRowsMin && output.document !== 'uuid';
    const isPage = access.order !== undefined && access.ranges[0]!.equal.length === 0;
    const needed = [
      ...(readsMany && !whole ? paths.map(([name]) => name!) : []),
      ...(readsMany || isPage ? (plan.policyColumns?.get(collection.id) ?? []) : []),
    ];
    const key = index.paths.map(({ steps }) => steps.join('.'));
    const columns = collection.columns!.map(({ name }) => name);
    const included = columns.filter((name) => needed.includes(name) && !key.includes(name));
    const isUseful =
      [...key, ...needed].every((name) => columns.includes(name)) &&
      key.length + included.length <= indexColumnsMax &&
      included.some((name) => coveredBy(index, [name]) === undefined);
    if (!isUseful) return [];
    const list = (names: string[]): string => names.map((name) => quoteIdentifier(name)).join(', ');
    const statement = `CREATE INDEX ON ${tableText(collection)} (${list(key)}) INCLUDE (${list(included)})`;
    return {
      type: 'create-index',
      collection: shownNameOf(collection),
      fields: index.fields,
      statement,
    } as const;
  });
  return [...new Map(all.map((each) => [each.statement, each])).values()].slice(0, adviceMax);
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
