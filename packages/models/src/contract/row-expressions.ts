import type { Value } from '@themisdb/base';
import type { ColumnSpec } from '@themisdb/catalog';
import type { WriteOrigin } from '@themisdb/storage';

/** The work and memory that the expressions of one write have used. They share one limit. */
export interface RowExpenses {
  units: number;
  bytes: number;
}

/** Compiles the expression of a default or of a generated column. The query engine implements it. */
export type CompileRowExpression = (
  text: string,
  columns: readonly ColumnSpec[],
) => (row: Value, spent: RowExpenses, origin?: WriteOrigin) => Value;
