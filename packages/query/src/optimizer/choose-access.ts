import {
  isPersistent,
  tokensAt,
  type IndexedTokens,
  type AttributePath,
  type IndexInfo,
} from '@themisdb/storage';
import { shardKeyPosition } from '@themisdb/models';
import { typedCallNames } from '../expression/typed-call.ts';
import type { Expression } from '../plan/expression.ts';
import { sameSteps } from '../plan/attribute-access.ts';
import { excludesNull, type Condition } from './condition.ts';
import { estimateAccess } from './cost.ts';
import { plannedPaths } from './indexed-expressions.ts';
import type {
  EqualBound,
  IndexAccess,
  IndexRangePlan,
  PrimaryAccess,
  RangeBound,
  ScanNode,
} from '../plan/node.ts';
import { conjuncts } from '../plan/rewrite.ts';
import type { RuleContext } from './rule.ts';
import { disjuncts } from './rules/replace-or-with-in.ts';
import { scanConditions } from './token-conditions.ts';
import { usesGlobalIndex } from '../plan/route.ts';

/** A candidate access path for a scan, as an alternative to a full scan. */
export interface AccessChoice {
  readonly access: PrimaryAccess | IndexAccess;
  /** Filters that the access path guarantees. */
  readonly covered: readonly Expression[];
  /** Work per outer row. */
  readonly cost: number;
}

/** Enumerates the access paths for the filters: by primary key, by one index, or by an index union for an OR. */
export function accessChoices(
  scan: ScanNode,
  filters: readonly Expression[],
  context: RuleContext,
): AccessChoice[] {
  const conditions = filters.flatMap((filter) => scanConditions(filter, scan));
  const choices = primaryChoices(
    scan,
    [...conditions, ...keyConditions(scan, conditions)],
    context,
  );
  if (!context.indexesReadable || scan.hint?.disable === true) return choices;
  for (const index of usableIndexes(scan)) {
    const match = matchIndex(scan, index, conditions, context);
    if (match !== undefined) choices.push(singleChoice(scan, match, context));
  }
  for (const filter of filters) {
    const union = unionChoice(scan, filter, conditions, context);
    if (union !== undefined) choices.push(union);
  }
  return choices;
}

/** The cheapest choice. The first one wins a tie. */
export function cheapest(choices: readonly AccessChoice[]): AccessChoice | undefined {
  let best: AccessChoice | undefined;
  for (const choice of choices) if (best === undefined || choice.cost < best.cost) best = choice;
  return best;
}

function usableIndexes(scan: ScanNode): readonly IndexInfo[] {
  return scan.collection.indexes.filter((index) => index.state === 'ready' && isPersistent(index));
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
  const operands: Expression[] = [
    { type: 'String', span, value: first.kind === 'in' ? 'keys' : 'key' },
    { type: 'Number', span, value: shardKeyPosition(collection) },
    ...bound.map((each) => each!.value),
  ];
  const value: Expression = {
    type: 'FunctionCall',
    span,
    name: typedCallNames.immutable,
    arguments: operands,
  };
  return [{ ...first, steps: ['_key'], value }];
}

function primaryChoices(
  scan: ScanNode,
  conditions: readonly Condition[],
  context: RuleContext,
): AccessChoice[] {
  return conditions.flatMap((condition): AccessChoice[] => {
    const [attribute] = condition.steps;
    if (condition.steps.length !== 1) return [];
    if (attribute !== '_key' && attribute !== '_id' && attribute !== '_urn') return [];
    if (condition.kind !== 'equal' && condition.kind !== 'in') return [];
    const many = condition.kind === 'in';
    const access: PrimaryAccess = { type: 'primary', attribute, value: condition.value, many };
    const { cost } = estimateAccess(access, scan, context.statistics);
    // Different keys can map to the same uuid (if they differ in case), so the filter is rechecked.
    return [{ access, covered: [], cost }];
  });
}

/** The result of matching conditions against one index. */
interface Match {
  readonly range: IndexRangePlan;
  readonly used: readonly Condition[];
  /**
   * Whether the index is on an encrypted attribute and stores the same search token for different
   * values. A scan can then return false positives and duplicates.
   */
  readonly isLossy: boolean;
}

/**
 * One field of an index. It holds an attribute's values or, if the attribute is encrypted, search tokens
 * (keyed hashes) of the values.
 */
interface IndexedPath extends AttributePath {
  readonly search?: IndexedTokens['search'];
}

/** The index's paths, in the form that conditions use. */
function pathsOf({ collection }: ScanNode, index: IndexInfo): readonly IndexedPath[] {
  const paths = plannedPaths(index);
  if (collection.encryption === undefined) return paths;
  return paths.map((path) => {
    const tokens = tokensAt(collection, path);
    return tokens === undefined ? path : { steps: [tokens.attribute], search: tokens.search };
  });
}

function matchIndex(
  scan: ScanNode,
  index: IndexInfo,
  conditions: readonly Condition[],
  context: RuleContext,
): Match | undefined {
  const used: Condition[] = [];
  const equal: EqualBound[] = [];
  let lower: Condition | undefined;
  let upper: Condition | undefined;
  const paths = pathsOf(scan, index);
  for (const path of paths) {
    const on = conditions.filter((condition) => isAbout(condition, path));
    const exact = on.find(({ kind }) => kind === 'equal' || kind === 'contains');
    const list = exact ?? on.find(({ kind }) => kind === 'in');
    if (list !== undefined) {
      used.push(list);
      equal.push({ value: list.value, many: list.kind === 'in' });
      continue;
    }
    if (path.expandAfter !== undefined || path.search === 'equality') break;
    // `!= null` is the weakest lower bound.
    const lowers = on.filter(({ kind }) => kind === 'lower');
    lower = lowers.find(({ value }) => value.type !== 'Null') ?? lowers[0];
    upper = on.find(({ kind }) => kind === 'upper');
    break;
  }
  if (lower !== undefined) used.push(lower);
  if (upper !== undefined) used.push(upper);
  if (used.length === 0 || !holdsAllRows(scan, index, paths, equal.length, conditions, context))
    return undefined;
  return {
    range: { index, equal, lower: boundOf(lower), upper: boundOf(upper) },
    used,
    isLossy: paths.some(({ search }) => search === 'prefix' || search === 'range'),
  };
}

function isAbout(condition: Condition, path: AttributePath): boolean {
  if (path.expandAfter === undefined) {
    return condition.kind !== 'contains' && sameSteps(condition.steps, path.steps);
  }
  return (
    condition.kind === 'contains' &&
    sameSteps(condition.steps, path.steps.slice(0, path.expandAfter)) &&
    sameSteps(condition.elementSteps, path.steps.slice(path.expandAfter))
  );
}

function boundOf(condition: Condition | undefined): RangeBound | undefined {
  return condition && { value: condition.value, inclusive: condition.inclusive };
}

/**
 * Whether the index has an entry for every row that can satisfy the conditions. A sparse index omits rows with a null
 * in any field, and an array index omits rows without that array.
 */
function holdsAllRows(
  { collection }: ScanNode,
  { sparse }: IndexInfo,
  paths: readonly IndexedPath[],
  equalFields: number,
  conditions: readonly Condition[],
  context: RuleContext,
): boolean {
  return paths.every((path, i) => {
    if (path.expandAfter !== undefined && i >= equalFields) return false;
    if (!sparse || isNotNull(collection, path)) return true;
    return conditions.some(
      (condition) => isAbout(condition, path) && excludesNull(condition, (n) => context.param(n)),
    );
  });
}

/** Whether a path names a column that is declared NOT NULL. */
export function isNotNull({ columns }: ScanNode['collection'], { steps }: AttributePath): boolean {
  return steps.length === 1 && columns?.find(({ name }) => name === steps[0])?.notNull === true;
}

/**
 * The factor by which the cost of a global index is reduced. It makes the optimizer prefer a global
 * index to a local index of similar selectivity, because a local index must be searched on every shard.
 */
const globalCostShare = 0.5;

function singleChoice(scan: ScanNode, match: Match, context: RuleContext): AccessChoice {
  const access: IndexAccess = {
    type: 'index',
    ranges: [match.range],
    reverse: false,
    covering: false,
    deduplicate: match.isLossy,
  };
  const { cost } = estimateAccess(access, scan, context.statistics);
  const share = context.shards > 1 && usesGlobalIndex(access) ? globalCostShare : 1;
  return { access, covered: match.isLossy ? [] : coveredFilters(match.used), cost: cost * share };
}

/** The filters whose conditions are all guaranteed by the index. */
function coveredFilters(used: readonly Condition[]): Expression[] {
  return [...new Set(used.filter(({ exact }) => exact).map(({ source }) => source))];
}

/** An index union for an OR: one range per disjunct, with deduplication. Every disjunct must be indexable. */
function unionChoice(
  scan: ScanNode,
  filter: Expression,
  others: readonly Condition[],
  context: RuleContext,
): AccessChoice | undefined {
  const sides = disjuncts(filter);
  if (sides.length < 2) return undefined;
  const ranges: IndexRangePlan[] = [];
  for (const side of sides) {
    const own = conjuncts(side).flatMap((part) => scanConditions(part, scan));
    const matches = usableIndexes(scan).flatMap((index) => {
      const match = matchIndex(scan, index, [...own, ...others], context);
      return match !== undefined && match.used.some((used) => own.includes(used)) ? [match] : [];
    });
    const best = cheapest(matches.map((match) => singleChoice(scan, match, context)));
    if (best === undefined) return undefined;
    ranges.push(...(best.access as IndexAccess).ranges);
  }
  const access: IndexAccess = {
    type: 'index',
    ranges,
    reverse: false,
    covering: false,
    deduplicate: true,
  };
  const { cost } = estimateAccess(access, scan, context.statistics);
  return { access, covered: [], cost };
}
