import {
  isArray,
  isObject,
  isThemisError,
  mapChanged,
  objectFrom,
  type MutableObject,
  type Value,
} from '@themisdb/base';
import { externalValue, orderedValue, type Encoding } from '@themisdb/models';
import { typeByName, utcContext } from '@themisdb/sql';
import { tryParseDate } from '@themisdb/protocol';
import type { AqlFunction } from './contract.ts';
import { define } from './define.ts';

/**
 * Locates the encoded values in a value. It applies to each element of an array. An object describes attributes, and a
 * list names the tables in whose rows an attribute is a float.
 */
export type Encodings =
  | Extract<Encoding, string>
  | 'time or json'
  | readonly string[]
  | { readonly [name: string]: Encodings };

function decoded(
  value: Value,
  encodings: Encodings,
  id: Value | undefined,
  context: { work(units: number): void },
): Value {
  if (isArray(value)) {
    context.work(value.length);
    return mapChanged(value, (item) => decoded(item, encodings, id, context));
  }
  if (encodings === 'time or json') return externalValue(externalValue(value, 'time'), 'json');
  if (typeof encodings === 'string') {
    if (encodings === 'json' && typeof value === 'string') context.work(value.length);
    return externalValue(value, encodings);
  }
  if (isArray(encodings)) {
    const isFloat =
      value === false && typeof id === 'string' && encodings.includes(id.split('/')[0]!);
    return decoded(value, isFloat ? 'float' : 'time or json', id, context);
  }
  if (!isObject(value)) return value;
  let copy: MutableObject | undefined;
  for (const name in value) {
    if (!Object.hasOwn(encodings, name)) continue;
    const part = decoded(value[name]!, encodings[name]!, value['_id'], context);
    if (part !== value[name]) (copy ??= objectFrom(value))[name] = part;
  }
  return copy ?? value;
}

/** The sort key of an interval, or the stored form of a time or a char(n). A text of another form stays as it is. */
function sqlKey(text: string, declared: string): Value {
  const [, name, typmod] = declared.split(' ');
  const type = typeByName(name!)!;
  try {
    const value = type.input(text, utcContext);
    if (name === 'interval') return type.sortKey!(value);
    return name === 'bpchar' && typmod !== '-1'
      ? type.applyModifier!(value, Number(typmod), false)
      : value;
  } catch (error) {
    if (isThemisError(error)) return text;
    throw error;
  }
}

/** The binder inserts these for the columns that SQL stores in an encoding. Queries cannot name them. */
export const externalFunctions: ReadonlyMap<string, AqlFunction> = new Map(
  [
    define('external(value, encodings) → any', '', ([value, encodings], context) =>
      decoded(value!, encodings as Encodings, undefined, context),
    ),
    define('sql_key(value, type) → any', '', ([value, type], context) => {
      const keyOf = (item: Value): Value => {
        if (typeof item !== 'string') return item;
        context.work(100 + item.length);
        return sqlKey(item, type as string);
      };
      return isArray(value) ? value.map(keyOf) : keyOf(value!);
    }),
    define('milliseconds(value) → any', '', ([value], context) => {
      const timeOf = (item: Value): Value => {
        context.work(100);
        return typeof item === 'string' ? (tryParseDate(item) ?? item) : item;
      };
      return isArray(value) ? value.map(timeOf) : timeOf(value!);
    }),
    define('ordered(value, encoding) → any', '', ([value, encoding], context) => {
      if (isArray(value)) context.work(value.length);
      return orderedValue(value!, encoding as 'float' | 'time');
    }),
  ].map((entry) => [entry.name, entry]),
);
