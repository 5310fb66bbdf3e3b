import { makeObject, type ValueObject } from '@themisdb/base';
import { prefixOfValue, ringRangeOfPrefix, tokenOf, uuidOfKey } from '@themisdb/sharding';
import type { CollectionInfo } from '@themisdb/catalog';
import { hasPlacedEntries } from '@themisdb/storage/catalog';
import { type RowPart, hasOnly, rowRuleKinds } from '@themisdb/storage';
import type { TransactionDeps } from '../deps.ts';

/** Implements `Store.splitRows`. */
export function splitRows(
  deps: TransactionDeps,
  collection: CollectionInfo,
  rows: readonly ValueObject[],
  shardOf: (token: bigint) => number,
): readonly RowPart[] | undefined {
  if (!areRowsIndependent(deps, collection)) return undefined;
  // A primary key determines the shard only after defaults and conversions have been applied.
  if (collection.sql?.primaryKey !== undefined && collection.shardKey === undefined)
    return undefined;
  const documents = rows.map((each) =>
    collection.shardKey !== undefined || Object.hasOwn(each, '_key')
      ? each
      : Object.assign(makeObject(), { _key: deps.keyMaker.next() }, each),
  );
  const tokenAt = (row: number): bigint => tokenOfDocument(collection, documents[row]!);
  return groupByShard(documents.length, tokenAt, shardOf).map((part) => ({
    ...part,
    rows: part.positions.map((row) => documents[row]!),
  }));
}

/** Whether an insert touches only the shard of its own entity, and does not depend on other entities. */
function areRowsIndependent(deps: TransactionDeps, collection: CollectionInfo): boolean {
  return (
    collection.model !== 'timeseries' &&
    hasOnly(deps.rulesOf(collection), rowRuleKinds) &&
    !collection.indexes.some(hasPlacedEntries)
  );
}

/** A document with an invalid key gets an arbitrary token, because its insert fails on any shard. */
function tokenOfDocument(collection: CollectionInfo, document: ValueObject): bigint {
  const key = document['_key'];
  if (typeof key === 'string' && key !== '') return tokenOf(collection, uuidOfKey(collection, key));
  const { shardKey } = collection;
  const prefix = shardKey === undefined ? undefined : prefixOfValue(document[shardKey]);
  return prefix === undefined ? 0n : ringRangeOfPrefix(prefix).start;
}

function groupByShard(
  count: number,
  tokenAt: (row: number) => bigint,
  shardOf: (token: bigint) => number,
): Omit<RowPart, 'rows'>[] {
  const parts = new Map<number, { readonly token: bigint; readonly positions: number[] }>();
  for (let row = 0; row < count; row++) {
    const token = tokenAt(row);
    const shard = shardOf(token);
    const part = parts.get(shard);
    if (part === undefined) parts.set(shard, { token, positions: [row] });
    else part.positions.push(row);
  }
  return [...parts.values()];
}
