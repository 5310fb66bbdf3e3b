import { form } from '@themisdb/expression';
import { shardKeyPosition } from '@themisdb/storage';
import { sameSteps } from '../../plan/attribute-access.ts';
import type { Expression } from '../../plan/expression.ts';
import type { ScanNode } from '../../plan/node.ts';
import { conjuncts, disjuncts } from '../../plan/rewrite.ts';
import { conditionsOf, type Condition } from '../condition.ts';
import { costs } from '../cost-factors.ts';
import type { AccessPath, PathRequest } from './access-path.ts';

/** Lookups by `_key`, `_id`, `_urn` or the primary key of a table. */
export function primaryPaths({ scan, filters, context }: PathRequest): AccessPath[] {
  const conditions = filters.flatMap((filter) => conditionsOf(filter, scan.variable));
  const keys = keyConditions(scan, conditions);
  const lists = keys.length > 0 ? [] : filters.flatMap((each) => keyList(scan, each, conditions));
  return [...conditions, ...keys, ...lists].flatMap(({ kind, steps, value }): AccessPath[] => {
    const [attribute] = steps;
    if (steps.length !== 1 || (kind !== 'equal' && kind !== 'in')) return [];
    if (attribute !== '_key' && attribute !== '_id' && attribute !== '_urn') return [];
    const many = kind === 'in';
    const rows = many ? context.estimator.listLength(value) : 1;
    const totalCost = rows * costs.fetch;
    const access = { type: 'primary', attribute, value, many } as const;
    // Different keys can map to the same uuid (if they differ in case), so the filter is rechecked.
    return [
      {
        access,
        covered: [],
        sorted: 0,
        rows,
        startupCost: totalCost,
        totalCost,
        uses: ['use-indexes'],
        isUnique: !many,
      },
    ];
  });
}

/** Derives a list of keys from an OR such as `(a, b) IN ((1, 2), (3, 4))`. The `common` conditions can supply some of the columns. */
function keyList(scan: ScanNode, filter: Expression, common: readonly Condition[]): Condition[] {
  const alternatives = disjuncts(filter);
  if (alternatives.length < 2) return [];
  const keys: Condition[] = [];
  for (const alternative of alternatives) {
    const own = conjuncts(alternative).flatMap((term) => conditionsOf(term, scan.variable));
    const [key] = keyConditions(scan, [...own, ...common]);
    if (key?.kind !== 'equal') return [];
    keys.push(key);
  }
  const elements = keys.map(({ value }) => value);
  return [{ ...keys[0]!, kind: 'in', value: { type: 'Array', span: filter.span, elements } }];
}

/** Derives a condition on `_key` from conditions on all columns of the primary key. */
function keyConditions({ collection }: ScanNode, conditions: readonly Condition[]): Condition[] {
  const columns = collection.sql?.primaryKey?.columns ?? [];
  const on = (name: string, kind: Condition['kind']): Condition | undefined =>
    conditions.find((each) => each.kind === kind && sameSteps(each.steps, [name]));
  const bound = columns.map(
    (name) => on(name, 'equal') ?? (columns.length === 1 ? on(name, 'in') : undefined),
  );
  const [first] = bound;
  if (first === undefined || bound.includes(undefined)) return [];
  const { span } = first.value;
  const position: Expression = { type: 'Number', span, value: shardKeyPosition(collection) };
  const value = form(first.kind === 'in' ? 'keys' : 'key', [
    position,
    ...bound.map((each) => each!.value),
  ]);
  return [{ ...first, steps: ['_key'], value }];
}
