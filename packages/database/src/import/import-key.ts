import { isObject, makeObject, type Value, type ValueObject } from '@themisdb/base';
import { splitEntityId, stringifyJson, themisError } from '@themisdb/protocol';

/**
 * Returns the line with its `_key` taken from the attribute named by `from`. Without `from`, a missing
 * `_key` is taken from `_id`, where other databases export their keys. An integer becomes its digits.
 *
 * @throws INVALID_KEY or INVALID_FIELD if no key can be derived, or if the line has a `_key` or `_id`
 * whose value would be lost.
 */
export function withKey(
  line: ValueObject,
  { collection, from }: { readonly collection: string; readonly from?: string | undefined },
): ValueObject {
  const own = Object.hasOwn(line, '_key') ? line['_key']! : undefined;
  const given = typeof own === 'bigint' || Number.isSafeInteger(own) ? textOf(own!) : own;
  const id = Object.hasOwn(line, '_id') ? line['_id']! : undefined;
  if (from === undefined && id === undefined) return given === own ? line : keyed(line, given!);
  const key = from === undefined ? (given ?? keyOfId(id!, collection)) : mustKeyText(line, from);
  if (given !== undefined && given !== key) throw notKept('_key', from);
  const isIdKept = id === undefined || from === '_id' || keyOfId(id, collection) === key;
  if (!isIdKept && !isIdOf(id, key)) throw notKept('_id', from);
  return keyed(line, key);
}

/**
 * Extracts the key from an `_id`. For `collection/key` with the name of the target collection, this is
 * the part after the slash. Otherwise it is the whole value.
 */
function keyOfId(id: Value, collection: string): string {
  if (isCompound(id)) return stringifyJson(id);
  const parts = typeof id === 'string' ? splitEntityId(id) : undefined;
  return parts?.collection === collection ? parts.key : mustBeKey(id, '_id');
}

/** MongoDB allows an object as an `_id`, such as `{"shop": 1, "day": 2}`. */
function isCompound(id: Value): boolean {
  return isObject(id) && textOf(id) === undefined;
}

/** Whether `id` is `other/key`, as exported from a collection with another name. */
function isIdOf(id: Value, key: Value): boolean {
  return typeof id === 'string' && splitEntityId(id)?.key === key;
}

function mustKeyText(line: ValueObject, attribute: string): string {
  if (Object.hasOwn(line, attribute)) return mustBeKey(line[attribute]!, attribute);
  throw themisError('INVALID_KEY', {
    message: `the line has no attribute ${attribute} to use as the _key`,
    details: { attribute },
  });
}

function mustBeKey(value: Value, attribute: string): string {
  const text = textOf(value);
  if (text !== undefined && text !== '') return text;
  throw themisError('INVALID_KEY', {
    message: `${attribute} cannot be used as the _key: it is neither a non-empty string nor a number`,
    details: { attribute },
  });
}

/**
 * The value as text. Also reads MongoDB's extended JSON: `{"$oid": "5f1a…"}`, `{"$numberLong": "7"}`.
 */
function textOf(value: Value): string | undefined {
  if (typeof value === 'string') return value;
  if (typeof value === 'number' || typeof value === 'bigint') return String(value);
  if (!isObject(value)) return undefined;
  const names = Object.keys(value);
  const inner = names.length === 1 && names[0]!.startsWith('$') ? value[names[0]!] : undefined;
  return typeof inner === 'string' ? inner : undefined;
}

function notKept(attribute: string, from: string | undefined): Error {
  const beside = from === undefined ? 'the _key of the line' : `a _key made of ${from}`;
  return themisError('INVALID_FIELD', {
    message: `${attribute} cannot be kept beside ${beside}; rename or remove it, or make it the key`,
    details: { attribute },
  });
}

function keyed(line: ValueObject, key: Value): ValueObject {
  const out = makeObject();
  out['_key'] = key;
  for (const name of Object.keys(line)) {
    if (name !== '_key' && name !== '_id') out[name] = line[name]!;
  }
  return out;
}
