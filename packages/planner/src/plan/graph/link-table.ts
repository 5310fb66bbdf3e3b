// A table with two foreign keys is a graph: each row is an edge from the row that its first key names to that of the second.

import { tryParseInteger, type Value } from '@themisdb/base';
import type { LinkColumn } from '@themisdb/storage';
import type { CollectionInfo } from '@themisdb/catalog';

export interface LinkEnd extends LinkColumn {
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
      const shardKeyAt = referenced === '_key' ? undefined : target.shardKey === undefined ? -1 : 0;
      return isKey
        ? { column, target, referenced, idPrefix: `${target.name}/`, shardKeyAt }
        : undefined;
    });
  return foreignKeys.length === 2 && _from && _to ? { _from, _to } : undefined;
}

/**
 * Reverses `vertexId`. Returns null if the foreign key cannot refer to the vertex, and undefined if only the vertex itself
 * has the value.
 */
export function tryValueOfId(
  { target, referenced, idPrefix }: LinkEnd,
  id: string,
): Value | undefined {
  if (!id.startsWith(idPrefix)) return null;
  const key = id.slice(idPrefix.length);
  if (referenced === '_key') return key;
  const { type } = target.columns!.find(({ name }) => name === referenced)!;
  if (type === 'int') return /^(0|-?[1-9]\d*)$/.test(key) ? tryParseInteger(key) : undefined;
  return (type === 'string' || type === 'uuid') && !key.startsWith('~') ? key : undefined;
}
