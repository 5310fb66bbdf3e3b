// A shard key is part of the uuid of each row. A table that has got one later finds its rows by their earlier uuids in an index.
import type { CollectionInfo, IndexInfo, IndexSpec } from '@themisdb/catalog';
import { stringifyJson } from '@themisdb/protocol';
import { hasShardKeyForm } from '@themisdb/sharding';

const call = 'PLAIN_UUID(';

/** Returns that index for a table that has no shard key yet. Without a primary key, its new `_key` will be the shard key, a colon and the old one. */
export function formerUrnIndex({ namespace, sql }: CollectionInfo, name: string): IndexSpec {
  const columns = sql?.primaryKey?.columns.map((each) => `\`${each.replace(/[`\\]/g, '\\$&')}\``);
  const key =
    columns === undefined
      ? 'SUBSTRING(_key, FIND_FIRST(_key, ":") + 1)'
      : `[${columns.join(', ')}]`;
  return { name, type: 'persistent', fields: [`(${call}${stringifyJson(namespace)}, ${key}))`] };
}

/** Returns the index in which to look up a uuid, if it can only be a former one. */
export function indexOfFormerUrn(table: CollectionInfo, uuid: string): IndexInfo | undefined {
  if (table.shardKey === undefined || hasShardKeyForm(uuid)) return undefined;
  return table.indexes.find(
    ({ fields, state }) => state === 'ready' && fields[0]!.replace(/^\(/, '').startsWith(call),
  );
}
