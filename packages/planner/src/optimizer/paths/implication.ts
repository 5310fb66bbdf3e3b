// Proves that the filters of a query imply the predicate of a partial index.

import { compareValues, equalValues, isArray, type Value } from '@themisdb/base';
import {
  valueToExpression,
  attributeWithText,
  operandsOf,
  type FormName,
} from '@themisdb/expression';
import { conversions } from '@themisdb/sql';
import { asAccess } from '../../plan/attribute-access.ts';
import { binary, isNotNull } from '../../plan/build.ts';
import type { Binary, Expression } from '../../plan/expression.ts';
import type { ScanNode } from '../../plan/node.ts';
import { conjuncts, disjuncts } from '../../plan/rewrite.ts';
import { printOf, sameExpression } from '../../plan/show.ts';
import { variablesOf } from '../../plan/variables.ts';
import {
  compare,
  conditionsOf,
  operatorOf,
  someExcludesNull,
  type Condition,
} from '../condition.ts';
import type { Known, Parameters } from '../statistics/parameters.ts';
import type { PathRequest } from './access-path.ts';

/** The operator of each comparison of SQL, and that of its negation. */
const comparisons = new Map<
  FormName | undefined,
  readonly [Binary['operator'], Binary['operator']]
>([
  ['=', ['==', '!=']],
  ['<>', ['!=', '==']],
  ['<', ['<', '>=']],
  ['<=', ['<=', '>']],
  ['>', ['>', '<=']],
  ['>=', ['>=', '<']],
]);

/** Turns a predicate in SQL's three-valued logic into the filter that passes the rows for which it is `wanted`. */
export function asFilter(predicate: Expression, wanted = true): Expression {
  const name = predicate.type === 'Form' ? predicate.name : undefined;
  const operands = predicate.type === 'Form' ? predicate.arguments : [];
  const [left, right] = operands as [Expression, Expression];
  if (name === 'not') return asFilter(left, !wanted);
  if (name === 'and' || name === 'or')
    return operands
      .map((each) => asFilter(each, wanted))
      .reduce((a, b) => binary((name === 'and') === wanted ? '&&' : '||', a, b));
  if (name === 'distinct') return binary(wanted ? '!=' : '==', left, right);
  const operator = name === 'in' && wanted ? 'IN' : comparisons.get(name)?.[wanted ? 0 : 1];
  if (operator !== undefined)
    return operands
      .filter((each) => each.type === 'Null' || variablesOf(each).size > 0)
      .reduce((all, each) => binary('&&', all, isNotNull(each)), binary(operator, left, right));
  if (wanted) return predicate;
  if (predicate.type === 'Binary' && /^[=!]=$/.test(predicate.operator))
    return { ...predicate, operator: predicate.operator === '==' ? '!=' : '==' };
  return binary('==', predicate, valueToExpression(false, predicate.span));
}

/** Whether an expression is a column that is declared NOT NULL, or a conversion of one. */
export function isNotNullColumn(subject: Expression, scan: ScanNode): boolean {
  const [converted] = operandsOf(subject, conversions.sortKey, conversions.load);
  if (converted !== undefined) return isNotNullColumn(converted, scan);
  const [name, ...more] = asAccess(subject)?.steps ?? [];
  return (
    more.length === 0 &&
    scan.collection.columns?.find((each) => each.name === name)?.notNull === true
  );
}

/** Whether every row that passes all `filters` passes `goal`. It may miss a proof. */
export function implies(
  filters: readonly Expression[],
  goal: Expression,
  request: PathRequest,
): boolean {
  if (filters.some((filter) => sameExpression(filter, goal) || isSameCall(filter, goal, request)))
    return true;
  const [all, any] = [conjuncts(goal), disjuncts(goal)];
  if (all.length > 1) return all.every((part) => implies(filters, part, request));
  if (
    any.length > 1
      ? any.some((part) => implies(filters, part, request))
      : impliesTest(filters, goal, request)
  )
    return true;
  return filters
    .map(disjuncts)
    .some(
      (sides) => sides.length > 1 && sides.every((side) => implies(conjuncts(side), goal, request)),
    );
}

/** Whether a filter such as `name LIKE $1` is the call `goal`, with parameters in the place of its scalar constants. */
function isSameCall(filter: Expression, goal: Expression, { context }: PathRequest): boolean {
  if (filter.type !== 'Call' || goal.type !== 'Call' || filter.routine.key !== goal.routine.key)
    return false;
  return filter.arguments.every((given, i) => {
    const wanted = goal.arguments[i]!;
    return (
      sameExpression(given, wanted) ||
      context.parameters.assume(
        `${printOf(given)} is ${printOf(wanted)}`,
        [given, wanted],
        areIdentical,
      )
    );
  });
}

function areIdentical([a, b]: readonly Known[]): boolean {
  return a !== undefined && Object.is(a, b);
}

function impliesTest(
  filters: readonly Expression[],
  goal: Expression,
  request: PathRequest,
): boolean {
  const {
    scan,
    context: { parameters },
  } = request;
  const [wanted] = testsOf(goal, request);
  if (wanted === undefined) return false;
  const given = filters
    .flatMap((filter) => testsOf(filter, request))
    .filter(({ subject }) => sameExpression(subject, wanted.subject));
  if (operatorOf(wanted) === '>' && wanted.value.type === 'Null')
    return (
      isNotNullColumn(wanted.subject, scan) ||
      filters.some((filter) => rejectsNull(filter, wanted.subject, parameters))
    );
  return given.some((test) =>
    parameters.assume(
      `${printOf(test.source)} implies ${printOf(goal)}`,
      [test.value, wanted.value],
      follows.bind(undefined, test, wanted),
    ),
  );
}

/** Whether a filter is false if `subject`, an expression of one variable, is null. */
export function rejectsNull(
  filter: Expression,
  subject: Expression,
  parameters: Parameters,
): boolean {
  if (filter.type !== 'Binary') return isNullWith(filter, subject);
  const sides = [filter.left, filter.right];
  if (filter.operator === '&&') return sides.some((side) => rejectsNull(side, subject, parameters));
  if (filter.operator === '||')
    return sides.every((side) => rejectsNull(side, subject, parameters));
  const tests = [...variablesOf(subject)].flatMap((variable) => conditionsOf(filter, variable));
  return someExcludesNull(
    tests.filter((test) => isNullWith(test.subject, subject)),
    parameters,
  );
}

/** Whether an expression is null if `subject` is. */
function isNullWith(expression: Expression, subject: Expression): boolean {
  if (sameExpression(expression, subject)) return true;
  if (expression.type === 'Index' || expression.type === 'Member')
    return isNullWith(expression.object, subject);
  const attribute = attributeWithText(expression);
  if (attribute !== undefined) return isNullWith(attribute, subject);
  return (
    expression.type === 'Call' &&
    expression.routine.isStrict &&
    expression.arguments.some((each) => isNullWith(each, subject))
  );
}

/** A condition, or the negation of one with `==` or IN. */
interface Test extends Condition {
  readonly isNegated?: boolean;
}

function testsOf(filter: Expression, { scan, context }: PathRequest): Test[] {
  const negated = (kind: Condition['kind'], subject: Expression, value: Expression): Test[] =>
    compare(kind, false, subject, value, filter, scan.variable).map((each) => ({
      ...each,
      isNegated: true,
    }));
  if (filter.type === 'Binary') {
    const { operator, left, right } = filter;
    const [subject, list] = operandsOf(left, 'in');
    if (operator === '!=' && right.type !== 'Null') return negated('equal', left, right);
    if (list !== undefined && operator === '==' && right.type === 'Boolean' && !right.value)
      return negated('in', subject!, list);
  }
  return context.estimator.conditions(filter, scan).filter(({ exact, kind }) => {
    // The pattern for an encrypted attribute is no bound.
    const isComparison = filter.type === 'Binary' ? filter.operator !== 'LIKE' : kind === 'equal';
    return exact && kind !== 'contains' && isComparison;
  });
}

function follows(given: Test, wanted: Test, [value, bound]: readonly Known[]): boolean {
  if (value === undefined || bound === undefined) return false;
  if (given.isNegated === true)
    return wanted.isNegated === true && given.kind === wanted.kind && equalValues(value, bound);
  if (given.kind === 'equal') return passes(value, wanted, bound);
  if (given.kind === 'in')
    return isArray(value) && value.every((each) => passes(each, wanted, bound));
  return (
    given.kind === wanted.kind &&
    passes(value, { ...wanted, inclusive: wanted.inclusive || !given.inclusive }, bound)
  );
}

function passes(value: Value, { kind, inclusive, isNegated = false }: Test, bound: Value): boolean {
  if (kind === 'equal') return equalValues(value, bound) !== isNegated;
  if (kind === 'in') {
    if (!isArray(bound) || (isNegated && (value === null || bound.includes(null)))) return false;
    return bound.some((each) => equalValues(each, value)) !== isNegated;
  }
  const order = compareValues(value, bound);
  return order === 0 ? inclusive : order > 0 === (kind === 'lower');
}
