// A table with two foreign keys is a graph: each row is an edge from the row that its first key names to that of the second.

import { tryParseInteger, type Value } from '@themisdb/base';
import { keyOfPrimaryKey } from '@themisdb/storage';
import type { CollectionInfo } from '@themisdb/catalog';

export interface LinkEnd {
  readonly column: string;
  readonly target: CollectionInfo;
  /** `_key`, or the only column of the target's primary key. */
  readonly referenced: string;
}

export type Link = Readonly<Record<'_from' | '_to', LinkEnd>>;

/** An edge collection, or a table with its link. */
export interface EdgeSource {
  readonly collection: CollectionInfo;
  readonly link?: Link | undefined;
}

/** Returns undefined unless the table has exactly two foreign keys, each of one column that determines a `_key`. */
export function linkOf(
  { foreignKeys = [], columns = [] }: CollectionInfo,
  find: (name: string) => CollectionInfo | undefined,
): Link | undefined {
  const [_from, _to] = columns
    .flatMap(({ name }) => foreignKeys.filter(({ column }) => column === name))
    .map(({ column, references, moreColumns, fields, includesShardKey }) => {
      const [target, referenced] = [find(references.collection), references.column ?? '_key'];
      if (target === undefined || moreColumns || fields || includesShardKey === true)
        return undefined;
      const isKey = referenced === '_key' || target.sql?.primaryKey?.columns.join() === referenced;
      return isKey ? { column, target, referenced } : undefined;
    });
  return foreignKeys.length === 2 && _from && _to ? { _from, _to } : undefined;
}

/** The `_id` of the vertex that a stored value names, or null. Without a link, the value is that id. */
export function vertexId(end: LinkEnd | undefined, value: Value): string | null {
  if (end === undefined || value === null) return value as string | null;
  const { target, referenced } = end;
  const key =
    referenced === '_key'
      ? (value as string)
      : keyOfPrimaryKey([value], target.shardKey === undefined ? -1 : 0);
  return `${target.name}/${key}`;
}

/** Reverses `vertexId`, given the `_key`. Returns undefined if only the vertex itself has the value. */
export function tryValueOfKey({ target, referenced }: LinkEnd, key: string): Value | undefined {
  if (referenced === '_key') return key;
  const { type } = target.columns!.find(({ name }) => name === referenced)!;
  if (type === 'int') return /^(0|-?[1-9]\d*)$/.test(key) ? tryParseInteger(key) : undefined;
  return (type === 'string' || type === 'uuid') && !key.startsWith('~') ? key : undefined;
}
