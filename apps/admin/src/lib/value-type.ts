import { stringifyJson } from '@themisdb/client';

export type ValueType = 'null' | 'bool' | 'int' | 'float' | 'string' | 'array' | 'object';

export function typeOf(value: unknown): ValueType {
  if (value === null || value === undefined) return 'null';
  if (Array.isArray(value)) return 'array';
  switch (typeof value) {
    case 'number':
      return Number.isInteger(value) ? 'int' : 'float';
    case 'bigint':
      return 'int';
    case 'boolean':
      return 'bool';
    case 'string':
      return 'string';
    default:
      return 'object';
  }
}

const order: readonly ValueType[] = ['null', 'bool', 'int', 'string', 'array', 'object'];
const rank = (value: unknown): number => {
  const type = typeOf(value);
  return order.indexOf(type === 'float' ? 'int' : type);
};

/**
 * Compares values in AQL's type order: null, bool, number, string, array, object. Arrays and objects
 * compare as text.
 */
export function compareValues(a: unknown, b: unknown): number {
  const byType = rank(a) - rank(b);
  if (byType !== 0) return byType;
  if (typeof a === 'string') return a < (b as string) ? -1 : a === b ? 0 : 1;
  if (typeof a === 'object' && a !== null) return compareValues(stringifyJson(a), stringifyJson(b));
  // These comparisons are exact even if one operand is a bigint.
  return (a as number) < (b as number) ? -1 : (a as number) > (b as number) ? 1 : 0;
}
