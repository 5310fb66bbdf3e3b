import type { Awaitable, ByteWriter } from '@themisdb/base';

/**
 * The ordered key-value interface that every storage engine implements.
 *
 * - **Order**: keys are byte strings in bytewise order; a prefix sorts before its extensions.
 * - **Waiting**: `get`, `multiGet` and `write` return a promise only if they have to wait.
 * - **Visibility**: after `write` completes, every later `get`, `scan` and `snapshot` sees the whole
 * batch. No read sees part of a batch; reads that started earlier see all of it or none. A `multiGet`
 * reads one consistent state, and a `scan` reads the state as of its first `next`.
 * - **Durability**: `write` guarantees none. After a crash the engine recovers a prefix of the written
 * batches that includes the last completed `flush`. The write-ahead log (`@themisdb/wal`) provides
 * durability.
 * - **Ownership**: returned bytes stay valid and must not be modified, because the engine may return them
 * again. They may be views that keep a larger block in memory, so copy them for long-term use. Bytes
 * passed to the engine, including keys and bounds, must not be modified afterwards.
 * - **Errors**: `DATA_CORRUPT` on a checksum mismatch, `DISK_FULL` and `DISK_IO`. Every call after `close`
 * or a fatal error throws `STORE_FAILED`. A failed write may be lost, but is never partially applied.
 * - **Close** waits for gets and writes in flight. Scans in flight fail with `STORE_FAILED`.
 */
export interface KvEngine {
  get(key: Uint8Array, options?: ReadOptions): Awaitable<Uint8Array | undefined>;
  /** Returns one value per key, in the same order. Cheaper than separate gets. */
  multiGet(
    keys: readonly Uint8Array[],
    options?: ReadOptions,
  ): Awaitable<(Uint8Array | undefined)[]>;
  /**
   * Yields non-empty batches of entries in key order, descending if `reverse`. No resources are held
   * before the first `next`. To stop early, call `return`, as `for await` does.
   */
  scan(range: KvRange, options?: ScanOptions): AsyncIterableIterator<KvEntry[]>;
  /**
   * Like `scan`, as far as the entries are in memory. It never waits and holds no resources, so it must be read before the
   * caller waits for anything. Absent in engines that keep no entries in memory.
   */
  cursor?(range: KvSpan, options: CursorOptions): KvCursor;
  /** Present in engines that store blocks. Call the function `scanBlocks`, which serves every engine. */
  scanBlocks?(range: KvRange, options?: ReadOptions): AsyncIterable<KvBlock>;
  /** Present in engines that store layers. Call the function `piecesOf`, which serves every engine. */
  piecesOf?(range: KvRange, options: ReadOptions): KvPiece[];
  /** Does the slow part of an `ingest` of this file in advance, so that other writes do not wait for it. */
  prepareIngest?(run: PackedRun): Promise<void>;
  /** The sorted runs of a region, relative to their limit. Above 1, loads should slow down for the merges. */
  congestion?(region: Uint8Array): number;
  /**
   * Merges the layers of a region, if it has any, and leaves out the entries that `keep` removes from their blocks.
   * This is cheaper than deleting them, but not atomic, and some may remain.
   */
  prune?(region: Uint8Array, keep: (block: KvBlock) => KvBlock): Promise<void>;
  /** Merges the layers of every region, so that no sorted run keeps a deleted entry. */
  rewriteRuns?(): Promise<void>;
  /**
   * Reads all files and verifies their checksums. Damage is reported as if a read had found it, and is not thrown.
   * @param pause Awaited after each step, with the number of bytes that it has read. It may throw to end the scrub.
   */
  scrub?(pause: (bytes: number) => Promise<void>): Promise<void>;
  /** Present in engines that store sorted runs. */
  readonly damage?: KvDamage | undefined;
  /** Present while other processes may mirror the engine. */
  readonly mirrors?: KvMirrors | undefined;
  /**
   * Applies a batch atomically. Batches take effect in call order.
   * @param origin What mirrors receive in place of the batch.
   */
  write(batch: KvBatch, origin?: BatchOrigin): Awaitable<void>;
  /** Takes a snapshot that includes all resolved writes, and possibly later ones. It must be released. */
  snapshot(): KvSnapshot;
  /** Makes all earlier writes durable. */
  flush(): Promise<void>;
  compact(range?: KvRange): Promise<void>;
  /**
   * Resolves once no file has an entry that was deleted before the oldest snapshot, except the runs that `rewriteRuns` serves.
   * It waits for the scans that are open. Absent in engines without files.
   */
  purge?(signal: AbortSignal): Promise<void>;
  /** Estimates the size of a range on disk, in bytes. */
  approximateSize(range: KvRange): Promise<number>;
  stats(): KvStats;
  /** Whether files are waiting to be compacted. Absent in engines that do not compact. */
  isCompactionPending?(): Promise<boolean>;
  close(): Promise<void>;
}

/** What the writer of an engine needs to know about its mirrors. See `Mirrors`. */
export interface KvMirrors {
  /** Every state that a mirror can still read includes this log up to the returned index. Infinity without mirrors. */
  oldestIndex(log: number): number;
  /** Passes what `encode` writes to `EngineMirror.onNotice` of the present mirrors, in order with the batches. */
  announce(log: number, encode: (out: ByteWriter) => void): void;
}

/** The entries of a log, from which a mirror derives a batch itself. */
export interface BatchOrigin {
  readonly log: number;
  /** The index of the last entry. */
  readonly index: number;
  /** The number of writes, at the start of the batch, that follow from the entries. */
  readonly writes: number;
  /** Encodes the entries for the mirror's `OriginListener`. */
  encode(out: ByteWriter): void;
}

/** The parts of sorted runs that cannot be read. All other reads, and all writes, go on. */
export interface KvDamage {
  ranges(): DamagedRange[];
  /** The ranges of which the listener has found no intact copy. */
  lost(): DamagedRange[];
  /** Replaces the listener. */
  listen(listener: DamageListener): void;
  /** The paths of the run files that a crash has left behind, and that the log may need. See `LayersOptions.listCopies`. */
  leftovers(): readonly string[];
  removeLeftovers(): Promise<void>;
  /** Inspects the run files that have vanished from their folder. Call it before the log deletes its copies. */
  findMissing(): Promise<void>;
}

export interface DamageListener {
  /** Called when `ranges` may have grown. */
  onFound(): void;
  isLost(range: DamagedRange): boolean;
  /** Returns the error for a lookup or a scan that has met damage. Reads of a `KvPiece` throw the cause itself. */
  errorFor(region: Uint8Array, cause: Error): Promise<Error>;
}

export interface DamagedRange {
  readonly region: Uint8Array;
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
  readonly path: string;
  /**
   * Repairs the keys from `gte` up to `lt`. Earlier snapshots stay damaged.
   * @param file All entries that these keys had at any one time between the call of `ranges` and the last `flush`, as
   * in `PackedRun`. Undefined if there were none.
   */
  replace(lt: Uint8Array, file: Uint8Array | undefined): Promise<void>;
}

/** A key range with optional bounds: `gte` is inclusive and `lt` is exclusive. */
export interface KvRange {
  readonly gte?: Uint8Array | undefined;
  readonly lt?: Uint8Array | undefined;
}

/** A key range with both bounds. */
export interface KvSpan {
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
}

export interface CursorOptions {
  readonly snapshot: KvSnapshot;
  readonly reverse: boolean;
}

/** Steps through sorted entries. */
export interface KvCursor {
  /** Moves to the next entry. Returns false at the end, and if the cursor stalls. */
  advance(): boolean;
  readonly key: Uint8Array;
  /** Undefined for a tombstone, which only the inputs of a `MergedCursor` have. */
  readonly value: Uint8Array | undefined;
  /** Set if the cursor has stopped before its end. The caller must then use `scan`, which also fills the caches. */
  readonly isStalled: boolean;
  /** The number of tombstones that the last `advance` has left out. */
  readonly tombstones?: number;
}

export interface ReadOptions {
  readonly snapshot?: KvSnapshot | undefined;
}

/** Engines on disk end a batch of a scan at about this size, however many entries were asked for. */
export const scanBatchBytes: number = 8 * 2 ** 20;

export interface ScanOptions extends ReadOptions {
  readonly reverse?: boolean | undefined;
  /** The maximum total number of entries. Default: unlimited. */
  readonly limit?: number | undefined;
  /** The maximum number of entries per batch. Any batch may be smaller, not only the last. Default 256. */
  readonly batchEntries?: number | undefined;
  /** Returns empty values, which is cheaper when only the keys are needed. */
  readonly keysOnly?: boolean | undefined;
}

export interface KvEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export interface KvSnapshot {
  /**
   * Releases the snapshot; repeated calls have no effect. Reads in flight complete, but starting a new
   * one is a bug.
   */
  release(): void;
}

export type KvOperation =
  | { readonly type: 'put'; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly type: 'delete'; readonly key: Uint8Array }
  | { readonly type: 'deleteRange'; readonly gte: Uint8Array; readonly lt: Uint8Array };

/** Entries in one buffer. `places` has four offsets for each: the start and end of its key, then of its value. */
export interface KvBlock {
  readonly bytes: Uint8Array;
  readonly places: Uint32Array;
}

/** Consecutive entries of one region. */
export interface PackedRun {
  readonly region: Uint8Array;
  /** A file from `RunWriter`, whose keys lack the prefix of the region. */
  readonly file: Uint8Array;
  /** Set if the file is to be read as `link` would with this header. */
  readonly header?: Uint8Array | undefined;
  /** A durable copy of the file that never changes. The engine may share it instead of writing its own. */
  readonly path?: string | undefined;
}

/** The entries and tombstones that one layer of an engine has in a range. */
export interface KvPiece {
  /** Set for a part of a stored file. It has no entry outside of these bounds. */
  readonly extent?: {
    readonly gte: Uint8Array;
    readonly lt: Uint8Array;
    readonly hasRemovals: boolean;
  };
  /** Yields those from a key on. */
  blocks(gte?: Uint8Array): AsyncIterable<KvBlock> | Iterable<KvBlock>;
  /** Estimates the size on disk of those below a key, in bytes. */
  size(lt?: Uint8Array): Awaitable<number>;
  /**
   * Present if the piece is exactly one stored file. Reads and verifies it, and awaits `pause` between the steps.
   * @throws DATA_CORRUPT
   */
  readonly readFile?: ((pause: () => Promise<void>) => Promise<PackedRun>) | undefined;
}

/**
 * A write of many entries into a region: all keys with one prefix, such as those of a collection. The memory engine
 * and `withLayers` support it. If it directly follows the deletion of a range that contains all its keys, its files can join an
 * existing layer, which saves later merges.
 */
export type KvBulkWrite =
  /** Puts the entries of a file, and deletes the keys of its tombstones. */
  | ({
      readonly type: 'ingest';
      /** Makes the engine inspect the file at once. */
      readonly isDamaged?: boolean;
    } & PackedRun)
  /**
   * Puts the entries of the region `from`, to which only `ingest` has added. An entry whose value is `removalMarker`
   * deletes its key instead. `header` overwrites the first bytes of every other value.
   */
  | {
      readonly type: 'link';
      readonly region: Uint8Array;
      readonly from: Uint8Array;
      readonly header?: Uint8Array | undefined;
    }
  /**
   * Like `ingest`, for a piece of another region that has an `extent`. Both regions then use the same file. The snapshot of the
   * piece must stay open until the write has ended.
   */
  | { readonly type: 'share'; readonly region: Uint8Array; readonly piece: KvPiece };

export type KvWrite = KvOperation | KvBulkWrite;

/** Applied in order: a later operation on a key wins over an earlier one. */
export type KvBatch = readonly KvWrite[];

export interface KvStats {
  readonly engine: string;
  readonly gets: number;
  readonly scans: number;
  /** The scans that no cache has served. Present only if the engine stores files. */
  readonly iterators?: number;
  readonly batches: number;
  readonly operations: number;
  readonly snapshotsOpen: number;
  /** Present only if the engine has a read cache. */
  readonly cache?: KvCacheStats;
  /** Present only if the engine stores files. The values are as of the last flush or compaction. */
  readonly files?: KvFileStats;
  /** Present only if the engine has sorted runs. */
  readonly runs?: KvRunStats;
}

export interface KvRunStats {
  readonly files: number;
  readonly bytes: number;
  /** The bytes of all files that were written since the start. */
  readonly bytesWritten: number;
  readonly cacheBytes: number;
  readonly deltaCacheBytes: number;
  readonly folds: number;
  readonly merges: number;
}

export interface KvFileStats {
  /** The memory for the filters and block indexes of the open files, which grows with the number of keys. */
  readonly indexBytes: number;
  /** The estimated number of bytes that compactions still have to rewrite. */
  readonly pendingCompactionBytes: number;
}

export interface KvCacheStats {
  /** The number of lookups and scan batches served from the cache. */
  readonly hits: number;
  /** The number of hits for absent keys. */
  readonly negativeHits: number;
  readonly misses: number;
  /** The number of keys and runs evicted for lack of space. */
  readonly evictions: number;
  readonly bytes: number;
}
