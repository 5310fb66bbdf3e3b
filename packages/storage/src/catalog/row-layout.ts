import type { CollectionSpec, ColumnSpec, Migration, RowLayout } from '../contract/catalog.ts';
import { shardKeyPosition } from '../format/primary-key.ts';

function slottedNames(columns: readonly ColumnSpec[]): string[] {
  return columns.map(({ name }) => name).filter((name) => name !== '_key');
}

/** Returns the layout of a new collection, if it is a table. */
export function firstLayout(spec: CollectionSpec): RowLayout | undefined {
  if (spec.columns === undefined) return undefined;
  const names = slottedNames(spec.columns);
  const slots = names.map((name) => ({ name }));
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
    return name === undefined ? {} : { ...slot, name };
  });
  const known = new Set(slots.map(({ name }) => name));
  for (const name of slottedNames(columns)) {
    const missing = migration?.missingValues?.get(name);
    if (!known.has(name)) slots.push(missing === undefined ? { name } : { name, missing });
  }
  return { ...layout, slots };
}
