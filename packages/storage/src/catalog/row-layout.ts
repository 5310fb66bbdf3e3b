import {
  type CollectionSpec,
  type ColumnSpec,
  type Migration,
  type RowLayout,
  columnIdsOf,
} from '@themisdb/catalog';
import { shardKeyPosition } from '../format/primary-key.ts';

function slottedNames(columns: readonly ColumnSpec[]): string[] {
  return columns.map(({ name }) => name).filter((name) => name !== '_key');
}

/** The slots of dropped columns count too. A rewrite frees them if a table would have more. */
export const slotsMax = 1600;

/**
 * Returns the layout of a new collection, if it is a table.
 * @param numbered For a rewritten table, the layout whose positions the columns keep, because SQL shows them.
 */
export function firstLayout(spec: CollectionSpec, numbered?: RowLayout): RowLayout | undefined {
  if (spec.columns === undefined) return undefined;
  const names =
    numbered !== undefined && numbered.slots.length <= slotsMax
      ? numbered.slots.map(({ name }) => name)
      : (numbered?.slots.flatMap(({ name }) => name ?? []) ?? slottedNames(spec.columns));
  const ids = columnIdsOf(numbered);
  let last = 0;
  const slots = names.map((name) => {
    const implied = ++last;
    if (name === undefined) return {};
    last = ids.get(name) ?? implied;
    return last === implied ? { name } : { name, id: last };
  });
  const keySlots = spec.sql?.primaryKey?.columns.map((name) => names.indexOf(name));
  if (keySlots === undefined || keySlots.includes(-1)) return { slots };
  return { slots, key: { slots: keySlots, shardKeyAt: shardKeyPosition(spec) } };
}

/** Returns the layout after a change of columns that writes no row. Without a migration, no value is lost. */
export function nextLayout(
  layout: RowLayout | undefined,
  columns: readonly ColumnSpec[] | undefined,
  migration?: Pick<Migration, 'keptColumns' | 'missingValues'>,
): RowLayout | undefined {
  if (layout === undefined || columns === undefined) return layout;
  const slots = layout.slots.map((slot) => {
    if (migration === undefined || slot.name === undefined) return slot;
    const name = migration.keptColumns.get(slot.name);
    if (name !== undefined) return { ...slot, name };
    return slot.id === undefined ? {} : { id: slot.id };
  });
  const known = new Set(slots.map(({ name }) => name));
  for (const name of slottedNames(columns)) {
    const missing = migration?.missingValues?.get(name);
    if (!known.has(name)) slots.push(missing === undefined ? { name } : { name, missing });
  }
  return { ...layout, slots };
}

/** Whether a row that was written under one layout has other attributes under a later one. */
export function readsDifferently(
  before: RowLayout | undefined,
  after: RowLayout | undefined,
): boolean {
  const old = before?.slots ?? [];
  return (
    after?.slots.some(({ name, missing }, n) =>
      n < old.length ? name !== old[n]!.name : missing !== undefined,
    ) === true
  );
}
