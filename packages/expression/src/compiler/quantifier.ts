import { isArray, thresholds, type Value, type Steps } from '@themisdb/base';
import type { ArrayComparison, Quantifier, Satisfies } from '../tree/expression.ts';
import { dynamicCode, foldedCode, type Code, type Compiler } from './code.ts';
import { comparisonTest } from './compare.ts';
import type { EvaluationContext, Row } from '../runtime/contract.ts';
import { toInteger, truthy } from '../runtime/convert.ts';
import { includesValue } from '../runtime/list-search.ts';
import { rangeBounds } from '../runtime/range.ts';
import { resume, settle } from '../runtime/steps.ts';

/** The number of elements that must match for a quantified condition to be true. */
export interface MatchCount {
  readonly min: number;
  readonly max: number;
}

type Quantified = (row: Row, context: EvaluationContext, length: number) => Matches;

/** Counts matches, and stops as soon as the result is decided. */
class Matches {
  readonly min: number;
  readonly max: number;

  constructor(count: MatchCount) {
    this.min = count.min;
    this.max = count.max;
  }

  decide(
    values: readonly Value[],
    test: (value: Value) => boolean,
    context: EvaluationContext,
  ): boolean {
    // Skip the fast path when a paused expression is evaluated again, because that evaluation must not
    // depend on timing (see `runtime/steps.ts`).
    if (values.length <= thresholds.unpausedLengthMax && context.replayLog === undefined) {
      const decided = this.#continue({ values, test, at: 0, matches: 0 }, context);
      if (decided !== undefined) return decided;
    }
    return settle(this.#decideInSteps({ values, test, at: 0, matches: 0 }, context), context);
  }

  *#decideInSteps(counting: Counting, context: EvaluationContext): Steps<boolean> {
    for (;;) {
      try {
        const decided = this.#continue(counting, context);
        if (decided !== undefined) return decided;
        yield;
      } catch (error) {
        yield* resume(error, () => testNext(counting), context);
      }
    }
  }

  /** Tests elements until the result is decided. Returns undefined if the time slice ends first. */
  #continue(counting: Counting, context: EvaluationContext): boolean | undefined {
    const { length } = counting.values;
    for (;;) {
      const { matches } = counting;
      const left = length - counting.at;
      if (matches > this.max || matches + left < this.min) return false;
      if (matches >= this.min && matches + left <= this.max) return true;
      testNext(counting);
      if (context.work(2)) return undefined;
    }
  }
}

interface Counting {
  readonly values: readonly Value[];
  readonly test: (value: Value) => boolean;
  /** The element to test next. */
  at: number;
  matches: number;
}

/**
 * Tests one element. It changes nothing until the test has returned, so it can safely be run again if
 * the test pauses.
 */
function testNext(counting: Counting): void {
  if (counting.test(counting.values[counting.at]!)) counting.matches++;
  counting.at++;
}

export function compileQuantifier(node: Quantifier | undefined, compiler: Compiler): Quantified {
  const any = new Matches({ min: 1, max: Infinity });
  if (node === undefined) return () => any;
  switch (node.kind) {
    case 'ANY':
      return () => any;
    case 'ALL':
      return (_row, _context, length) => new Matches({ min: length, max: length });
    case 'NONE': {
      const none = new Matches({ min: 0, max: 0 });
      return () => none;
    }
    case 'AT LEAST':
    case 'COUNT':
      return compileCount(node, compiler);
  }
}

function compileCount(node: Quantifier, compiler: Compiler): Quantified {
  const count = node.count!;
  if (count.type === 'Range') {
    const from = compiler.compile(count.from).run;
    const to = compiler.compile(count.to).run;
    return (row, context) => {
      const bounds = rangeBounds(from(row, context), to(row, context));
      return new Matches({ min: bounds.from, max: bounds.to });
    };
  }
  const run = compiler.compile(count).run;
  const exact = node.kind === 'COUNT';
  return (row, context) => {
    const min = Math.max(0, toInteger(run(row, context)));
    return new Matches({ min, max: exact ? min : Infinity });
  };
}

/** Compiles an array comparison: `left ALL|ANY|NONE|AT LEAST (n) operator right`. */
export function compileArrayComparison(node: ArrayComparison, compiler: Compiler): Code {
  const left = compiler.compileList(node.left);
  const right = compiler.compile(node.right);
  const quantified = compileQuantifier(node.quantifier, compiler);
  const test = comparisonTest(node.operator);
  const searched = asSearch(node);
  const needsList = node.operator === 'IN' || node.operator === 'NOT IN';
  const run = (row: Row, context: EvaluationContext): boolean => {
    const values = left.run(row, context);
    const operand = right.run(row, context);
    if (!isArray(values) || (needsList && !isArray(operand))) return false;
    if (searched !== undefined) return includesValue(values, operand, context) === searched.found;
    const needed = quantified(row, context, values.length);
    const compare = (value: Value): boolean => test(value, operand, context);
    return needed.decide(values, compare, context);
  };
  const fixed = node.quantifier.count === undefined;
  return fixed ? foldedCode([left, right], run) : dynamicCode(run);
}

/** Recognizes comparisons that are plain membership tests, which can use the array's hash index. */
function asSearch({ quantifier, operator }: ArrayComparison): { found: boolean } | undefined {
  if (operator === '==' && quantifier.kind === 'ANY') return { found: true };
  if (operator === '==' && quantifier.kind === 'NONE') return { found: false };
  return operator === '!=' && quantifier.kind === 'ALL' ? { found: false } : undefined;
}

/** `ANY|ALL|NONE variable IN source SATISFIES condition`. A non-array source has no elements. */
export function compileSatisfies(node: Satisfies, compiler: Compiler): Code {
  const source = compiler.compile(node.source).run;
  const register = compiler.scope.allocate();
  const condition = compiler.withVariable(node.variable.name, register).compile(node.condition).run;
  const needed = compileQuantifier(
    { ...node, type: 'Quantifier', kind: node.quantifier, count: undefined },
    compiler,
  );
  return dynamicCode((row, context) => {
    const value = source(row, context);
    const values = isArray(value) ? value : [];
    const test = (element: Value): boolean => {
      row[register] = element;
      return truthy(condition(row, context));
    };
    return needed(row, context, values.length).decide(values, test, context);
  });
}
