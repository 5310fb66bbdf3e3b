import { isObject, makeObject, isArray, objectFrom, type Value } from '@themisdb/base';

/**
 * Converts an external value to an engine value, whose objects have no inherited members, so that names such as
 * `constructor` are ordinary attributes. Scalars and engine objects are returned without copying.
 */
export function engineValue(value: Value): Value {
  if (isArray(value)) {
    let copy: Value[] | undefined;
    for (let i = 0; i < value.length; i++) {
      if (typeof value[i] !== 'object') continue;
      const item = engineValue(value[i]!);
      if (item !== value[i]) (copy ??= [...value])[i] = item;
    }
    return copy ?? value;
  }
  if (!isObject(value)) return value;
  let copy = Object.getPrototypeOf(value) === enginePrototype ? undefined : objectFrom(value);
  for (const name of Object.keys(value)) {
    const item = engineValue(value[name]!);
    if (typeof item === 'object' && item !== value[name]) (copy ??= objectFrom(value))[name] = item;
  }
  return copy ?? value;
}

const enginePrototype: unknown = Object.getPrototypeOf(makeObject());
