import { compareValues, type Value, type ValueObject } from '@themisdb/base';

/**
 * Describes the first mismatch between `want` and `got`, or returns undefined. Objects may have
 * extra properties, and a missing property equals null. `{"$contains": "part"}` matches a
 * substring.
 */
export function difference(want: Value, got: Value | undefined, path = ''): string | undefined {
  const actual = got ?? null;
  const part = isObject(want) ? want['$contains'] : undefined;
  if (typeof part === 'string' && typeof actual === 'string' && actual.includes(part))
    return undefined;
  if (Array.isArray(want) && Array.isArray(actual)) {
    if (want.length !== actual.length)
      return `${path || 'it'} has ${actual.length} items, not ${want.length}`;
    return first(want.map((item, i) => difference(item, actual[i], `${path}[${i}]`)));
  }
  if (isObject(want) && isObject(actual))
    return first(
      Object.keys(want).map((name) => difference(want[name]!, actual[name], `${path}.${name}`)),
    );
  if (compareValues(want, actual) === 0) return undefined;
  return `${path === '' ? '' : `${path} is `}${show(actual)}, not ${show(want)}`;
}

// The names of properties whose values differ between runs.
const volatile =
  /^(_rev|_old_rev|token|timestamp|next|id|message|executionTimeMs|peakMemoryUsage|planCached|previous_rev|position|details|created|ref|version|leader_url)$/;

const randomUuid = /[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12}/g;

/**
 * Removes nondeterministic parts from `value`, so that results can be compared across languages.
 */
export function stable(value: Value): Value {
  if (Array.isArray(value)) return value.map(stable);
  if (typeof value === 'string') return value.replaceAll(randomUuid, 'a random uuid');
  if (!isObject(value)) return value;
  const names = Object.keys(value).filter((name) => !volatile.test(name) && value[name] !== null);
  return Object.fromEntries(names.sort().map((name) => [name, stable(value[name]!)]));
}

function isObject(value: Value): value is ValueObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function first(differences: readonly (string | undefined)[]): string | undefined {
  return differences.find((each) => each !== undefined);
}

export function show(value: Value): string {
  const text = JSON.stringify(value, (_, each: unknown) =>
    typeof each === 'bigint' ? `${each}` : each,
  );
  return text.length > 300 ? `${text.slice(0, 300)} …` : text;
}
