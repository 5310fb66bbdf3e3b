import type { QueryAdvice } from '@themisdb/protocol';
import { isPersistent, type CollectionInfo } from '@themisdb/storage';
import type { Plan, ScanNode } from '../plan/node.ts';
import { conjuncts } from '../plan/rewrite.ts';
import { routeOf, usesGlobalIndex } from '../plan/route.ts';
import { eachNode } from '../plan/strategy.ts';
import { conditionsOf, type Condition } from './condition.ts';
import type { Statistics } from './rule.ts';

/** A scan that discards fewer rows is fast enough without an index. */
const discardedRowsMin = 1000;
/** An index costs a random read per row, so it pays only if the filter discards most rows. */
const discardedShareMin = 0.8;
const fieldsMax = 4;
const adviceMax = 4;

/** The work of one execution of a query, or the average of several. */
export interface ScannedRows {
  readonly scannedFull: number;
  readonly filtered: number;
}

/** Lists the changes that could make a plan cheaper. `isWorthwhile` decides whether an execution bears them out. */
export function adviceFor(plan: Plan, statistics: Statistics): QueryAdvice[] {
  const found = new Map<string, QueryAdvice>();
  for (const node of eachNode(plan.root)) {
    if (node.type !== 'scan' || found.size >= adviceMax) continue;
    const { name: collection, shardKey, colocatedIn } = node.collection;
    const isLarge = statistics.approximateCount(node.collection) >= discardedRowsMin;
    const fields = isLarge ? indexFields(node) : [];
    if (fields.length > 0 && !hasIndexOn(node.collection, fields))
      found.set(`${collection} ${fields.join()}`, { type: 'create-index', collection, fields });
    const asksAllShards =
      statistics.shards > 1 &&
      colocatedIn === undefined &&
      node.access.type !== 'primary' &&
      !usesGlobalIndex(node.access) &&
      routeOf(node) === undefined;
    if (shardKey !== undefined && asksAllShards)
      found.set(collection, { type: 'filter-by-shard-key', collection, fields: [shardKey] });
  }
  return [...found.values()];
}

export function isWorthwhile(
  { type }: QueryAdvice,
  { scannedFull, filtered }: ScannedRows,
): boolean {
  if (type !== 'create-index') return true;
  return filtered >= discardedRowsMin && filtered >= discardedShareMin * scannedFull;
}

/** Whether a collection has an index for all rows whose first fields are `fields`. */
export function hasIndexOn({ indexes }: CollectionInfo, fields: readonly string[]): boolean {
  return indexes.some(
    (index) =>
      isPersistent(index) && !index.sparse && fields.every((field, i) => index.fields[i] === field),
  );
}

/** Returns the fields of the best index for a full scan: the equalities, then one range. */
function indexFields({ access, collection, filters, variable, hint }: ScanNode): string[] {
  // An index on an encrypted attribute needs search tokens, which the collection must declare.
  if (collection.encryption !== undefined || hint?.disable === true) return [];
  const isHashed = access.type === 'hash' && access.build.type === 'full';
  const tested = isHashed ? access.buildFilters : access.type === 'full' ? filters : [];
  const conditions = tested
    .flatMap(conjuncts)
    .flatMap((filter) => conditionsOf(filter, variable))
    .filter(isIndexable);
  const fieldsOf = (...kinds: Condition['kind'][]): string[] =>
    conditions.filter(({ kind }) => kinds.includes(kind)).map(fieldOf);
  const fields = [
    ...fieldsOf('equal', 'in'),
    ...fieldsOf('contains').slice(0, 1),
    ...fieldsOf('lower', 'upper').slice(0, 1),
  ];
  return [...new Set(fields)].slice(0, fieldsMax);
}

/** Whether the attribute has a plain name, which an index definition and a shell command can hold without quoting. */
function isIndexable({ steps, elementSteps }: Condition): boolean {
  const path = [...steps, ...elementSteps];
  const isPlain =
    path.length > 0 &&
    path.length <= 8 &&
    path.every((step) => /^[\p{L}_][\p{L}\d_-]{0,63}$/u.test(step));
  return isPlain && !['_id', '_rev', '_urn'].includes(steps[0]!);
}

function fieldOf({ kind, steps, elementSteps }: Condition): string {
  return [steps.join('.') + (kind === 'contains' ? '[*]' : ''), ...elementSteps].join('.');
}
