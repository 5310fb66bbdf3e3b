import type { Value } from '@themisdb/base';
import { groupedBy, type Relation } from '../names/relations.ts';
import type { SessionCatalog } from '../session-catalog.ts';
import type { SystemTable } from './system-tables.ts';

/** A row by column name. A column that is left out gets the neutral value of its type. */
export type SystemRow = Readonly<Record<string, Value | undefined>>;

/** The objects whose rows a query can need. A source may return the rows of others too. */
export interface Selection {
  readonly relations: readonly Relation[];
  readonly system: readonly SystemTable[];
  /** For a lookup: the key column, and its wanted values. */
  readonly key?: { readonly column: string; readonly values: ReadonlySet<Value> };
}

export type RowSource = (catalog: SessionCatalog, selection: Selection) => Iterable<SystemRow>;

/** The source of the rows that describe relations. `kinds` has the letters of `pg_class.relkind`. */
export function perRelation(
  kinds: string,
  rowsOf: (relation: Relation, catalog: SessionCatalog) => SystemRow | readonly SystemRow[],
): RowSource {
  return function* (catalog, { relations }) {
    for (const relation of relations)
      if (kinds.includes(relation.kind)) yield* [rowsOf(relation, catalog)].flat();
  };
}

export function perSystemTable(
  rowsOf: (table: SystemTable, catalog: SessionCatalog) => SystemRow | readonly SystemRow[],
): RowSource {
  return (catalog, { system }) => system.flatMap((table) => rowsOf(table, catalog));
}

export function unionOf(...sources: readonly RowSource[]): RowSource {
  return function* (catalog, selection) {
    for (const source of sources) yield* source(catalog, selection);
  };
}

/** A source whose rows depend only on the catalog. They are built once for each of its versions, and indexed. */
export function indexed(rowsOf: (catalog: SessionCatalog) => readonly SystemRow[]): RowSource {
  return (catalog, { key }) => {
    const { rows, indexes } = catalog.relations.memo(rowsOf, () => ({
      rows: rowsOf(catalog),
      indexes: new Map<string, Map<Value, SystemRow[]>>(),
    }));
    if (key === undefined) return rows;
    if (!indexes.has(key.column))
      indexes.set(
        key.column,
        groupedBy(rows, (row) => [row[key.column] ?? 0]),
      );
    return [...key.values].flatMap((value) => indexes.get(key.column)!.get(value) ?? []);
  };
}
