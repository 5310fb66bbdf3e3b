import type { AnalyzerInfo, CollectionSpec, GraphSpec, IndexSpec } from '@themisdb/storage';

/**
 * A part of a backup is JSON, one value per line:
 *
 * - full: `{"$backup": BackupHead}`, then for each collection `{"$collection": n}` and its documents, each
 *   beginning with `_key`, then `{"$end": …}`;
 * - changes: `{"$backup": BackupHead}`, `{"$change": BackedUpChange}` in order, then each collection of time series
 *   as in a full backup, `{"$end": …}`.
 *
 * A time series collection has `{"$points": BackedUpPoints}` lines instead of documents. Points are not
 * in the change log, so a part contains either all of them or none.
 *
 * A part may be divided into pieces, each with its own `$end` line. It is restored by concatenating them.
 * A part or a piece without the `$end` line is truncated.
 */
export const backupFormat = 1;

export interface BackupHead {
  readonly format: typeof backupFormat;
  readonly kind: 'full' | 'changes';
  /**
   * Resume tokens of the change log. The part contains the changes after `from`, up to and including
   * `to`.
   */
  readonly from?: string;
  readonly to: string;
  /** The last version in this part. */
  readonly version: string;
  /** The server's clock when the snapshot was requested. Absent in older backups. */
  readonly timeMs?: number;
  /** All collections that existed at `version`. */
  readonly collections: readonly BackedUpCollection[];
  readonly graphs: readonly (GraphSpec & { readonly namespace: string })[];
  /** Absent in older backups. */
  readonly analyzers?: readonly AnalyzerInfo[];
  /** The co-located namespaces. Absent in older backups. */
  readonly colocated?: readonly string[];
  /** In an incremental part: the schema changes that lead from the previous part's catalog to this one, in order. */
  readonly schemaChanges?: readonly BackedUpSchemaChange[];
}

/** The definitions of a database at one time. */
export type BackedUpCatalog = Pick<
  BackupHead,
  'collections' | 'graphs' | 'analyzers' | 'colocated'
>;

/**
 * `collections` has only the new and the changed ones, whose keyrings have no keys. The other lists are complete if
 * they are present.
 */
export interface BackedUpSchemaChange extends Partial<BackedUpCatalog> {
  readonly version: string;
  /** As `namespace/name`. */
  readonly dropped: readonly string[];
}

export interface BackedUpCollection {
  readonly namespace: string;
  readonly spec: CollectionSpec;
  readonly indexes: readonly IndexSpec[];
  /** The approximate number of documents. */
  readonly count: number;
}

export interface BackedUpChange {
  readonly namespace: string;
  readonly collection: string;
  readonly version: string;
  /**
   * `gap`: this write and the collection's later ones are missing, up to its next `truncate` or `drop`, which
   * deleted the documents before they were backed up.
   */
  readonly operation: 'put' | 'remove' | 'truncate' | 'drop' | 'gap';
  readonly uuid?: string | undefined;
  readonly document?: unknown;
}

/** A chunk of the points of one series, stored column by column. */
export interface BackedUpPoints {
  readonly tags: Readonly<Record<string, string | number | boolean>>;
  readonly times: readonly number[];
  readonly values: readonly number[];
}

export interface BackupEnd {
  /** The number of documents, changes and points in the part. */
  readonly count: number;
  /** The number of points among them. Absent if the points were left out, and in older backups. */
  readonly points?: number | undefined;
}
