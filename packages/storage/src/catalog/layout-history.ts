// A change of columns writes no row, so an old version of a row can be read under any later layout. The change feed
// must nevertheless show each row with the columns that it had when it was written.

import type { CollectionInfo } from '@themisdb/catalog';
import type { Timestamp } from '../contract/transaction.ts';
import { formatTimestamp } from '../format/timestamp.ts';
import type { CatalogEntry, LayoutChange } from './catalog.ts';
import { readsDifferently } from './row-layout.ts';

/** Adds the layout that `entry` replaces at `version` to its history, and forgets those that no retained change has. */
export function withLayoutHistory(
  entry: CatalogEntry,
  before: CatalogEntry | undefined,
  { version, trimmedVersion }: Readonly<Record<'version' | 'trimmedVersion', Timestamp>>,
): CatalogEntry {
  const [old, next] = [before?.info.layout?.slots, entry.info.layout?.slots];
  if (old === undefined || next === undefined) return entry;
  const trimmed = formatTimestamp(trimmedVersion);
  const changes = (before!.layoutChanges ?? []).filter((each) => each.version > trimmed);
  const slots = [...old.entries()].filter(([n, { name }]) => next[n]?.name !== name);
  const primaryKey = before!.info.sql?.primaryKey;
  const losesKey = primaryKey !== undefined && entry.info.sql?.primaryKey === undefined;
  if (slots.length > 0 || next.length !== old.length || losesKey)
    changes.push({ version: formatTimestamp(version), slotCount: old.length, slots, primaryKey });
  const alteredAt = readsDifferently(before!.info.layout, entry.info.layout)
    ? version
    : before!.alteredAt;
  return { ...entry, alteredAt, layoutChanges: changes.length > 0 ? changes : undefined };
}

const definitionsBefore = new WeakMap<LayoutChange, CollectionInfo>();

/** Returns a definition that decodes rows, and names their primary key, as they were at a version. */
export function definitionAt(
  { info, layoutChanges }: CatalogEntry,
  version: Timestamp,
): CollectionInfo {
  if (layoutChanges === undefined) return info;
  const text = formatTimestamp(version);
  return layoutChanges
    .filter((change) => change.version > text)
    .reduceRight(definitionBefore, info);
}

function definitionBefore(later: CollectionInfo, change: LayoutChange): CollectionInfo {
  let info = definitionsBefore.get(change);
  if (info !== undefined) return info;
  const slots = later.layout!.slots.slice(0, change.slotCount);
  for (const [n, slot] of change.slots) slots[n] = slot;
  const sql = { primaryKey: change.primaryKey };
  info = { ...later, columns: undefined, sql, layout: { ...later.layout, slots } };
  definitionsBefore.set(change, info);
  return info;
}
