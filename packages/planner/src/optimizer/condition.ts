import { isArray } from '@themisdb/base';
import { isMovable } from '@themisdb/expression';
import { withoutConversion } from '../plan/static-types.ts';
import { asAccess } from '../plan/attribute-access.ts';
import { binary } from '../plan/build.ts';
import type { Binary, Expression } from '../plan/expression.ts';
import { variablesOf } from '../plan/variables.ts';
import type { Parameters } from './statistics/parameters.ts';

/**
 * An indexable (sargable) condition on an attribute or expression of a scanned variable. `value` does not depend on the variable.
 */
export interface Condition {
  readonly kind: 'equal' | 'in' | 'lower' | 'upper' | 'contains';
  readonly subject: Expression;
  /** The path of the subject. It is empty unless that is an attribute. */
  readonly steps: readonly string[];
  /** For `contains`, the attribute path inside each element of the array that `steps` leads to. */
  readonly elementSteps: readonly string[];
  readonly value: Expression;
  /** For `lower` and `upper`: whether the value itself is in the range. */
  readonly inclusive: boolean;
  /** The filter that the condition was derived from. */
  readonly source: Expression;
  /** Whether the condition is equivalent to its filter, rather than merely implied by it. */
  readonly exact: boolean;
  /** Set if a bound applies only to values of this type. Other values, except null, may all satisfy the filter. */
  readonly onlyFor?: 'number' | 'string';
}

/** Extracts a filter's conditions on `variable` that are equivalent to it. */
export function conditionsOf(filter: Expression, variable: string): Condition[] {
  if (!isMovable(filter)) return [];
  switch (filter.type) {
    case 'Binary':
      return ofBinary(filter, variable);
    case 'ArrayComparison': {
      const { quantifier, operator, left, right } = filter;
      if (quantifier.kind !== 'ANY' || operator !== '==') return [];
      return contains(left, right, filter, variable);
    }
    default:
      return [];
  }
}

function ofBinary(filter: Binary, variable: string): Condition[] {
  const { operator, left, right } = filter;
  switch (operator) {
    case '==':
      return [
        ...compare('equal', false, left, right, filter, variable),
        ...compare('equal', false, right, left, filter, variable),
      ];
    case '<':
    case '<=':
      return [
        ...compare('upper', operator === '<=', left, right, filter, variable),
        ...compare('lower', operator === '<=', right, left, filter, variable),
      ];
    case '>':
    case '>=':
      return [
        ...compare('lower', operator === '>=', left, right, filter, variable),
        ...compare('upper', operator === '>=', right, left, filter, variable),
      ];
    case '!=':
      // Null is the smallest value, so `!= null` is equivalent to the range `> null`.
      return [
        ...(right.type === 'Null' ? compare('lower', false, left, right, filter, variable) : []),
        ...(left.type === 'Null' ? compare('lower', false, right, left, filter, variable) : []),
      ];
    case 'IN':
      return [
        ...compare('in', false, left, right, filter, variable),
        ...contains(right, left, filter, variable),
      ];
    default:
      return [];
  }
}

/** Builds a condition if the operands are an expression of `variable` and an independent value. */
export function compare(
  kind: Condition['kind'],
  inclusive: boolean,
  attribute: Expression,
  value: Expression,
  source: Expression,
  variable: string,
): Condition[] {
  const access = asAccess(attribute);
  const used = variablesOf(attribute);
  if (used.size !== 1 || !used.has(variable) || access?.steps.length === 0) return [];
  if (variablesOf(value).has(variable)) return [];
  const steps = access?.steps ?? [];
  return [
    { kind, subject: attribute, steps, elementSteps: [], value, inclusive, source, exact: true },
  ];
}

/**
 * Matches an array membership test: `value IN doc.tags`, `value IN doc.tags[*]` or `value IN
 * doc.items[*].sku`.
 */
function contains(
  array: Expression,
  value: Expression,
  source: Expression,
  variable: string,
): Condition[] {
  if (variablesOf(value).has(variable)) return [];
  const place = arrayPlace(array);
  if (place?.variable !== variable || place.steps.length === 0) return [];
  const { steps, elementSteps } = place;
  return [
    {
      kind: 'contains',
      subject: array,
      steps,
      elementSteps,
      value,
      inclusive: true,
      source,
      exact: true,
    },
  ];
}

function arrayPlace(
  node: Expression,
): { variable: string; steps: readonly string[]; elementSteps: readonly string[] } | undefined {
  const plain = asAccess(node);
  if (plain !== undefined) return { ...plain, elementSteps: [] };
  if (node.type !== 'Expansion' || node.levels !== 1) return undefined;
  if (node.filter !== undefined || node.limit !== undefined || node.projection !== undefined) {
    return undefined;
  }
  const source = asAccess(node.source);
  const elementSteps: string[] = [];
  let current = node.body;
  while (current.type === 'Member') {
    elementSteps.unshift(current.name);
    current = current.object;
  }
  if (source === undefined || current.type !== 'ExpansionItem') return undefined;
  return { ...source, elementSteps };
}

export function operatorOf({ kind, inclusive }: Condition): Binary['operator'] {
  if (kind === 'lower') return inclusive ? '>=' : '>';
  if (kind === 'upper') return inclusive ? '<=' : '<';
  return kind === 'equal' ? '==' : 'IN';
}

/** A filter that passes the rows that an index finds for the condition. */
export function filterOf(condition: Condition): Expression {
  const { exact, source, subject, value } = condition;
  return exact ? source : binary(operatorOf(condition), subject, value);
}

/** Whether a condition holds only for subjects that are not null. */
export function excludesNull(condition: Condition, parameters: Parameters): boolean {
  const { kind, inclusive, exact } = condition;
  if (kind === 'upper') return condition.onlyFor !== undefined;
  if (kind === 'lower' && (!exact || !inclusive)) return true;
  const value = withoutConversion(condition.value);
  if (kind === 'in')
    return parameters.assume(
      'no nulls',
      [value],
      ([list]) => isArray(list) && !list.includes(null),
    );
  if (value.type === 'Reference') return parameters.isNeverNull(value);
  return parameters.assume('not null', [value], ([known = null]) => known !== null);
}

/** Whether one of the conditions excludes null. A test for null is tried first, because it needs no assumption. */
export function someExcludesNull(
  conditions: readonly Condition[],
  parameters: Parameters,
): boolean {
  return (
    conditions.some(({ kind, inclusive }) => kind === 'lower' && !inclusive) ||
    conditions.some((condition) => excludesNull(condition, parameters))
  );
}
