import { isArray, makeObject, type Value } from '@themisdb/base';

const enginePrototype: unknown = Object.getPrototypeOf(makeObject());

/**
 * Rebuilds the objects in a value as engine objects, or returns the value itself if they already are. An embedding
 * program passes ordinary objects, on which reading `constructor` would find an inherited member.
 */
export function toEngineValue(value: Value): Value {
  if (typeof value !== 'object' || value === null) return value;
  if (isArray(value)) {
    const items = value.map(toEngineValue);
    return items.every((item, i) => item === value[i]) ? value : items;
  }
  const out = makeObject();
  let changed = Object.getPrototypeOf(value) !== enginePrototype;
  for (const name of Object.keys(value)) {
    const item = value[name]!;
    out[name] = toEngineValue(item);
    changed ||= out[name] !== item;
  }
  return changed ? out : value;
}
