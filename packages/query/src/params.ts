import { isObject, makeObject, type Value } from '@themisdb/base';

/**
 * Converts an external value to an engine value, whose objects have no inherited members, so that names such as
 * `constructor` are ordinary attributes. Scalars and engine objects are returned without copying.
 */
export function engineValue(value: Value): Value {
  if (Array.isArray(value)) {
    return value.every((item) => item === null || typeof item !== 'object')
      ? value
      : (value as readonly Value[]).map(engineValue);
  }
  if (!isObject(value)) return value;
  const out = makeObject();
  for (const name of Object.keys(value)) out[name] = engineValue(value[name]!);
  return out;
}
