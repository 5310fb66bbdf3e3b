import { isArray, isObject, thresholds, type Value } from '@themisdb/base';
import { truthy, isMovable, operandsOf, arrayElements } from '@themisdb/expression';
import { asAccess } from '../../plan/attribute-access.ts';
import { reference } from '../../plan/build.ts';
import { emptinessTest } from '../../plan/emptiness-test.ts';
import type { Expression } from '../../plan/expression.ts';
import type { Pipeline, ScanNode } from '../../plan/node.ts';
import { conjuncts, disjuncts, substitute } from '../../plan/rewrite.ts';
import { printOf } from '../../plan/show.ts';
import { eachNode } from '../../plan/strategy.ts';
import { Usage } from '../../plan/usage.ts';
import { rowVariablesOf, variablesOf } from '../../plan/variables.ts';
import { operatorOf, type Condition } from '../condition.ts';
import { shares } from '../cost-factors.ts';
import { isUniqueOnFields, listLengthOf, selectivityOf } from '../cost.ts';
import { scanConditions } from '../implied-conditions.ts';
import type { RuleContext } from '../rule.ts';
import { Distribution, unseenShare } from './distribution.ts';
import { compileForPlanning } from './evaluate.ts';
import type { Known } from './parameters.ts';
import type { Sample } from './samples.ts';

/** With fewer matches in the sample, the statistics of the single attributes are more precise. */
const matchesMin = 3;
// These bound the time that estimates take.
const evaluationsMax = 300;
const filtersMax = 16;
const printLengthMax = 4000;
const listedValuesMax = 16;
const sampledKeysMax = 10_000;
const commonKeysMax = 500;

/**
 * Estimates selectivities and numbers of distinct values. The filters on one collection are evaluated together on its
 * sample, which accounts for correlations and works for any function. Rarer matches are estimated from the most common
 * values and histograms, which also decide whether a plan suits other parameters.
 */
export class Estimator {
  readonly #context: RuleContext;
  readonly #scans = new Map<string, ScanNode>();
  /** The rows of derived tables, and the lengths of subqueries' arrays, by variable. */
  readonly sizes: Map<string, number> = new Map();
  readonly #evaluated = new Map<string, readonly Value[] | undefined>();
  readonly #conditions = new Map<string, Map<Expression, readonly Condition[]>>();
  #isSampling = false;

  constructor(context: RuleContext) {
    this.#context = context;
  }

  /** Makes the scans of a pipeline known. */
  declare(pipeline: Pipeline): void {
    for (const node of eachNode(pipeline)) {
      if (node.type !== 'scan') continue;
      this.#scans.set(node.variable, node);
      this.#isSampling ||= this.count(node) >= thresholds.sampledRowsMin;
    }
  }

  count({ collection }: ScanNode): number {
    return this.#context.statistics.approximateCount(collection);
  }

  /** Like `scanConditions`, but returns the same objects each time. */
  conditions(filter: Expression, scan: ScanNode): readonly Condition[] {
    let known = this.#conditions.get(scan.variable);
    if (known === undefined) this.#conditions.set(scan.variable, (known = new Map()));
    if (!known.has(filter))
      known.set(filter, scanConditions(filter, scan, this.#context.parameters));
    return known.get(filter)!;
  }

  /** Whether a sample has the values of this expression of one scanned variable. */
  isSampled(expression: Expression): boolean {
    return this.#sampleFor(expression) !== undefined;
  }

  /** The share of the rows that pass all filters. `variable` is the loop that they follow, if any. */
  selectivity(all: readonly Expression[], variable?: string): number {
    const filters = all.slice(0, filtersMax);
    const scan = this.#scans.get(variable ?? '');
    const isLocal = (filter: Expression): boolean =>
      rowVariablesOf(filter).join() === scan?.variable;
    const others = filters.filter((filter) => !isLocal(filter));
    const keys = others.filter((each) => each.type === 'Binary' && each.operator === '==');
    const shareOf = (some: readonly Expression[]): number =>
      product(some.map((each) => this.#guess(each, variable)));
    // Several equalities between two tables usually follow one foreign key, so each row of the larger has a match.
    const sizes = [...new Set(keys.flatMap(rowVariablesOf))].map(
      (name) => this.#sizeOf(name) ?? Infinity,
    );
    const floor = keys.length > 1 && sizes.length === 2 ? 1 / Math.max(1, Math.min(...sizes)) : 0;
    return (
      (scan === undefined ? 1 : this.#ofLocal(filters.filter(isLocal), scan)) *
      Math.max(floor, shareOf(keys)) *
      shareOf(others.filter((each) => !keys.includes(each)))
    );
  }

  /** The number of distinct values of an expression of one scanned variable, if it is known. */
  distinct(expression: Expression): number | undefined {
    const scan = this.#scanOf(expression);
    if (scan === undefined) return undefined;
    const field = asAccess(expression)?.steps.join('.');
    if (isUniqueOnFields(scan.collection, [field])) return this.count(scan);
    const index = scan.collection.indexes.find(
      ({ fields }) => fields.length === 1 && fields[0] === field,
    );
    // An index has seen all values, whereas a sample misses most of the rare ones.
    const known = index && this.#context.statistics.indexStatistics(index);
    if (known !== undefined && known.entries > 0 && known.inMemory === undefined)
      return known.entries * known.selectivity;
    return this.#distribution(expression)?.distinct;
  }

  /** For an array of a GIN index's keys: the share of the rows that has each of the most common keys. */
  keyShares(keys: Expression): ReadonlyMap<Value, number> | undefined {
    const sample = this.#sampleFor(keys);
    if (sample === undefined) return undefined;
    const { variable } = this.#scanOf(keys)!;
    const name = printOf(substitute(keys, variable, reference('row', keys.span)));
    if (!sample.keyShares.has(name)) {
      const [evaluate, counts] = [compileForPlanning(keys, [variable]), new Map<Value, number>()];
      let rows = 0;
      for (let seen = 0; rows < sample.entities.length && seen < sampledKeysMax; rows++)
        for (const key of new Set(evaluate([[sample.entities[rows]!]], 0)?.flat())) {
          counts.set(key, (counts.get(key) ?? 0) + 1);
          seen++;
        }
      const common = [...counts]
        .filter(([, count]) => count > 1)
        .sort((a, b) => b[1] - a[1])
        .slice(0, commonKeysMax);
      sample.keyShares.set(name, new Map(common.map(([key, count]) => [key, count / rows])));
    }
    return sample.keyShares.get(name);
  }

  /** The number of groups that `rows` rows form. */
  groups(keys: readonly Expression[], rows: number): number {
    const counts = keys
      .slice(0, filtersMax)
      .map((key) => this.distinct(key) ?? Math.max(1, rows * shares.groups));
    return Math.max(1, Math.min(rows, product(counts)));
  }

  listLength(list: Expression): number {
    const inner =
      operandsOf(list, 'keys')[1] ??
      operandsOf(list, arrayElements)[0] ??
      (list.type === 'Expansion' ? list.source : undefined);
    if (inner !== undefined) return this.listLength(inner);
    const [texts] = operandsOf(list, 'values with text');
    if (texts !== undefined)
      return this.#context.parameters.estimate('length', [texts], lengthOr.bind(undefined, 1));
    const assumed = listLengthOf(list);
    if (list.type !== 'Reference') return assumed;
    return (
      this.sizes.get(list.name) ??
      this.#context.parameters.estimate('length', [list], lengthOr.bind(undefined, assumed))
    );
  }

  /** Whether the filters are nothing but equalities on the columns of a composite unique key. */
  #namesOneRow(filters: readonly Expression[], scan: ScanNode): boolean {
    const fields = filters.map((filter) => {
      const [first] = this.conditions(filter, scan);
      return first?.kind === 'equal' && first.exact ? first.steps.join('.') : undefined;
    });
    const isNeeded = (_: unknown, i: number): boolean =>
      !isUniqueOnFields(scan.collection, fields.toSpliced(i, 1));
    return fields.length > 1 && isUniqueOnFields(scan.collection, fields) && fields.every(isNeeded);
  }

  #ofLocal(filters: readonly Expression[], scan: ScanNode): number {
    // An estimate for each value would make the plan of a list of such keys unfit for almost any other list.
    if (this.#namesOneRow(filters, scan)) return 1 / Math.max(1, this.count(scan));
    const independent = this.#ofIndependent(filters, scan);
    const results = filters.map((filter) => this.#onSample(filter));
    const sampled = results.filter((each) => each !== undefined);
    const n = sampled[0]?.length;
    if (n === undefined) return independent;
    let matches = 0;
    for (let i = 0; i < n; i++) if (sampled.every((each) => truthy(each[i]!))) matches++;
    const rest = this.#ofIndependent(
      filters.filter((_, i) => results[i] === undefined),
      scan,
    );
    const unseen = unseenShare(n, this.count(scan));
    if (matches >= matchesMin || n >= this.count(scan)) return rest * Math.max(unseen, matches / n);
    // An estimate that the sample contradicts has missed a correlation.
    return independent <= (rest * (matches + 1)) / n
      ? independent
      : rest * Math.max(unseen, matches / n);
  }

  /** Multiplies the selectivities of the attributes. */
  #ofIndependent(filters: readonly Expression[], scan: ScanNode): number {
    const bySubject = new Map<Distribution, Condition[]>();
    let share = 1;
    for (const filter of filters) {
      const all = this.conditions(filter, scan);
      const conditions = all.filter(({ subject }) => subject === all[0]!.subject);
      const isKnown = ({ value }: Condition): boolean =>
        this.#context.parameters.peek(value) !== undefined;
      const [first] = conditions;
      const distribution =
        first && conditions.every(isKnown)
          ? this.#distribution(first.subject, first.kind === 'contains')
          : undefined;
      if (distribution === undefined) share *= this.#guess(filter, scan.variable);
      else bySubject.set(distribution, [...(bySubject.get(distribution) ?? []), ...conditions]);
    }
    const count = Math.max(1, this.count(scan));
    for (const [distribution, conditions] of bySubject) {
      const { subject } = conditions[0]!;
      const least = unseenShare(this.#sampleFor(subject)!.entities.length, count);
      const rows = this.#context.parameters.estimate(
        `${printOf(subject)} ${conditions.map(operatorOf).join()}`,
        conditions.map(({ value }) => value),
        rowsMatching.bind(undefined, { distribution, conditions, count, least }),
      );
      share *= rows / count;
    }
    return share;
  }

  #guess(filter: Expression, variable: string | undefined): number {
    // Such a filter passes all rows or none, and the plan matters only in the first case.
    if (rowVariablesOf(filter).length === 0) return 1;
    if (filter.type !== 'Binary') return isMovable(filter) ? shares.other : 1;
    // An EXISTS that could not become a join passes the same rows as that join.
    const test = emptinessTest(filter);
    const matches = test && this.sizes.get(test.array);
    if (matches !== undefined) return shareMatching(test!.isEmpty ? 'anti' : 'semi', matches);
    const { operator, left, right } = filter;
    if (operator === '||') {
      const sides = disjuncts(filter);
      const some = sides
        .slice(0, filtersMax)
        .map((side) => 1 - this.selectivity(conjuncts(side), variable));
      return 1 - product(some) ** (sides.length / some.length);
    }
    const [subject, list] = operator === 'IN' ? [left, right] : operandsOf(left, 'in');
    if (list !== undefined) {
      const share = Math.min(
        1,
        this.listLength(list) / Math.max(1, this.distinct(subject!) ?? 1 / shares.equality),
      );
      return operator === 'IN' ? share : Math.max(shares.equality, 1 - share);
    }
    if (operator !== '==' || right.type === 'Null') return selectivityOf(filter);
    const counts = [left, right].flatMap((side) => this.distinct(side) ?? []);
    const sizes = rowVariablesOf(filter).flatMap((name) => this.#sizeOf(name) ?? []);
    if (counts.length > 0) return 1 / Math.max(1, ...counts);
    return sizes.length < 2 ? shares.equality : 1 / Math.max(1, Math.min(...sizes));
  }

  #sizeOf(variable: string): number | undefined {
    const scan = this.#scans.get(variable);
    return scan === undefined ? this.sizes.get(variable) : this.count(scan);
  }

  #scanOf(expression: Expression): ScanNode | undefined {
    return this.#scans.get(rowVariablesOf(expression).join());
  }

  #sampleFor(expression: Expression): Sample | undefined {
    const scan = this.#scanOf(expression);
    if (!this.#isSampling || scan === undefined || scan.collection.model === 'timeseries')
      return undefined;
    const sample = this.#context.statistics.sample?.(scan.collection);
    if (sample === undefined || sample.entities.length === 0) return undefined;
    const usage = new Usage(scan.variable);
    usage.add(expression);
    const isOmitted = usage.whole
      ? sample.omitted.size > 0
      : usage.paths.some(([name]) => sample.omitted.has(name!));
    return isOmitted ? undefined : sample;
  }

  #distribution(expression: Expression, ofElements = false): Distribution | undefined {
    const sample = this.#sampleFor(expression);
    if (sample === undefined) return undefined;
    const { variable } = this.#scanOf(expression)!;
    const key = `${ofElements} ${printOf(substitute(expression, variable, reference('row', expression.span)))}`;
    let distribution = sample.distributions.get(key);
    if (distribution !== undefined) return distribution;
    const values = this.#onSample(expression)?.map((value, i) =>
      ofElements && isArray(value) ? (value[i % value.length] ?? null) : value,
    );
    distribution =
      values && new Distribution(values, Math.max(1, sample.total ?? sample.stamp.count));
    if (variablesOf(expression).size === 1) sample.distributions.set(key, distribution);
    return distribution;
  }

  /** Evaluates an expression of one scanned variable for each sampled entity. */
  #onSample(expression: Expression): readonly Value[] | undefined {
    const sample = this.#sampleFor(expression);
    if (sample === undefined) return undefined;
    const print = printOf(expression);
    if (
      this.#evaluated.has(print) ||
      this.#evaluated.size >= evaluationsMax ||
      print.length > printLengthMax
    )
      return this.#evaluated.get(print);
    const { parameters } = this.#context;
    const names = [...variablesOf(expression)];
    const at = names.findIndex((name) => !name.startsWith('@'));
    const row = names.map((name) => parameters.get(name.slice(1)) ?? null);
    const rows = sample.entities.map((entity) => row.with(at, entity));
    const values = compileForPlanning(expression, names)(rows, parameters.clock.nowMs());
    this.#evaluated.set(print, values);
    return values;
  }
}

/** The share of the outer rows that pass a join, if each is expected to have this many matches. */
export function shareMatching(kind: 'semi' | 'anti', matches: number): number {
  const matched = Math.min(1, matches);
  return kind === 'semi' ? matched : Math.max(shares.equality, 1 - matched);
}

function product(factors: readonly number[]): number {
  return factors.reduce((all, factor) => all * factor, 1);
}

function lengthOr(otherwise: number, [list]: readonly Known[]): number {
  // The object comes from `ValueList.asParameter`.
  const length = isArray(list) ? list.length : isObject(list) && list['length'];
  return typeof length === 'number' && length >= 0 ? length : otherwise;
}

/** Conditions on one subject. A cached plan keeps this, but not the sample. */
interface Restriction {
  readonly distribution: Distribution;
  readonly conditions: readonly Condition[];
  readonly count: number;
  /** The share of a range that lies within one bucket. */
  readonly least: number;
}

function rowsMatching(
  { distribution, conditions, count, least }: Restriction,
  values: readonly Known[],
): number {
  let [from, to, share] = [0, 1, 1];
  for (let i = 0; i < conditions.length; i++) {
    const { kind, inclusive } = conditions[i]!;
    const value = values[i];
    if (value === undefined) continue;
    if (kind === 'lower') from = Math.max(from, distribution.below(value, !inclusive));
    else if (kind === 'upper') to = Math.min(to, distribution.below(value, inclusive));
    else if (kind !== 'in') share = Math.min(share, distribution.equalTo(value));
    else if (isArray(value)) {
      const some = value.slice(0, listedValuesMax);
      const sum = some.reduce<number>((all, each) => all + distribution.equalTo(each), 0);
      share = Math.min(share, (sum * value.length) / Math.max(1, some.length));
    }
  }
  return count * Math.min(share, Math.max(least, to - from));
}
