import { isObject, type Value } from '@themisdb/base';

/** Reads an attribute path from a value. Returns null if the path does not exist. */
export function attributeAt(value: Value, steps: readonly string[]): Value {
  let current = value;
  for (const step of steps) {
    if (!isObject(current)) return null;
    current = current[step] ?? null;
  }
  return current;
}
