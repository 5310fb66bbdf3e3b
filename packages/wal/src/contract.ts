/**
 * The write-ahead log (WAL): a durable, append-only log shared by all record groups of a store (one
 * group per shard).
 *
 * - **Order**: `replay` returns records in the order of the `append` calls. Within a group, `index`
 *   increases by one per record. An `append` at an existing index discards the group's records from that
 *   index on, as when a new Raft leader overwrites an uncommitted tail. An empty group may start at any
 *   index: after a snapshot, truncate the whole group and then append.
 * - **Durability**: `append` resolves when its records are on disk. All appends made in one event loop
 *   iteration or during a sync share one durable write (group commit). After a crash, any prefix of the
 *   unacknowledged records may exist.
 * - **Torn tail**: an incomplete or damaged batch at the end of the last segment is assumed to be
 *   unacknowledged. It is truncated on open, logged, and counted in `tornBytes`. Earlier damage fails with
 *   `LOG_CORRUPT`, naming the file and offset. Damage in the last batch before a crash is indistinguishable
 *   from a torn write, so `close` appends a marker that makes it detectable after a clean shutdown.
 * - **Errors**: after `DISK_FULL`, the log ends at its last good record and remains usable. To prevent
 *   gaps, all queued appends fail with the same error, and so do a group's later appends until the group
 *   resumes at its first failed index. A failed sync is fatal and never retried: in-flight and later calls
 *   reject with `STORE_FAILED`. A payload above 64 MiB or an append above 256 MiB fails with
 *   `LIMIT_EXCEEDED`.
 * - **Ownership**: the caller must not modify payloads until `append` settles. Payloads from `replay` are
 *   views into one buffer per batch, and must be copied if they are kept.
 */
export interface Wal {
  append(records: readonly WalRecord[]): Promise<void>;
  /**
   * Preallocates space for about `bytes` of payload, or returns undefined if there is enough already.
   * Rejects with `DISK_FULL` if an append of that size would. The space is not exclusive, so another
   * append may use it.
   */
  reserve(bytes: number): Promise<void> | undefined;
  /**
   * Reads a group's acknowledged records in order, in batches of about 1 MiB, starting at `fromIndex` or
   * the first retained record. Concurrent appends are included. Concurrently truncated records are
   * skipped, so a consumer that needs them must check the indexes.
   */
  replay(group: number, fromIndex?: number): AsyncIterableIterator<WalRecord[]>;
  /**
   * Reads all records of these groups in one pass, in order within each group, and copies their
   * payloads. Intended for node startup: there must be no concurrent appends or truncations.
   */
  readGroups(groups: readonly number[]): Promise<ReadonlyMap<number, readonly WalRecord[]>>;
  /** Returns a group's first and last retained, acknowledged index, or undefined if it is empty. */
  bounds(group: number): { readonly first: number; readonly last: number } | undefined;
  /** The groups that hold records, in ascending order. */
  groups(): number[];
  /**
   * Discards the group's records below `index`, and resolves when the truncation is durable. Unused
   * segments are removed in the background. If a few live records pin an old segment of a mostly dead
   * log, they are relocated to the end.
   */
  truncateBefore(group: number, index: number): Promise<void>;
  /** Rewrites the live records, so that no file has a record that was truncated before the call. Absent if there are no files. */
  purge?(): Promise<void>;
  stats(): WalStats;
  /** Waits for in-flight appends and closes the log. All later calls reject. */
  close(): Promise<void>;
}

export interface WalRecord {
  /** The group that the record belongs to, an unsigned 32-bit integer. */
  readonly group: number;
  /** Starts at 1; below 2^53. */
  readonly index: number;
  /** Raft term; below 2^53. A single node stays in term 1. */
  readonly term: number;
  /** A byte whose meaning the caller defines, for example to tell log entries from hard state. */
  readonly kind: number;
  readonly payload: Uint8Array;
}

export interface WalStats {
  readonly segments: number;
  /** Bytes written in the segments that are kept. */
  readonly bytes: number;
  /** The part of `bytes` that is still needed. */
  readonly liveBytes: number;
  /** The number of appends acknowledged since the log was opened. */
  readonly appends: number;
  /** The number of records acknowledged since the log was opened. */
  readonly records: number;
  readonly syncs: number;
  /** Bytes written to disk since open, including headers and moved records. */
  readonly writtenBytes: number;
  /** Appends not yet acknowledged, and their bytes in memory; used for back-pressure. */
  readonly waitingAppends: number;
  readonly waitingBytes: number;
  /** Records moved to the end to free an old segment, since open. */
  readonly relocatedRecords: number;
  /** Bytes cut off a torn tail at open. */
  readonly tornBytes: number;
}
