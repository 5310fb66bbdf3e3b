import { isArray, type Value } from '@themisdb/base';

const lengthMax = 400;

/**
 * Returns a text that two lists share only if no function can tell them apart. `keyOf` is coarser: it gives one key to
 * all equal values, such as 0 and -0. Returns undefined for long values, and for objects.
 */
export function identityKey(
  values: readonly Value[],
  room: number = lengthMax,
): string | undefined {
  let key = '';
  for (const value of values) {
    const part = partOf(value, room - key.length);
    if (part === undefined) return undefined;
    key += `${part},`;
  }
  return key;
}

function partOf(value: Value, room: number): string | undefined {
  if (room <= 0) return undefined;
  if (typeof value === 'string')
    return value.length < room ? `${value.length}"${value}` : undefined;
  if (typeof value === 'bigint') return `${value}n`;
  if (value === null || typeof value !== 'object') return Object.is(value, -0) ? '-0' : `${value}`;
  const items = isArray(value) ? identityKey(value, room - 20) : undefined;
  return items === undefined ? undefined : `[${items}]`;
}
