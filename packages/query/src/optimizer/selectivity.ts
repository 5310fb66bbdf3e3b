import { isThemisError, type Value } from '@themisdb/base';
import { compileExpression, truthy } from '../expression/index.ts';
import { makeFoldingContext } from '../expression/code.ts';
import { asAccess } from '../plan/attribute-access.ts';
import type { Expression } from '../plan/expression.ts';
import type { ScanNode } from '../plan/node.ts';
import { variablesOf } from '../plan/variables.ts';
import { distinctFromSample, isUniqueOnFields, listLengthOf, selectivityOf } from './cost.ts';
import type { RuleContext } from './rule.ts';

/**
 * Estimates the selectivity of the conditions of a join. It evaluates conditions and join keys on a random sample of a
 * collection if it has one, and otherwise uses the statistics of indexes.
 */
export class Selectivity {
  readonly #context: RuleContext;
  readonly #scans: ReadonlyMap<string, ScanNode>;
  readonly #rows: ReadonlyMap<string, number>;
  readonly #samples: ReadonlyMap<string, readonly Value[] | undefined>;

  /** All maps are by loop variable. `rows` also has the loops that are not scans. */
  constructor(
    context: RuleContext,
    scans: ReadonlyMap<string, ScanNode>,
    rows: ReadonlyMap<string, number>,
    samples: ReadonlyMap<string, readonly Value[] | undefined>,
  ) {
    this.#context = context;
    this.#scans = scans;
    this.#rows = rows;
    this.#samples = samples;
  }

  of(condition: Expression): number {
    const results = this.#onSample(condition);
    const passing = results?.filter(truthy).length ?? 0;
    if (passing > 0) return passing / results!.length;
    const guessed = this.#guess(condition);
    return results === undefined ? guessed : Math.min(guessed, 0.5 / results.length);
  }

  /** The selectivity of all these conditions on one loop variable, which may be correlated, as two bounds of a range are. */
  ofAll(conditions: readonly Expression[]): number {
    const results = conditions.map((condition) => this.#onSample(condition));
    const sampled = results.filter((each) => each !== undefined);
    const passing =
      sampled[0]?.filter((_, i) => sampled.every((each) => truthy(each[i]!))).length ?? 0;
    const rest = passing === 0 ? conditions : conditions.filter((_, i) => results[i] === undefined);
    return rest.reduce(
      (share, each) => share * this.of(each),
      passing === 0 ? 1 : passing / sampled[0]!.length,
    );
  }

  #guess(condition: Expression): number {
    if (condition.type === 'Binary' && condition.operator === 'IN') {
      const count = this.#distinct(condition.left);
      const length = listLengthOf(condition.right, this.#context.statistics);
      if (count !== undefined) return Math.min(1, length / Math.max(1, count));
    }
    if (
      condition.type !== 'Binary' ||
      condition.operator !== '==' ||
      condition.right.type === 'Null'
    )
      return selectivityOf(condition);
    const counts = [condition.left, condition.right].flatMap((side) => this.#distinct(side) ?? []);
    return counts.length === 0 ? selectivityOf(condition) : 1 / Math.max(1, ...counts);
  }

  /** The number of distinct values of an expression of one loop variable. */
  #distinct(expression: Expression): number | undefined {
    const variable = onlyVariableOf(expression);
    const rows = variable === undefined ? undefined : this.#rows.get(variable);
    if (rows === undefined) return undefined;
    const collection = this.#scans.get(variable!)?.collection;
    const field = asAccess(expression)?.steps.join('.');
    if (collection !== undefined && isUniqueOnFields(collection, [field])) return rows;
    const values = this.#onSample(expression);
    if (values !== undefined) return distinctFromSample(values, rows);
    const index = collection?.indexes.find(
      ({ fields }) => fields.length === 1 && fields[0] === field,
    );
    if (index === undefined) return Math.min(rows, Math.max(10, rows / 10));
    const { entries, selectivity } = this.#context.statistics.indexStatistics(index);
    return entries * selectivity;
  }

  /** Evaluates an expression of one loop variable for each sampled entity. */
  #onSample(expression: Expression): readonly Value[] | undefined {
    const variable = onlyVariableOf(expression);
    const sample = variable === undefined ? undefined : this.#samples.get(variable);
    if (sample === undefined || sample.length === 0) return undefined;
    const names = [...variablesOf(expression)];
    const row = names.map((name) =>
      name === variable ? null : (this.#context.param(name.slice(1)) ?? null),
    );
    let registers = names.length;
    try {
      const evaluate = compileExpression(expression, {
        register: (name) => (names.includes(name) ? names.indexOf(name) : undefined),
        projection: () => undefined,
        hoisted: () => undefined,
        allocate: () => registers++,
        bind: () => undefined,
      });
      // One budget for the whole sample keeps planning short.
      const context = makeFoldingContext(sample.length * 200);
      return sample.map((entity) => evaluate(row.with(names.indexOf(variable!), entity), context));
    } catch (error) {
      if (isThemisError(error) || (error as Error).name === 'NotFoldable') return undefined;
      throw error;
    }
  }
}

function onlyVariableOf(expression: Expression): string | undefined {
  const names = [...variablesOf(expression)].filter((name) => !name.startsWith('@'));
  return names.length === 1 ? names[0] : undefined;
}
