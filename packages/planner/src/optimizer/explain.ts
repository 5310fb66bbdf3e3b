import { makeObject, objectFrom, type Value, type ValueObject } from '@themisdb/base';
import { parseJson } from '@themisdb/protocol';
import { shownNameOf, type CollectionInfo } from '@themisdb/catalog';
import { sqlIndexNameOf } from '@themisdb/storage';
import type { Expression } from '../plan/expression.ts';
import type { ExplainedNode, Explanation, QueryWarning } from '../plan/explanation.ts';
import { estimateNode } from './cost.ts';
import type { Estimate } from './cost-factors.ts';
import { graphDetails, pathSearchText, traversalText } from './graph/explain.ts';
import {
  type Access,
  type IndexAccess,
  type IndexRangePlan,
  type Pipeline,
  type Plan,
  type PlanNode,
  type PointsAccess,
  type ScanNode,
  type SearchAccess,
  type UnionAccess,
  type Route,
} from '../plan/node.ts';
import { planTreeOf, type Policies } from './sql/plan-tree.ts';
import { concealing, type Statistics } from './rule.ts';
import { show, aqlText } from '../plan/show.ts';
import { strategyOf, type Strategy } from '../plan/strategy.ts';
import { nestedOf } from '../plan/variables.ts';
import { routeOf, usesGlobalIndex } from '../plan/route.ts';
import { shownField } from './index-fields.ts';
import { placementsOf } from './placements.ts';

/** Builds the EXPLAIN output, as text and as structured data. */
export function explainPlan(
  prepared: { readonly plan: Plan; readonly applied: readonly string[] },
  statistics: Statistics,
  policies?: Policies,
): Explanation {
  const { plan, applied } = prepared;
  const nodes: ExplainedNode[] = [];
  const last = explainPipeline(plan, plan.root, 0, nodes, concealing(statistics, plan));
  const access = (kind: 'read' | 'write') => (collection: { readonly name: string }) => ({
    name: collection.name,
    access: kind,
  });
  const strategy = statistics.shards === 1 ? undefined : strategyOf(plan);
  const placements = statistics.shards === 1 ? [] : placementsOf(plan, statistics);
  const warnings = plan.warnings.map((warning): QueryWarning => ({ ...warning }));
  return {
    nodes,
    planText: planText(nodes, applied, strategy, placements),
    estimatedCost: last.cost,
    estimatedRows: last.rows,
    rules: applied,
    collections: [...plan.reads.map(access('read')), ...plan.writes.map(access('write'))],
    warnings,
    modifies: plan.modifies,
    ...(strategy && { strategy }),
    ...(placements.length > 0 && { placements }),
    ...(plan.isSql === true && { tree: planTreeOf(plan.root, nodes, policies) }),
  };
}

/** The explanation as a value, for the prefix EXPLAIN. */
export function explanationValue(explanation: Explanation): Value {
  return parseJson(JSON.stringify(explanation));
}

function explainPipeline(
  plan: Plan,
  pipeline: Pipeline,
  depth: number,
  out: ExplainedNode[],
  statistics: Statistics,
  rows = 1,
): Estimate {
  let estimate: Estimate = { rows, cost: 0 };
  for (const node of pipeline) {
    const input = node.type === 'join' ? estimate.rows : 1;
    estimate = estimateNode(node, estimate, statistics);
    const explained = {
      id: node.id,
      depth,
      type: node.type,
      text: nodeText(node, plan) + keyHint(node, pipeline),
      estimatedRows: estimate.rows,
      estimatedCost: estimate.cost,
      details: detailsOf(node),
    };
    out.push(explained);
    // An UPSERT's update is shown inline, unless it has hoisted nodes.
    const isPlain = node.type === 'upsert' && node.modify.length === 1;
    for (const inner of isPlain ? [node.search] : nestedOf(node)) {
      explainPipeline(plan, inner, depth + 1, out, statistics, input);
    }
  }
  return estimate;
}

/**
 * Suggests an index on `_key`. Documents are stored by key hash, so key ranges and key order need a secondary index.
 */
function keyHint(node: PlanNode, pipeline: Pipeline): string {
  if (node.type !== 'scan' || node.access.type !== 'full') return '';
  const key = `${node.variable}._key`;
  const isRange = node.filters.some(
    (filter) =>
      filter.type === 'Binary' &&
      /^[<>]/.test(filter.operator) &&
      [filter.left, filter.right].some((side) => aqlText(side) === key),
  );
  const sort = pipeline.slice(pipeline.indexOf(node)).find(({ type }) => type === 'sort');
  const isSorted = sort?.type === 'sort' && aqlText(sort.keys[0]!.expression) === key;
  return isRange || isSorted ? ' (an index on _key would read only what is needed, in order)' : '';
}

function planText(
  nodes: readonly ExplainedNode[],
  applied: readonly string[],
  strategy: Strategy | undefined,
  placements: readonly string[],
): string {
  const lines = nodes.map(({ depth, text, estimatedRows }) => {
    const rows = `~${formatRows(estimatedRows)}`;
    return `${rows.padStart(8)}  ${'  '.repeat(depth)}${text}`;
  });
  const rules = applied.length === 0 ? [] : [`rules: ${applied.join(', ')}`];
  const shards = strategy === undefined ? [] : [`strategy: ${strategy}`];
  return [...lines, ...rules, ...shards, ...placements.map((each) => `placement: ${each}`)].join(
    '\n',
  );
}

function formatRows(rows: number): string {
  return rows >= 10 ? String(Math.round(rows)) : String(Math.round(rows * 10) / 10);
}

function nodeText(node: PlanNode, plan: Plan): string {
  switch (node.type) {
    case 'scan':
      return scanText(node);
    case 'gather':
      return `on each of ${node.shards} shards`;
    case 'enumerate':
      return `FOR ${node.variable} IN ${show(node.list)}`;
    case 'analysis':
      return `FOR ${node.variable} IN ${node.algorithm}("${node.graph}", ${show(node.options)}) over ${node.edges.map(({ collection }) => shownNameOf(collection)).join(', ')}`;
    case 'traversal':
      return traversalText(node, show);
    case 'path-search':
      return pathSearchText(node, show);
    case 'filter':
      return `FILTER ${show(node.condition)}`;
    case 'let':
      return `LET ${node.variable} = ${show(node.value)}`;
    case 'subquery':
      return `LET ${node.variable} = (subquery)${node.once ? ' once' : node.determinedBy ? ' memoized' : ''}${node.when === undefined ? '' : ` where ${show(node.when)}`}`;
    case 'lookup':
      return `LET ${node.variable} = DOCUMENT(${node.collection === undefined ? '' : `${collectionText(node.collection, plan)}, `}${show(node.ids)})`;
    case 'derived': {
      const what = node.recursion
        ? 'recursive query'
        : node.bodies.length > 1
          ? 'union'
          : 'subquery';
      const keys = node.keys?.map(({ inner, outer }) => `${show(inner)} == ${show(outer)}`);
      const how =
        keys === undefined
          ? ''
          : keys.length === 0
            ? ' once'
            : ` hash join on ${keys.join(' && ')}`;
      return `FOR ${node.variable} IN (${what})${how}`;
    }
    case 'join':
      return node.kind === 'left' ? `left join as ${node.variable}` : `${node.kind} join`;
    case 'function-scan':
      return `FOR ${node.variable} IN ${node.calls.map(show).join(', ')}`;
    case 'analytic': {
      const calls = node.functions.map(
        ({ variable, name, argument }) => `${variable} = ${name}(${show(node.inputs[argument]!)})`,
      );
      return `WINDOW ${calls.join(', ')}`;
    }
    case 'materialize':
      return `${node.collection === undefined ? 'decode' : 'fetch'} ${node.variable}`;
    case 'count':
      return `LET ${node.variable} = ${countText(node)}`;
    case 'sort': {
      const keys = node.keys.map(
        ({ expression, descending }) => show(expression) + (descending ? ' DESC' : ''),
      );
      return `SORT ${keys.join(', ')}${node.top === undefined ? '' : ` keep first ${show(node.top)}`}${node.presorted === undefined ? '' : ', incremental'}`;
    }
    case 'limit':
      return `LIMIT ${node.offset === undefined ? '' : `${show(node.offset)}, `}${show(node.count)}${node.fullCount ? ' counting all' : ''}`;
    case 'collect':
      return collectText(node);
    case 'window': {
      const range = node.range === undefined ? '' : `${show(node.range)} WITH `;
      return `WINDOW ${range}{ preceding: ${show(node.preceding)}, following: ${show(node.following)} }${aggregatesText(node.aggregates)}`;
    }
    case 'modify': {
      const parts = [node.key, node.document].flatMap((part) =>
        part === undefined ? [] : [show(part)],
      );
      return `${node.operation.toUpperCase()} ${parts.join(' WITH ')} IN ${shownNameOf(node.collection)}`;
    }
    case 'upsert':
      return `UPSERT INSERT ${show(node.insert)} ${node.modifyKind.toUpperCase()} ${changeText(node.modify)} IN ${shownNameOf(node.collection)}`;
    case 'return':
      return `RETURN ${node.distinct ? 'DISTINCT ' : ''}${show(node.value)}`;
  }
}

/** An argument that names a collection. */
function collectionText(name: Expression, { reads }: Plan): string {
  const named = reads.find((each) => name.type === 'String' && each.name === name.value);
  return named === undefined ? show(name) : JSON.stringify(shownNameOf(named));
}

function countText({ collection, words }: Extract<PlanNode, { type: 'count' }>): string {
  if (words.length === 0) return `COUNT(${shownNameOf(collection)})`;
  const attributes = new Set(words.map(({ steps }) => steps.join('.')));
  const indexes = new Set(
    words.flatMap(({ index }) =>
      index === undefined ? [] : sqlIndexNameOf(collection, index.name),
    ),
  );
  const source = indexes.size === 0 ? 'full scan' : `index ${[...indexes].join(', ')}`;
  return `counts of words in ${[...attributes].join(', ')} of ${shownNameOf(collection)}, ${source}`;
}

/** The text of the update that an UPSERT applies to a matched document. */
function changeText(modify: Pipeline): string {
  const last = modify.at(-1);
  return last?.type === 'return' ? show(last.value) : '';
}

function collectText(node: Extract<PlanNode, { type: 'collect' }>): string {
  const groups = node.groups.map(({ variable, value }) => `${variable} = ${show(value)}`);
  return [
    `COLLECT ${groups.join(', ')}`.trimEnd(),
    aggregatesText(node.aggregates),
    node.into === undefined ? '' : ` INTO ${node.into.variable} = ${show(node.into.value)}`,
    node.count === undefined ? '' : ` WITH COUNT INTO ${node.count}`,
    node.stage === 'whole' ? ' of the groups of all shards' : ` by ${node.method}`,
  ].join('');
}

function aggregatesText(aggregates: Extract<PlanNode, { type: 'collect' }>['aggregates']): string {
  if (aggregates.length === 0) return '';
  const parts = aggregates.map(
    (entry) => `${entry.variable} = ${entry.function}(${show(entry.argument)})`,
  );
  return ` AGGREGATE ${parts.join(', ')}`;
}

function scanText(node: ScanNode): string {
  const parts = [
    `FOR ${node.variable} IN ${shownNameOf(node.collection)} ${accessText(node.access, node.collection)}`,
  ];
  const route = routeOf(node);
  if (route !== undefined) parts.push(`routed by ${routeText(route)}`);
  else if (usesGlobalIndex(node.access)) parts.push('routed by global index');
  if (node.collection.colocatedIn !== undefined) parts.push('routed by namespace');
  if (node.filters.length > 0) parts.push(`filter ${node.filters.map(show).join(' && ')}`);
  if (node.limit !== undefined) parts.push(`limit ${show(node.limit)}`);
  const { document, projections } = node.output;
  if (document !== 'early' && document !== 'late') {
    const names = projections.map(({ steps }) => steps.join('.'));
    if (document !== 'none') names.push('the rest later');
    parts.push(names.length === 0 ? 'reading nothing' : `reading ${names.join(', ')}`);
  }
  return parts.join(', ');
}

function routeText({ attribute, many, value }: Route): string {
  return `${attribute} ${many ? 'IN' : '=='} ${show(value)}`;
}

function accessText(access: Access, collection: CollectionInfo): string {
  switch (access.type) {
    case 'full':
      return 'full scan';
    case 'primary':
      return `by ${access.attribute} ${access.many ? 'IN' : '=='} ${show(access.value)}`;
    case 'index': {
      const words = [
        `index ${access.ranges.map((range) => rangeText(range, collection)).join(' or ')}`,
      ];
      if (isReverse(access)) words.push('reverse');
      if (access.covering) words.push('covering');
      if (access.top)
        words.push(
          `top rows by ${sqlIndexNameOf(collection, access.top.along.ranges[0]!.index.name)}`,
        );
      return words.join(' ');
    }
    case 'gin':
      return `index ${sqlIndexNameOf(collection, access.index.name)} ${access.text}`;
    case 'search':
      return searchText(access, collection);
    case 'union':
      return `union of ${access.parts.map((part) => `(${accessText(part, collection)})`).join(', ')}`;
    case 'points':
      return pointsText(access, collection);
    case 'hash': {
      const keys = access.keys.map(({ inner, outer }) => `${show(inner)} == ${show(outer)}`);
      const filters =
        access.buildFilters.length === 0
          ? ''
          : ` where ${access.buildFilters.map(show).join(' && ')}`;
      return `hash join on ${keys.join(' && ')} over ${accessText(access.build, collection)}${filters}`;
    }
  }
}

function isReverse({ order }: IndexAccess): boolean {
  return order?.[0]?.descending === true;
}

function searchText(
  { index, text, score, settled, rest, within, along }: SearchAccess,
  collection: CollectionInfo,
): string {
  const words = [`index ${sqlIndexNameOf(collection, index.name)} ${text}`];
  if (score !== undefined) words.push(`as ${score}`);
  if (along !== undefined) words.push(`along ${accessText(along, collection)}`);
  if (within !== undefined) {
    const limits = accessText(within.access, collection);
    words.push(within.isNarrow ? `within ${limits}` : `within ${limits} if few pass`);
  }
  if (settled !== undefined) words.push(', exact for points');
  if (rest === true) words.push(', then all others');
  return words.join(' ').replace(' ,', ',');
}

function pointsText(
  { series, seriesFilters, times, ends, buckets }: PointsAccess,
  collection: CollectionInfo,
): string {
  const where = seriesFilters.map(show).join(' && ');
  const words = [`points of ${where === '' ? 'all series' : `series where ${where}`}`];
  if (series.type === 'index') words.push(`by ${accessText(series, collection)}`);
  for (const { kind, inclusive, value } of times) {
    const sign = { lower: '>', upper: '<', equal: '==' }[kind];
    words.push(`time ${sign}${inclusive && kind !== 'equal' ? '=' : ''} ${show(value)}`);
  }
  if (ends !== undefined) words.push(`${ends.sides.join(' and ')} ${show(ends.count)} of each`);
  if (buckets !== undefined)
    words.push(`totals of each ${buckets.length > 0 ? 'bucket' : 'series'}`);
  return words.join(', ');
}

function rangeText(
  { index, equal, skipped, lower, upper }: IndexRangePlan,
  collection: CollectionInfo,
): string {
  const fields = index.fields.map((field) => shownField(field, collection));
  const conditions = equal.map(({ value, many }, i) =>
    i === skipped ? `each ${fields[i]!}` : `${fields[i]!} ${many ? 'IN' : '=='} ${show(value)}`,
  );
  const field = fields[equal.length] ?? '';
  if (lower !== undefined) {
    conditions.push(`${field} ${lower.inclusive ? '>=' : '>'} ${show(lower.value)}`);
  }
  if (upper !== undefined) {
    conditions.push(`${field} ${upper.inclusive ? '<=' : '<'} ${show(upper.value)}`);
  }
  return conditions.length === 0
    ? `${sqlIndexNameOf(collection, index.name)} whole`
    : `${sqlIndexNameOf(collection, index.name)} (${conditions.join(' && ')})`;
}

function detailsOf(node: PlanNode): ValueObject {
  if (node.type === 'scan') return scanDetails(node);
  if (node.type === 'traversal' || node.type === 'path-search') return graphDetails(node.graph);
  return makeObject();
}

function scanDetails(node: ScanNode): ValueObject {
  const { access, output } = node;
  const used = access.type === 'hash' ? access.build : access;
  const details = makeObject();
  details['collection'] = node.collection.name;
  details['access'] = access.type;
  if (used.type === 'index') {
    details['indexes'] = [...new Set(used.ranges.map(({ index }) => index.name))];
    details['covering'] = used.covering;
    details['reverse'] = isReverse(used);
  }
  if (used.type === 'gin' || used.type === 'search') details['indexes'] = [used.index.name];
  if (used.type === 'union') details['indexes'] = [...new Set(used.parts.flatMap(indexNamesOf))];
  const route = routeOf(node);
  if (route !== undefined) details['routedBy'] = routeText(route);
  else if (usesGlobalIndex(used)) details['routedBy'] = 'global index';
  details['filters'] = node.filters.map(show);
  details['document'] = output.document !== 'none';
  details['projections'] = output.projections.map(({ steps }) => [...steps]);
  return objectFrom(details);
}

function indexNamesOf(access: UnionAccess['parts'][number]): string[] {
  if (access.type === 'primary') return ['primary'];
  return access.type === 'index'
    ? access.ranges.map(({ index }) => index.name)
    : [access.index.name];
}
