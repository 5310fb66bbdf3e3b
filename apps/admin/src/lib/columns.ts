import { uniqueColumnNames, type SqlResponse } from '@themisdb/protocol';
import { shortType } from './tables.ts';
import { preview } from './preview.ts';
import { typeOf, type ValueType } from './value-type.ts';

/** A result column, inferred from the rows. */
export interface ResultColumn {
  /**
   * The attribute that the column shows. If the rows are not objects, the name is undefined and the column
   * shows the whole row.
   */
  readonly name: string | undefined;
  /** The type of the non-null values, or `mixed` if their types differ. */
  readonly type: ValueType | 'mixed';
  readonly sqlType?: string | undefined;
  /** A width in pixels that fits most values. */
  readonly width: number;
}

const sampleMax = 200;
/**
 * Bars are drawn only for results with at most this many rows. In a longer result, they would not help to
 * compare values.
 */
const barRowsMax = 200;
const characterPx = 8.4;
/** The width of the type label next to the column name. */
const typePx = 40;

const bookkeeping: ReadonlySet<string | undefined> = new Set(['_id', '_rev', '_urn']);

export function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/**
 * Infers the columns of a result, in order of appearance. Only the first rows determine their widths. System attributes such as
 * `_rev` come last.
 */
export function columnsOf(
  rows: readonly unknown[],
  hidden: readonly string[] = [],
  declared: SqlResponse['columns'] = [],
): readonly ResultColumn[] {
  const sqlTypes = new Map<string | undefined, string>(
    uniqueColumnNames(declared).map((name, i) => [name, shortType(declared[i]!.type)]),
  );
  const found = new Map<string | undefined, { types: Set<ValueType>; characters: number }>();
  const see = (name: string | undefined, value: unknown): void => {
    let column = found.get(name);
    if (column === undefined) {
      found.set(
        name,
        (column = {
          types: new Set(),
          characters:
            (name ?? 'value').length +
            Math.max(typePx / characterPx, sqlTypes.get(name)?.length ?? 0),
        }),
      );
    }
    column.types.add(typeOf(value));
    column.characters = Math.max(column.characters, preview(value, 40).length);
  };
  // An object lists names such as `2024` first, so the order of SQL's columns is fixed here.
  if (rows.length > 0) for (const name of sqlTypes.keys()) see(name, null);
  for (const row of rows.slice(0, sampleMax)) {
    if (isRecord(row)) for (const name of Object.keys(row)) see(name, row[name]);
    else see(undefined, row);
  }
  for (const row of declared.length === 0 ? rows.slice(sampleMax) : [])
    if (isRecord(row)) {
      for (const name in row) if (!found.has(name)) see(name, row[name]);
    } else if (!found.has(undefined)) see(undefined, row);
  for (const name of hidden) found.delete(name);
  // The `_key` of an edge also comes last. It is usually generated, so it is less informative than `_from`
  // and `_to`.
  const isLast = (name: string | undefined): number =>
    Number(
      !sqlTypes.has(name) && (bookkeeping.has(name) || (name === '_key' && found.has('_from'))),
    );
  return [...found]
    .sort(([a], [b]) => isLast(a) - isLast(b))
    .map(([name, { types, characters }]) => ({
      name,
      type: commonType(types),
      sqlType: sqlTypes.get(name),
      width: Math.round(Math.min(320, 26 + characters * characterPx)),
    }));
}

function commonType(types: ReadonlySet<ValueType>): ValueType | 'mixed' {
  const known = new Set(types);
  known.delete('null');
  if (known.has('float')) known.delete('int');
  if (known.size === 0) return 'null';
  return known.size === 1 ? [...known][0]! : 'mixed';
}

/**
 * Picks the column to draw as bars: the first numeric column whose values are non-negative and not all
 * equal. Also returns its maximum.
 */
export function barsOf(
  rows: readonly unknown[],
  columns: readonly ResultColumn[],
): { readonly name: string; readonly max: number } | undefined {
  if (rows.length < 2 || rows.length > barRowsMax) return undefined;
  for (const { name, type } of columns) {
    if (name === undefined || (type !== 'int' && type !== 'float')) continue;
    const values = rows.map((row) => Number(cellOf(row, name) ?? 0));
    const max = Math.max(...values);
    const min = Math.min(...values);
    if (min >= 0 && max > min) return { name, max };
  }
  return undefined;
}

export function cellOf(row: unknown, name: string | undefined): unknown {
  if (name === undefined) return isRecord(row) ? undefined : row;
  return isRecord(row) && Object.hasOwn(row, name) ? row[name] : undefined;
}
