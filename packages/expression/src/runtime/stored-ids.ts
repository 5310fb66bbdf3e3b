import {
  attribute,
  isArray,
  isObject,
  objectFrom,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import { formatTableName, isName, parseTableName, splitEntityId } from '@themisdb/protocol';
import type { EvaluationContext } from './contract.ts';

/**
 * Replaces the name of a table by that of its collection: in a name, an id, the ids of an object, or a list of those.
 *
 * @param tables The names of collections by those of their tables, which `formatTableName` has quoted.
 */
export function storedIds(value: Value, tables: ValueObject, context: EvaluationContext): Value {
  if (!isArray(value)) return storedIn(value, tables);
  context.work(5 * value.length);
  return value.map((each) => storedIn(each, tables));
}

function storedIn(value: Value, tables: ValueObject): Value {
  if (!isObject(value)) return storedId(value, tables);
  const ids = ['_id', '_from', '_to']
    .filter((name) => Object.hasOwn(value, name))
    .map((name): [string, Value] => [name, storedId(value[name]!, tables)]);
  return ids.length === 0 ? value : objectFrom({ ...value, ...Object.fromEntries(ids) });
}

function storedId(id: Value, tables: ValueObject): Value {
  if (typeof id !== 'string') return id;
  const table = splitEntityId(id)?.collection ?? id;
  const stored = isName(table)
    ? null
    : attribute(tables, formatTableName(parseTableName(table), ''));
  return typeof stored === 'string' ? stored + id.slice(table.length) : id;
}
