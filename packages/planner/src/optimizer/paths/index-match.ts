// Matches the conditions and the sort keys of a query against the fields of a persistent index.

import { hasDistinctNulls, isPersistent } from '@themisdb/storage';
import {
  tokensAt,
  type AttributePath,
  type IndexedTokens,
  type IndexInfo,
} from '@themisdb/catalog';
import { bindRowExpression, splitIndexKey } from '../../plan/row-expression.ts';
import { asAccess, sameSteps } from '../../plan/attribute-access.ts';
import { attribute, binary, reference } from '../../plan/build.ts';
import type { Expression } from '../../plan/expression.ts';
import type { FieldOrder, IndexRangePlan, RangeBound, ScanNode } from '../../plan/node.ts';
import { printOf, sameExpression } from '../../plan/show.ts';
import { rowVariablesOf } from '../../plan/variables.ts';
import { filterOf, someExcludesNull, type Condition } from '../condition.ts';
import { isUniqueOnFields } from '../cost.ts';
import { enumKeyOf } from '../implied-conditions.ts';
import { isKnown, type OrderKey, type PathRequest } from './access-path.ts';
import { asFilter, implies, isNotNullColumn } from './implication.ts';

/** An index in the terms of a scan's variable. */
export interface BoundIndex {
  readonly index: IndexInfo;
  readonly fields: readonly Field[];
  /** For a partial index: the filter that its rows pass. */
  readonly predicate: Expression | undefined;
}

interface Field extends AttributePath {
  readonly subject: Expression;
  /** Set for an encrypted attribute, of which the index holds search tokens (keyed hashes). */
  readonly search?: IndexedTokens['search'] | undefined;
}

export interface IndexMatch extends BoundIndex {
  readonly range: IndexRangePlan;
  readonly used: readonly Condition[];
  /** Whether the range has at most one entry. */
  readonly isUnique: boolean;
}

const span = { start: 0, end: 0 };
// Nodes are immutable, so the result is cached per node.
const boundIndexes = new WeakMap<ScanNode, readonly BoundIndex[]>();

export function indexesOf(scan: ScanNode): readonly BoundIndex[] {
  if (!boundIndexes.has(scan)) {
    const usable = scan.collection.indexes.filter(
      (index) => index.state === 'ready' && isPersistent(index),
    );
    boundIndexes.set(
      scan,
      usable.map((index) => bindIndex(index, scan)),
    );
  }
  return boundIndexes.get(scan)!;
}

function bindIndex(index: IndexInfo, { collection, variable }: ScanNode): BoundIndex {
  const predicates = new Map<string, Expression>();
  const fields = index.paths.map((path): Field => {
    if (path.expression !== undefined) {
      const { predicate, value } = splitIndexKey(
        bindRowExpression(path.expression, variable, collection.columns).key,
      );
      if (predicate !== undefined) predicates.set(printOf(predicate), asFilter(predicate));
      return { steps: [], expandAfter: path.expandAfter, subject: value };
    }
    const tokens = collection.encryption && tokensAt(collection, path);
    const plain =
      tokens === undefined ? path : { steps: [tokens.attribute], search: tokens.search };
    return { ...plain, subject: attribute(reference(variable, span), plain.steps) };
  });
  const [first, ...more] = predicates.values();
  return { index, fields, predicate: first && more.reduce((a, b) => binary('&&', a, b), first) };
}

/**
 * Returns the narrowest range for the conditions, or undefined if the index may lack some of the rows.
 *
 * @param maySkip Whether to pass over one field without a condition, for a skip scan.
 */
export function matchIndex(
  bound: BoundIndex,
  conditions: readonly Condition[],
  request: PathRequest,
  maySkip = false,
): IndexMatch | undefined {
  const used: Condition[] = [];
  const equal: IndexRangePlan['equal'][number][] = [];
  let skipped: number | undefined;
  let [lower, upper]: (Condition | undefined)[] = [];
  for (const field of bound.fields) {
    const on = conditions.filter((condition) => isAbout(condition, field));
    const best = (...kinds: Condition['kind'][]): Condition | undefined =>
      narrowest(
        on.filter(
          ({ kind, onlyFor }) =>
            kinds.includes(kind) &&
            (!lower || lower.value.type === 'Null' || lower.onlyFor === onlyFor),
        ),
        request,
      );
    const list = on.find(({ kind }) => kind === 'equal') ?? best('contains', 'in');
    // `== null` is also the bound `<= null`, so together with a lower bound the range is empty.
    if (list?.kind === 'equal' && list.value.type === 'Null' && field.search === undefined)
      lower = on.find(({ kind, exact }) => kind === 'lower' && exact);
    if (lower !== undefined) {
      upper = { ...list!, kind: 'upper', inclusive: true };
      used.push(lower, upper);
      break;
    }
    if (list !== undefined) {
      used.push(list);
      equal.push({ value: list.value, many: list.kind === 'in' });
      continue;
    }
    if (field.expandAfter !== undefined || field.search === 'equality') break;
    if (maySkip && skipped === undefined) {
      skipped = equal.push({ value: { type: 'Null', span }, many: false }) - 1;
      continue;
    }
    lower = best('lower');
    upper = best('upper');
    used.push(...[lower, upper].filter((each) => each !== undefined));
    break;
  }
  if (!holdsAllRows(bound, equal.length, conditions, request)) return undefined;
  const { index, fields } = bound;
  const isUnique =
    index.unique &&
    skipped === undefined &&
    fields.every(
      (field, i) =>
        equal[i]?.many === false &&
        (!hasDistinctNulls(index) || isNeverNull(field, conditions, request)),
    );
  return {
    ...bound,
    isUnique,
    used,
    range: { index: bound.index, equal, skipped, lower: boundOf(lower), upper: boundOf(upper) },
  };
}

function narrowest(
  conditions: readonly Condition[],
  { scan, context }: PathRequest,
): Condition | undefined {
  // `!= null` is the weakest bound.
  const candidates = conditions.filter(({ value }) => value.type !== 'Null').slice(0, 8);
  if (candidates.length < 2) return candidates[0] ?? conditions[0];
  const shares = candidates.map((each) =>
    context.estimator.selectivity([filterOf(each)], scan.variable),
  );
  return candidates[shares.indexOf(Math.min(...shares))];
}

function isAbout(condition: Condition, { subject, steps, expandAfter }: Field): boolean {
  if (expandAfter === undefined)
    return condition.kind !== 'contains' && sameExpression(condition.subject, subject);
  return (
    condition.kind === 'contains' &&
    sameSteps(condition.steps, steps.slice(0, expandAfter)) &&
    sameSteps(condition.elementSteps, steps.slice(expandAfter))
  );
}

function boundOf(condition: Condition | undefined): RangeBound | undefined {
  return condition && { value: condition.value, inclusive: condition.inclusive };
}

/**
 * A sparse index omits rows with a null in any field, an array index those without that array, and a partial index
 * those that fail its predicate.
 */
function holdsAllRows(
  { index, fields, predicate }: BoundIndex,
  equalFields: number,
  conditions: readonly Condition[],
  request: PathRequest,
): boolean {
  return (
    fields.every(({ expandAfter }, i) => expandAfter === undefined || i < equalFields) &&
    (!index.sparse || fields.every((field) => isNeverNull(field, conditions, request))) &&
    (predicate === undefined || implies(request.filters, predicate, request))
  );
}

function isNeverNull(
  field: Field,
  conditions: readonly Condition[],
  { scan, context }: PathRequest,
): boolean {
  return (
    (field.expandAfter === undefined && isNotNullColumn(field.subject, scan)) ||
    someExcludesNull(
      conditions.filter((each) => isAbout(each, field)),
      context.parameters,
    )
  );
}

export interface OrderMatch {
  /** See `AccessPath`. */
  readonly sorted: number;
  readonly order: readonly FieldOrder[];
}

/** Finds the sort keys that a range can deliver. `conditions` must hold for all rows of the scan. */
export function matchOrder(
  { fields, range, used }: IndexMatch,
  conditions: readonly Condition[],
  request: PathRequest,
): OrderMatch | undefined {
  const { scan, order: { keys = [] } = {} } = request;
  if (range.skipped !== undefined || used.some(({ onlyFor }) => onlyFor !== undefined))
    return undefined;
  const isKey = ({ equivalents }: OrderKey, subject: Expression): boolean =>
    equivalents.some((each) => sameExpression(each, subject));
  const determined = conditions
    .filter(({ kind }) => kind === 'equal')
    .map(({ subject }) => subject);
  const isDetermined = (key: OrderKey): boolean => {
    const column = enumKeyOf(key.expression)?.column ?? key.expression;
    if (determined.some((subject) => isKey(key, subject) || sameExpression(column, subject)))
      return true;
    const columns = determined
      .filter((each) => isNotNullColumn(each, scan))
      .map((each) => asAccess(each)?.steps[0]);
    const isOwn = rowVariablesOf(key.expression).join() === scan.variable;
    return isOwn ? isUniqueOnFields(scan.collection, columns) : isKnown(key.expression, request);
  };
  const order: (FieldOrder | undefined)[] = [];
  let sorted = 0;
  for (let i = 0; ; i++) {
    while (sorted < keys.length && isDetermined(keys[sorted]!)) sorted++;
    const [field, key] = [fields[i], keys[sorted]];
    if (field === undefined || key === undefined) break;
    if (range.equal[i]?.many === false) continue;
    const listed = i < range.equal.length ? enumKeyOf(key.expression) : undefined;
    const labels =
      listed && sameExpression(listed.column, field.subject) ? listed.labels : undefined;
    if ((field.expandAfter ?? field.search) !== undefined || !(labels ?? isKey(key, field.subject)))
      break;
    const isNullLargest = key.isNullLargest && !isNeverNull(field, conditions, request);
    order[i] = { descending: key.descending, isNullLargest, labels };
    determined.push(field.subject);
  }
  const any = {
    descending: order.find((each) => each !== undefined)?.descending === true,
    isNullLargest: false,
  };
  if (sorted === 0 || (order.length === 0 && sorted < keys.length)) return undefined;
  return { sorted, order: Array.from(order, (each) => each ?? any) };
}
