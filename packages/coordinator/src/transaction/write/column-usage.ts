import type { CollectionInfo } from '@themisdb/catalog';
import { hasOnly, partialRuleKinds, type CollectionRules } from '@themisdb/storage';
import { rowCodecOf, type RowCodec } from '@themisdb/storage/format';
import type { TransactionDeps } from '../deps.ts';

/** The columns of an SQL table that its writes have to decode. The others can be copied as bytes. */
export interface ColumnUsage {
  readonly codec: RowCodec;
  /** The columns that the table's rules and indexes read. */
  readonly read: readonly string[];
  /** The columns whose values do not affect the `_key` or the shard. */
  readonly assignable: ReadonlySet<string>;
}

const byRules = new WeakMap<CollectionRules, ColumnUsage | 'all columns'>();

/** A table needs all columns unless it has only the rules of `partialRuleKinds`, and only indexes on columns. */
export function columnUsageOf(
  deps: TransactionDeps,
  collection: CollectionInfo,
  rules: CollectionRules | undefined,
): ColumnUsage | 'all columns' {
  if (rules === undefined || collection.sql === undefined) return 'all columns';
  let usage = byRules.get(rules);
  if (usage === undefined) byRules.set(rules, (usage = findUsage(deps, collection, rules)));
  return usage;
}

function findUsage(
  deps: TransactionDeps,
  collection: CollectionInfo,
  rules: CollectionRules,
): ColumnUsage | 'all columns' {
  const codec = rowCodecOf(collection);
  if (codec === undefined || collection.type !== 'document' || !hasOnly(rules, partialRuleKinds))
    return 'all columns';
  const { columns, layout, sql, shardKey, indexes } = collection;
  const keyColumns = layout!.key?.slots.map((slot) => layout!.slots[slot]!.name) ?? [];
  // Once a column of the key is dropped, an update has to store the `_key`.
  if (keyColumns.includes(undefined)) return 'all columns';
  const indexed = indexes.flatMap((index) => deps.encoderOf(index).attributes);
  const read = [...new Set([...rules.reads, ...indexed])];
  if (!read.every((name): name is string => name !== undefined && codec.hasSlot(name)))
    return 'all columns';
  const fixed = [shardKey, ...(sql!.primaryKey?.columns ?? []), ...keyColumns];
  const names = columns!.map(({ name }) => name);
  const assignable = new Set(names.filter((name) => codec.hasSlot(name) && !fixed.includes(name)));
  return { codec, read, assignable };
}
