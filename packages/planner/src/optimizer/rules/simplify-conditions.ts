import { isArray, isObject, type Value } from '@themisdb/base';
import {
  form,
  foldConstants,
  truthy,
  valueToExpression,
  isMovable,
  operandsOf,
} from '@themisdb/expression';
import { builtIn } from '@themisdb/sql';
import { attribute, binary } from '../../plan/build.ts';
import type { Expression } from '../../plan/expression.ts';
import { rowVariablesOf } from '../../plan/variables.ts';
import { storedPathOf } from '../implied-conditions.ts';
import { asFilter } from '../paths/implication.ts';
import type { Rule } from '../rule.ts';
import type { Known, Parameters } from '../statistics/parameters.ts';

const containment = builtIn('@>(jsonb, jsonb)');

/**
 * Rewrites filters for the values of their parameters. An optional filter such as `@city == null || d.city == @city`
 * loses the alternative that does not apply, and `doc @> $1` gets a condition for each attribute of the document.
 */
export const simplifyConditions: Rule = {
  name: 'simplify-conditions',
  apply(pipeline, { parameters }) {
    const out = pipeline.map((node) => {
      if (node.type !== 'filter' || !isMovable(node.condition)) return node;
      const condition = simplified(node.condition, parameters, false);
      return condition === node.condition ? node : { ...node, condition };
    });
    return out.every((node, i) => node === pipeline[i]) ? pipeline : out;
  },
};

function simplified(
  condition: Expression,
  parameters: Parameters,
  isAlternative: boolean,
): Expression {
  if (condition.type === 'Binary' && (condition.operator === '&&' || condition.operator === '||')) {
    const isOr = condition.operator === '||';
    const left = simplified(condition.left, parameters, isAlternative || isOr);
    const right = simplified(condition.right, parameters, isAlternative || isOr);
    if (left.type === 'Boolean') return left.value === isOr ? left : right;
    if (right.type === 'Boolean') return right.value === isOr ? right : left;
    return left === condition.left && right === condition.right
      ? condition
      : { ...condition, left, right };
  }
  const [test, result, ...rest] = operandsOf(condition, 'case');
  const isTaken = result && parameters.assume('truth', [test!], truthOf);
  if (isTaken !== undefined)
    return simplified(
      asFilter(isTaken ? result! : rest.length === 1 ? rest[0]! : form('case', rest)),
      parameters,
      isAlternative,
    );
  if (rowVariablesOf(condition).length > 0)
    return withContainedValues(withoutDefaults(condition, parameters), parameters);
  const truth = isAlternative ? parameters.assume('truth', [condition], truthOf) : undefined;
  return truth === undefined ? condition : valueToExpression(truth, condition.span);
}

function truthOf([value]: readonly Known[]): boolean | undefined {
  return value === undefined ? undefined : truthy(value);
}

/** Reduces `city = coalesce($1, city)` to `city = $1`. */
function withoutDefaults(condition: Expression, parameters: Parameters): Expression {
  if (condition.type !== 'Binary') return condition;
  const [left, right] = [condition.left, condition.right].map((side) => {
    const [first] = operandsOf(side, 'coalesce');
    const isPlain = first !== undefined && ['Reference', 'String', 'Number'].includes(first.type);
    return isPlain && parameters.isNeverNull(first) ? first : side;
  }) as [Expression, Expression];
  return left === condition.left && right === condition.right
    ? condition
    : { ...condition, left, right };
}

/** Adds the conditions on single attributes that follow from `path @> document`, for indexes to serve. */
function withContainedValues(condition: Expression, parameters: Parameters): Expression {
  const [container, document] = operandsOf(condition, containment);
  const path = container && storedPathOf(container);
  if (path === undefined) return condition;
  const { span } = condition;
  const scalars = JSON.parse(parameters.assume('scalars', [document!], shapeOf)) as Scalar[];
  return scalars.reduceRight((rest, { steps, position }) => {
    const [stored, given] = [attribute(path, steps), attribute(document!, steps)];
    const test =
      position === undefined
        ? binary('==', stored, given)
        : binary(
            'IN',
            { type: 'Index', span, object: given, index: valueToExpression(position, span) },
            stored,
          );
    return binary('&&', foldConstants(test, { bind: () => undefined }), rest);
  }, condition);
}

/** The place of a scalar in a document: an attribute, or a position in the array there. */
interface Scalar {
  readonly steps: readonly string[];
  readonly position?: number;
}

const scalarsMax = 10;
const depthMax = 5;

function shapeOf([document = null]: readonly Known[]): string {
  return JSON.stringify(scalarsOf(document, []));
}

function scalarsOf(value: Value, steps: readonly string[]): Scalar[] {
  if (isArray(value))
    return value
      .slice(0, scalarsMax)
      .flatMap((item, position) => (typeof item === 'object' ? [] : { steps, position }));
  // At the top level, an array also contains each of its scalars.
  if (!isObject(value)) return steps.length > 0 && value !== null ? [{ steps }] : [];
  return Object.keys(value)
    .filter((key) => steps.length < depthMax && !/^[_\0]/.test(key))
    .slice(0, scalarsMax)
    .flatMap((key) => scalarsOf(value[key]!, [...steps, key]))
    .slice(0, scalarsMax);
}
