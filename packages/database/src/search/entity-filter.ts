import { isObject, type Value, type ValueObject } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

const operators: Readonly<Record<string, string>> = {
  eq: '==',
  ne: '!=',
  gt: '>',
  gte: '>=',
  lt: '<',
  lte: '<=',
  in: 'IN',
};

export interface FilterText {
  /** Lines of AQL, each a FILTER on the variable `d`. */
  readonly text: string;
  readonly params: Readonly<Record<string, Value>>;
}

/**
 * Translates the filter of a search request, such as `{"lang": "de", "year": {"gte": 2020}}`, to AQL.
 * Names may be dotted paths. To compare with an object, write `{"eq": {…}}`.
 *
 * @throws INVALID_FIELD for an unknown operator.
 */
export function filterText(filter: ValueObject = {}): FilterText {
  const lines: string[] = [];
  const params: Record<string, Value> = {};
  for (const [name, wanted] of Object.entries(filter)) {
    const path = `path${lines.length}`;
    for (const [operator, value] of conditionsOf(name, wanted)) {
      const parameter = `value${lines.length}`;
      params[path] = name.split('.');
      params[parameter] = value;
      lines.push(`  FILTER d.@${path} ${operators[operator]} @${parameter}\n`);
    }
  }
  return { text: lines.join(''), params };
}

function conditionsOf(name: string, wanted: Value): readonly (readonly [string, Value])[] {
  if (!isObject(wanted)) return [['eq', wanted]];
  const conditions = Object.entries(wanted);
  const unknown = conditions.find(([operator]) => !Object.hasOwn(operators, operator));
  if (conditions.length > 0 && unknown === undefined) return conditions;
  throw themisError('INVALID_FIELD', {
    message: `the filter on "${name}" ${unknown === undefined ? 'is empty' : `has no operator "${unknown[0]}"`}; there are ${Object.keys(operators).join(', ')}, and an object to be equal to is written {"eq": {…}}`,
  });
}
