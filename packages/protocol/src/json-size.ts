import type { Value, ValueObject } from '@themisdb/base';

/** Subtracts the approximate JSON length of `value` from `budget`. Stops early when the budget is used up. */
export function jsonUnitsLeft(value: Value, budget: number): number {
  if (typeof value === 'string') return budget - value.length - 2;
  if (typeof value !== 'object' || value === null) return budget - 5;
  let left = budget - 2;
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length && left >= 0; i++)
      left = jsonUnitsLeft(value[i] as Value, left - 1);
    return left;
  }
  const object = value as ValueObject;
  for (const name of Object.keys(object)) {
    if (left < 0) break;
    left = jsonUnitsLeft(object[name]!, left - name.length - 4);
  }
  return left;
}
