import { themisError, type PolicyDefinition, type Uuid } from '@themisdb/protocol';
import { shardName } from '@themisdb/sharding';
import type { ValueObject } from '@themisdb/base';
import type {
  AnalyzerInfo,
  CollectionSpec,
  GraphSpec,
  IndexSpec,
  RowLayout,
} from '@themisdb/catalog';

/**
 * A part of a backup is JSON, one value per line:
 *
 * - full: `{"$backup": BackupHead}`, then for each collection `{"$collection": n}` and its documents, each
 *   beginning with `_key`, then `{"$end": …}`;
 * - changes: `{"$backup": BackupHead}`, `{"$change": BackedUpChange}` in order, `{"$end": …}`.
 *
 * In the full backups that a cluster writes, a collection has frames with run files (`run-frames.ts`) instead of documents.
 * A time series collection has `{"$points": BackedUpPoints}` lines instead of documents.
 *
 * Collections are identified by their ids. A truncation or a rewrite drops one collection and creates another, so a
 * restore needs only the lines of the collections that exist at its target time. A row has the columns that its table had
 * at the version of its line.
 *
 * A part may be divided into pieces, each with its own `$end` line. It is restored by concatenating them.
 * A part or a piece without the `$end` line is truncated.
 */
export const backupFormat = 4;
/** Format 3 has neither encrypted points nor encrypted vectors in binary form. */
export const oldestBackupFormat = 3;

export interface BackupHead {
  readonly format: number;
  readonly kind: 'full' | 'changes';
  /**
   * Resume tokens of the change log. The part contains the changes after `from`, up to and including
   * `to`.
   */
  readonly from?: string;
  readonly to: string;
  /** The last version in this part. */
  readonly version: string;
  /** The server's clock when the snapshot was requested. */
  readonly timeMs: number;
  /** All collections that existed at `version`, including hidden ones. */
  readonly collections: readonly BackedUpCollection[];
  readonly graphs: readonly (GraphSpec & { readonly namespace: string })[];
  readonly analyzers: readonly AnalyzerInfo[];
  /** The co-located namespaces. */
  readonly colocated: readonly string[];
  /** The placement policies, if there are any. A restore only reports them. */
  readonly policies?: readonly PolicyDefinition[];
  /** In an incremental part: the schema changes that lead from the previous part's catalog to this one, in order. */
  readonly schemaChanges?: readonly BackedUpSchemaChange[];
  /** In an incremental part: the ids of the collections whose data it changes. */
  readonly written?: readonly number[];
  /** For a standby: the collections that it gets in full, because some of their changes are in an unavailable log. */
  readonly recopied?: readonly number[];
  /** Set if the part has run files. Unless `isLinkable`, some pieces have documents instead, so index entries are missing. */
  readonly runs?: { readonly dataFormat: number; readonly isLinkable: boolean };
  /** Set if the part is partial; see `backup-scope.ts`. */
  readonly omitted?: Omission | undefined;
}

/** The shards that were unavailable, and the ids of the collections that may have rows there. */
export interface Omission {
  readonly shards: readonly number[];
  readonly collections: readonly number[];
}

export function partialBackupText(shards: readonly number[]): string {
  if (shards.length === 0)
    return 'the backup is partial: it is of a standby that followed only some shards of its primary';
  return `the backup is partial: it lacks the data of ${shards.map(shardName).join(', ')}, which had no leader`;
}

/** The definitions of a database at one time. */
export type BackedUpCatalog = Pick<
  BackupHead,
  'collections' | 'graphs' | 'analyzers' | 'colocated'
>;

/**
 * `collections` has only the new and the changed ones. The other lists are complete if
 * they are present.
 */
export interface BackedUpSchemaChange extends Partial<BackedUpCatalog> {
  readonly version: string;
  readonly dropped: readonly number[];
}

export interface BackedUpCollection {
  readonly id: number;
  readonly namespace: string;
  readonly spec: CollectionSpec;
  readonly layout?: RowLayout | undefined;
  readonly indexes: readonly BackedUpIndex[];
  /** The approximate number of documents. */
  readonly count: number;
  readonly isColocated?: true | undefined;
  /** Set while a rewrite or a restore fills the collection. */
  readonly isHidden?: true | undefined;
}

export interface BackedUpIndex extends IndexSpec {
  readonly id: number;
}

/** One write to the collection `id`. */
export type BackedUpChange = { readonly id: number; readonly version: string } & (
  | { readonly put: ValueObject }
  /** The `_key` of a document or a series, or its uuid if an erasure has taken the key. */
  | { readonly remove: string; readonly isUuid?: true }
  | { readonly points: BackedUpPoints }
);

/** A chunk of the points of one series, stored column by column. */
export interface BackedUpPoints {
  readonly tags: ValueObject;
  readonly times: readonly number[];
  /** Null removes a point. It is empty if they are encrypted. */
  readonly values: readonly (number | null)[];
  /** The stored block as base64, and the uuid of the series to which its encryption is bound. */
  readonly encrypted?: { readonly series: Uuid; readonly block: string };
}

export interface BackupEnd {
  /** The number of documents, changes and points in the part. */
  readonly count: number;
}

export function damaged(why: string, cause?: unknown): Error {
  return themisError('BACKUP_CORRUPT', {
    message: `this part of the backup is damaged: ${why}`,
    ...(cause === undefined ? {} : { cause }),
  });
}
