// A rename or a change of columns writes no row, so an old version of a row can be read under any later definition. The
// change feed must nevertheless show each row with the collection name and the columns that it had when it was written.

import type { CollectionInfo } from '@themisdb/catalog';
import type { Timestamp } from '../contract/transaction.ts';
import { formatTimestamp } from '../format/timestamp.ts';
import type { CatalogEntry, LayoutChange } from './catalog.ts';
import { readsDifferently } from './row-layout.ts';

type Versions = Readonly<Record<'version' | 'trimmedVersion', Timestamp>>;

/** Adds the name and the layout that `entry` replaces at `version` to its history, and forgets those that no retained change has. */
export function withHistory(
  entry: CatalogEntry,
  before: CatalogEntry | undefined,
  versions: Versions,
): CatalogEntry {
  if (before === undefined) return entry;
  const trimmed = formatTimestamp(versions.trimmedVersion);
  const names = (before.formerNames ?? []).filter((each) => each.version > trimmed);
  // Nobody has seen the name of a hidden collection.
  const isRenamed = before.info.name !== entry.info.name && before.info.state !== 'hidden';
  if (isRenamed) names.push({ name: before.info.name, version: formatTimestamp(versions.version) });
  const isAltered = isRenamed || readsDifferently(before.info.layout, entry.info.layout);
  return {
    ...entry,
    alteredAt: isAltered ? versions.version : before.alteredAt,
    formerNames: names.length > 0 ? names : undefined,
    layoutChanges: layoutChangesAfter(entry, before, versions),
  };
}

/** Returns the name that a collection had at a version. */
export function nameAt({ info, formerNames }: CatalogEntry, version: Timestamp): string {
  if (formerNames === undefined) return info.name;
  const text = formatTimestamp(version);
  return formerNames.find((each) => each.version > text)?.name ?? info.name;
}

function layoutChangesAfter(
  entry: CatalogEntry,
  before: CatalogEntry,
  { version, trimmedVersion }: Versions,
): CatalogEntry['layoutChanges'] {
  const old = before.info.layout?.slots;
  const next = entry.info.layout?.slots;
  if (old === undefined || next === undefined) return undefined;
  const trimmed = formatTimestamp(trimmedVersion);
  const changes = (before.layoutChanges ?? []).filter((each) => each.version > trimmed);
  const slots = [...old.entries()].filter(([n, { name }]) => next[n]?.name !== name);
  const names = new Set(slots.map(([, { name }]) => name));
  const columns = (before.info.columns ?? []).filter(({ name }) => names.has(name));
  const primaryKey = before.info.sql?.primaryKey;
  const losesKey = primaryKey !== undefined && entry.info.sql?.primaryKey === undefined;
  if (slots.length > 0 || next.length !== old.length || losesKey)
    changes.push({
      version: formatTimestamp(version),
      slotCount: old.length,
      slots,
      columns,
      primaryKey,
    });
  return changes.length > 0 ? changes : undefined;
}

/** Returns the columns that a table had at a version, in no particular order. It may add some of a later time. */
export function columnsAt(
  { info, layoutChanges = [] }: CatalogEntry,
  version: Timestamp,
): CollectionInfo['columns'] {
  if (layoutChanges.length === 0) return info.columns;
  const text = formatTimestamp(version);
  const byName = new Map(info.columns?.map((column) => [column.name, column]));
  for (const change of layoutChanges.filter((each) => each.version > text).reverse())
    for (const column of change.columns) byName.set(column.name, column);
  return [...byName.values()];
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
