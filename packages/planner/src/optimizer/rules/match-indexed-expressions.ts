import type { Value } from '@themisdb/base';
import {
  constantValue,
  valueToExpression,
  mapOperands,
  attributeWithText,
  objectWithOnly,
  operandsOf,
  hasArguments,
  isCallOf,
  jsonbFieldText,
  jsonbField,
} from '@themisdb/expression';
import { conversions } from '@themisdb/sql';
import type { Expression } from '../../plan/expression.ts';
import { mapExpressions } from '../../plan/rewrite.ts';
import { printOf, sameExpression } from '../../plan/show.ts';
import { rowVariablesOf, variablesOf } from '../../plan/variables.ts';
import { indexesOf } from '../paths/index-match.ts';
import type { Rule } from '../rule.ts';
import type { Known, Parameters } from '../statistics/parameters.ts';

/** The parts of an expression that consist of parameters, and the values with which it equals an indexed one. */
type Bindings = (readonly [Expression, Value])[];

/**
 * Writes an expression as its index does. Drivers send every constant as a parameter, as in `meta ->> $1` or
 * `date_trunc($1, created)`, so the plan then holds only for the values that the index has there.
 */
export const matchIndexedExpressions: Rule = {
  name: 'match-indexed-expressions',
  apply(pipeline, { parameters }) {
    const fields = new Map(
      pipeline
        .filter((node) => node.type === 'scan')
        .map((scan) => [scan.variable, indexesOf(scan).flatMap((index) => index.fields)]),
    );
    let matches = 0;
    const matched = (part: Expression): Expression => {
      const candidates = hasArguments(part) ? fields.get(rowVariablesOf(part).join()) : undefined;
      for (const { subject } of candidates ?? []) {
        const indexed = subject.type === 'Member' ? textOf(subject, part) : subject;
        if (
          indexed === undefined ||
          sameExpression(part, indexed) ||
          !isEquivalent(part, indexed, parameters)
        )
          continue;
        matches++;
        return indexed;
      }
      return mapOperands(part, matched);
    };
    const out = pipeline.map((node) => {
      const before = matches;
      const mapped =
        fields.size > 0 && ['filter', 'let', 'sort'].includes(node.type)
          ? mapExpressions(node, matched)
          : node;
      return matches === before ? node : mapped;
    });
    return matches === 0 ? pipeline : out;
  },
};

/** If `call` is a `->>`: the form that the binder gives to the text of an attribute. */
function textOf(
  value: Extract<Expression, { type: 'Member' }>,
  call: Expression,
): Expression | undefined {
  if (call.type !== 'Call' || !isCallOf(call, jsonbFieldText)) return undefined;
  const { span, name } = value;
  const object = objectWithOnly(value, call.arguments[0]!);
  return { ...call, arguments: [object, valueToExpression(name, span)] };
}

function isEquivalent(given: Expression, indexed: Expression, parameters: Parameters): boolean {
  const bindings: Bindings = [];
  return (
    unify(given, indexed, bindings) &&
    parameters.assume(
      printOf(indexed),
      bindings.map(([part]) => part),
      areEqual.bind(undefined, bindings),
    )
  );
}

function areEqual(bindings: Bindings, values: readonly Known[]): boolean {
  return bindings.every(([, value], i) => values[i] === value);
}

function unify(given: Expression, indexed: Expression, bindings: Bindings): boolean {
  if (sameExpression(given, indexed)) return true;
  if (rowVariablesOf(given).length === 0) {
    const value =
      variablesOf(given).size === 0 ? undefined : constantValue(indexed, { bind: () => undefined });
    return value !== undefined && bindings.push([given, value]) > 0;
  }
  const attribute = attributeWithText(indexed);
  if (attribute !== undefined)
    return unifyPath(operandsOf(given, jsonbFieldText), attribute, bindings);
  if (!hasArguments(given) || !hasArguments(indexed)) return false;
  return (
    sameExpression({ ...given, arguments: [] }, { ...indexed, arguments: [] }) &&
    given.arguments.length === indexed.arguments.length &&
    given.arguments.every((each, i) => unify(each, indexed.arguments[i]!, bindings))
  );
}

/** Matches the operands of `->` or `->>` with an attribute. */
function unifyPath(
  [object, key]: readonly Expression[],
  path: Expression,
  bindings: Bindings,
): boolean {
  if (key === undefined || path.type !== 'Member' || path.name.startsWith('_')) return false;
  if (!unify(key, valueToExpression(path.name, key.span), bindings)) return false;
  const [row = object!] = operandsOf(object!, 'document', conversions.load);
  return (
    sameExpression(row, path.object) ||
    unifyPath(operandsOf(object!, jsonbField), path.object, bindings)
  );
}
