import type { Value } from '@themisdb/base';
import type { ColumnSpec } from '@themisdb/storage';

/** Compiles the expression of a default or of a generated column. The query engine implements it. */
export type CompileRowExpression = (
  text: string,
  columns: readonly ColumnSpec[],
) => (row: Value) => Value;
