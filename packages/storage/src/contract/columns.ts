import type { Vector } from '@themisdb/columnar';

/** The names that lead to an attribute. They must not start with `_id`, `_rev` or `_urn`. */
export type ColumnPath = readonly string[];

/** Consecutive entities of a scan, at least one, as a vector for each requested path. */
export interface ScannedColumns<Entity> {
  readonly length: number;
  readonly vectors: readonly Vector[];
  /** Whether the scan has so few entities that rows are cheaper to process than vectors. */
  readonly isSmall: boolean;
  /** Reads the entities at some ascending positions. */
  records(positions: Int32Array): Promise<Entity[]>;
}
