import { columnsOf, isRecord, type ResultColumn } from '../../lib/columns.ts';
import { uniqueColumnNames, type SqlResponse } from '@themisdb/protocol';
import { isNumberType } from '../../lib/tables.ts';

/** The charting options for a query result. */
export interface ChartOptions {
  /** The columns that can be the axis: all except those with nested values. */
  readonly axes: readonly string[];
  /** Columns of numbers. */
  readonly numbers: readonly string[];
  /** The default axis. */
  readonly axis: string;
  readonly series: readonly string[];
  /** Whether to draw lines (for times and sequences) rather than bars (for categories). */
  readonly isLine: boolean;
}

const isNumber = ({ type }: ResultColumn): boolean => type === 'int' || type === 'float';
const ordered = /date|time|year|month|day|hour|week/i;

/** Returns the charting options for the rows, or undefined if they cannot be charted. */
export function chartOptionsOf(rows: readonly unknown[]): ChartOptions | undefined {
  const columns = columnsOf(rows).filter(
    (column): column is ResultColumn & { name: string } =>
      column.name !== undefined && column.type !== 'array' && column.type !== 'object',
  );
  const numbers = columns.filter(isNumber).map(({ name }) => name);
  const axis =
    columns.find(({ name }) => ordered.test(name)) ??
    columns.find((column) => !isNumber(column)) ??
    columns[0];
  if (axis === undefined || numbers.length === 0) return undefined;
  const others = numbers.filter((name) => name !== axis.name);
  return {
    axes: columns.map(({ name }) => name),
    numbers,
    axis: axis.name,
    series: (others.length === 0 ? numbers : others).slice(0, 1),
    isLine: ordered.test(axis.name) || isNumber(axis),
  };
}

/** Converts the numbers that SQL sends as text, and bigints. A chart does not need all their digits. */
export function withNumbers(
  rows: readonly unknown[],
  declared: SqlResponse['columns'] = [],
): unknown[] {
  const numeric = uniqueColumnNames(declared).filter((_, at) => isNumberType(declared[at]!.type));
  const convert = ([name, value]: [string, unknown]): [string, unknown] => [
    name,
    typeof value === 'bigint' || (value !== null && numeric.includes(name)) ? Number(value) : value,
  ];
  return rows.map((row) =>
    isRecord(row) ? Object.fromEntries(Object.entries(row).map(convert)) : row,
  );
}
