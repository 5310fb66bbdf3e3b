import type { Value } from '@themisdb/base';
import type { ColumnSpec } from '@themisdb/catalog';
import type { WriteOrigin } from '@themisdb/storage';

/** The work and memory that the expressions of one write have used. They share one limit. */
export interface RowExpenses {
  units: number;
  bytes: number;
}

/** Compiles the expression of a default, a check or a generated column, and lists the attributes that it reads. The query engine implements it. */
export type CompileRowExpression = (
  text: string,
  columns: readonly ColumnSpec[],
) => EvaluateRow & { readonly attributes: readonly string[] };

export type EvaluateRow = (row: Value, spent: RowExpenses, origin?: WriteOrigin) => Value;
