import { mkdir, readdir, realpath, statfs } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  blockBytesOf,
  emptyBytes,
  type Awaitable,
  type ThemisError,
  hasCode,
  PendingCalls,
  PartSize,
  Serial,
} from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import {
  withReadCache,
  type KvBatch,
  type KvEngine,
  type KvEntry,
  type KvFileStats,
  type KvRange,
  type KvSnapshot,
  type KvStats,
  type ReadOptions,
  type ScanOptions,
  keyAfter,
  scanBatchBytes,
} from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import { compactRange, Cursor, openNative, type NativeSession } from './binding.ts';
import { Compactor } from './compactor.ts';
import { native } from './errors.ts';
import { lockFolder, pinFolder, type PinnedFolder } from './folder-lock.ts';
import { isGuard, type RegionBytes } from './guard-keys.ts';
import { openMakingRoom } from './orphan-files.ts';
import { eraseQuotedKeys, finishRedaction } from './quoted-keys.ts';
import { Reader, type Values } from './reader.ts';
import { Writer } from './writer.ts';

export interface RocksDBOptions {
  /** A dedicated folder. It is created, with its parents, if it does not exist. */
  readonly path: string;
  /** Protects a folder that takes the place of this one while it is open. Errors may then name files by another path. */
  readonly pinsFolder?: boolean | undefined;
  /**
   * The size of the in-process read cache, which serves reads without a native call (see
   * `withReadCache`). Default 128 MiB; 0 disables it.
   */
  readonly cacheBytes?: number;
  /** See `ReadCacheOptions`. */
  readonly regionPrefixBytes?: number;
  /** If given, the engine compacts deleted ranges in the background (see `Compactor`), and keeps guard keys. */
  readonly regionBytes?: RegionBytes;
  /** Whether to look for ranges that were deleted, but not compacted, before the engine was opened. */
  readonly findsDeletedRanges?: boolean;
  /** The interval at which deleted ranges are examined. Default 1000. */
  readonly compactorRoundMs?: number;
  /** The size of the memtable. Default 64 MiB. */
  readonly writeBufferBytes?: number;
  /** The size of a data block. Default 8 KiB. */
  readonly blockBytes?: number;
  /** Threads for flush and compaction. Default 2. */
  readonly backgroundJobs?: number;
  /** Receives every native read. */
  readonly pendingReads?: PendingCalls | undefined;
  /** Called when an operation of the open engine finds a damaged file, before it fails with DATA_CORRUPT. */
  readonly onDamage?: ((error: ThemisError) => void) | undefined;
}

/**
 * Opens or creates a RocksDB database.
 *
 * A failed read affects only that read. A failed write or flush stops the engine, unless the cause is a
 * full disk, because the state on disk is then unknown. Every later call fails with STORE_FAILED: reopen
 * the engine and replay the log.
 *
 * @throws DATA_LOCKED if this or another process has the database open.
 * @throws DATA_CORRUPT, DISK_FULL or DISK_IO.
 * @example
 * const engine = await openRocksDB({ path: './data/state' });
 * await engine.write([{ type: 'put', key, value }]);
 * await engine.close();
 */
export async function openRocksDB(options: RocksDBOptions): Promise<KvEngine> {
  // Within a process, RocksDB tells its folders apart by their paths.
  const path = await native('opening', async () => {
    await mkdir(options.path, { recursive: true });
    return await realpath(options.path);
  });
  const lock = await lockFolder(path);
  const folder = options.pinsFolder
    ? pinFolder(path, lock)
    : { ...lock, path, isReplaced: () => false };
  const session = await openMakingRoom(path, async () => {
    await finishRedaction(folder.path);
    return await openNative(folder.path, {
      writeBufferBytes: options.writeBufferBytes ?? 64 * 1024 * 1024,
      blockBytes: options.blockBytes ?? 8192,
      backgroundJobs: options.backgroundJobs ?? 2,
    });
  }).catch((error: unknown) => {
    folder.release();
    if (error instanceof Error) error.message = error.message.replaceAll(folder.path, () => path);
    throw error;
  });
  const engine = new Engine(session, options, folder);
  const cacheBytes = options.cacheBytes ?? 128 * 1024 * 1024;
  const { regionPrefixBytes } = options;
  return cacheBytes > 0
    ? withReadCache(engine, { bytesMax: cacheBytes, pause, regionPrefixBytes })
    : engine;
}

function pause(): Promise<void> {
  return new Promise((resolve) => void setImmediate(resolve));
}

// A key that in practice sorts after all stored keys. It is never stored.
const highKey = new Uint8Array(300).fill(0xff);
const scrubStepBytes = 256 * 1024;
const firstReadEntriesMax = 256;
const purgePollMsMax = 10_000;

/** A native snapshot. Creating and destroying one is costly, so all callers between two write batches share it. */
interface SharedSession {
  readonly session: NativeSession;
  holders: number;
}

class Snapshot implements KvSnapshot {
  readonly engine: Engine;
  readonly shared: SharedSession;
  released = false;

  constructor(engine: Engine, shared: SharedSession) {
    this.engine = engine;
    this.shared = shared;
    shared.holders++;
  }

  release(): void {
    if (this.released) return;
    this.released = true;
    this.engine.forget(this);
  }
}

class Engine implements KvEngine {
  readonly #session: NativeSession;
  readonly #path: string;
  readonly #folder: PinnedFolder;
  readonly #onDamage: RocksDBOptions['onDamage'];
  readonly #pendingReads: PendingCalls;
  readonly #reader: Reader;
  readonly #writer: Writer;
  readonly #makeCompactor: (() => Compactor) | undefined;
  #compactor: Compactor | undefined;
  readonly #purges = new Serial();
  readonly #isGuard: ((key: Uint8Array) => boolean) | undefined;
  readonly #snapshots = new Set<Snapshot>();
  /** The native snapshot that includes every write that has resolved, if one is open. */
  #newest: SharedSession | undefined;
  readonly #cursors = new Set<Cursor>();
  /** Why the engine cannot be used any more. */
  #stopped: string | undefined;
  #closing: Promise<void> | undefined;
  #gets = 0;
  #scans = 0;
  /** The size of a value is unknown until it has been read, so scans start small, above all if the engine has large values. */
  readonly #firstPart = new PartSize(firstReadEntriesMax, firstReadEntriesMax, scanBatchBytes);
  #batches = 0;
  #operations = 0;
  #files: KvFileStats = { indexBytes: 0, pendingCompactionBytes: 0 };

  constructor(
    session: NativeSession,
    {
      path,
      regionBytes,
      compactorRoundMs = 1000,
      findsDeletedRanges,
      onDamage,
      pendingReads = new PendingCalls(),
    }: RocksDBOptions,
    folder: PinnedFolder,
  ) {
    this.#folder = folder;
    this.#path = path;
    this.#session = session;
    this.#onDamage = onDamage;
    this.#pendingReads = pendingReads;
    this.#reader = new Reader(session, pendingReads, (failure) => this.#noteDamage(failure));
    this.#writer = new Writer(session, {
      onWritten: (batch) => {
        this.#newest = undefined;
        this.#compactor?.noteWritten(batch);
      },
      onFailure: (failure) => this.#stopUnlessFull(failure),
    });
    if (regionBytes === undefined) return;
    this.#isGuard = (key) => isGuard(key, regionBytes);
    this.#makeCompactor = () =>
      new Compactor({
        engine: this,
        regionBytes,
        roundMs: compactorRoundMs,
        watchSnapshots: () => {
          const open = [...this.#snapshots];
          return () => open.every(({ released }) => released);
        },
      });
    this.#compactor = this.#makeCompactor();
    if (findsDeletedRanges === true) this.#compactor.findDeletedRanges();
  }

  async get(key: Uint8Array, options?: ReadOptions): Promise<Uint8Array | undefined> {
    const session = this.#view(options);
    this.#gets++;
    return (await this.#reader.read(session, [key]))[0];
  }

  multiGet(keys: readonly Uint8Array[], options?: ReadOptions): Awaitable<Values> {
    const session = this.#view(options);
    this.#gets += keys.length;
    return keys.length === 0 ? [] : this.#reader.read(session, keys);
  }

  async *scan(range: KvRange, options: ScanOptions = {}): AsyncIterableIterator<KvEntry[]> {
    const session = this.#view(options);
    this.#scans++;
    this.#compactor?.noteScan(range.gte);
    const { limit = Infinity, batchEntries = 256 } = options;
    // The binding treats an empty bound as no bound.
    if (limit <= 0 || range.lt?.length === 0) return;
    const cursor = new Cursor(session, {
      gte: range.gte,
      lt: range.lt,
      reverse: options.reverse ?? false,
      keysOnly: options.keysOnly ?? false,
      capacity: Math.min(limit, batchEntries),
      isHidden: this.#isGuard,
    });
    this.#cursors.add(cursor);
    try {
      let left = limit;
      let ahead: Promise<KvEntry[]> | undefined;
      const part = new PartSize(this.#firstPart.count, batchEntries, scanBatchBytes);
      let count = Math.min(left, part.count);
      let largestBytes = 1;
      for (let batches = 0; left > 0; batches++) {
        const entries = await native('scanning', () =>
          this.#pendingReads.watch(ahead ?? cursor.read(count)),
        );
        left -= entries.length;
        if (entries.length < count) left = 0;
        for (const { value } of entries) largestBytes = Math.max(largestBytes, value.length);
        this.#firstPart.allowFor(largestBytes);
        part.note(1, largestBytes);
        count = Math.min(left, part.count);
        // From the second batch on, read ahead while the consumer works.
        ahead = batches > 0 && left > 0 ? cursor.read(count) : undefined;
        ahead?.catch(() => {});
        if (entries.length > 0) yield entries;
        this.#mustBeOpen();
      }
    } catch (error) {
      this.#noteDamage(error);
      throw error;
    } finally {
      this.#cursors.delete(cursor);
      void cursor.close();
    }
  }

  /** Each step has a cursor of its own, because an open one keeps the files that compactions have replaced. */
  async scrub(pause: (bytes: number) => Promise<void>): Promise<void> {
    for (let gte = emptyBytes, bytes = Infinity; bytes >= scrubStepBytes; await pause(bytes)) {
      bytes = 0;
      try {
        for await (const batch of this.scan({ gte }, { batchEntries: 32 })) {
          for (const { key, value } of batch) bytes += key.length + value.length;
          gte = keyAfter(batch.at(-1)!.key);
          if (bytes >= scrubStepBytes) break;
        }
      } catch (error) {
        if (hasCode(error, 'DATA_CORRUPT')) return;
        throw error;
      }
    }
  }

  async write(batch: KvBatch): Promise<void> {
    this.#mustBeOpen();
    this.#batches++;
    this.#operations += batch.length;
    return this.#writer.write(batch);
  }

  snapshot(): KvSnapshot {
    this.#mustBeOpen();
    this.#newest ??= { session: this.#session.snapshot(), holders: 0 };
    const snapshot = new Snapshot(this, this.#newest);
    this.#snapshots.add(snapshot);
    return snapshot;
  }

  forget(snapshot: Snapshot): void {
    const { shared } = snapshot;
    if (!this.#snapshots.delete(snapshot) || --shared.holders > 0) return;
    if (shared === this.#newest) this.#newest = undefined;
    this.#reader.send(shared.session);
    // Closing is safe, because native reads in flight hold their own references to the snapshot.
    void shared.session.close();
  }

  async flush(): Promise<void> {
    this.#mustBeOpen();
    await this.#writer.idle();
    this.#mustBeOpen();
    try {
      await native('flushing', () => this.#session.flush());
    } catch (error) {
      this.#stopUnlessFull(error as ThemisError);
      throw error;
    }
    await this.#measureFiles();
  }

  async #property(name: string): Promise<number> {
    return this.#stopped === undefined ? Number(await this.#session.getProperty(name)) : 0;
  }

  async #measureFiles(): Promise<void> {
    this.#files = {
      indexBytes: await this.#property('rocksdb.estimate-table-readers-mem'),
      pendingCompactionBytes: await this.#property('rocksdb.estimate-pending-compaction-bytes'),
    };
  }

  async compact(range: KvRange = {}): Promise<void> {
    this.#mustBeOpen();
    const { gte = emptyBytes, lt = highKey } = range;
    const isWhole = range.gte === undefined && range.lt === undefined;
    await this.#mustHaveRoomToCompact();
    await native('compacting', () =>
      isWhole ? this.#session.compact() : compactRange(this.#session, gte, lt),
    );
    await this.#measureFiles();
  }

  async purge(signal: AbortSignal): Promise<void> {
    // A bounded range is compacted down to the last level.
    await this.compact({ gte: emptyBytes });
    const replaced = await this.#purges.run(async () => {
      this.#mustBeOpen();
      // Its candidates are bounded by deleted keys, which RocksDB would write to its log.
      const compactor = this.#compactor;
      this.#compactor = this.#makeCompactor?.();
      await compactor?.close();
      return await native('purging', () => eraseQuotedKeys(this.#folder.path));
    });
    const isKept = async (): Promise<boolean> => {
      this.#mustBeOpen();
      const files = await native('purging', () => readdir(this.#folder.path));
      return files.some((file) => file.endsWith('.sst') && replaced.has(Number.parseInt(file, 10)));
    };
    // A read keeps the files with which it began. After a point read, RocksDB deletes them only with its next flush.
    for (let pollMs = 100; await isKept(); pollMs = Math.min(2 * pollMs, purgePollMsMax)) {
      await sleep(pollMs, undefined, { signal });
      await this.write([{ type: 'delete', key: highKey }]);
      await this.flush();
    }
  }

  /**
   * Once RocksDB has run out of space, it refuses a compaction whose input is larger than the free space, and the
   * binding crashes the process on that refusal. A compaction that is due or running may be about to run out, and a
   * manual compaction begins with a flush, which can make one due.
   */
  async #mustHaveRoomToCompact(): Promise<void> {
    const space = await native('compacting', () => statfs(this.#path));
    const inputBytes =
      Math.min(await this.#property('rocksdb.live-sst-files-size'), 2 ** 31) +
      (await this.#property('rocksdb.cur-size-all-mem-tables'));
    if (space.bavail * blockBytesOf(space) < inputBytes + 64 * 2 ** 20) {
      await this.#mustBeAtRest();
      await this.flush();
      await this.#mustBeAtRest();
    }
    this.#mustBeOpen();
  }

  async #mustBeAtRest(): Promise<void> {
    // A compaction that fails passes through these states in this order.
    for (const state of ['compaction-pending', 'num-running-compactions', 'background-errors'])
      if ((await this.#property(`rocksdb.${state}`)) > 0)
        throw themisError('DISK_FULL', { message: 'the disk has no room for a compaction' });
  }

  async approximateSize(range: KvRange): Promise<number> {
    this.#mustBeOpen();
    const { gte = emptyBytes, lt = highKey } = range;
    return native('estimating a size', () =>
      this.#session.approximateSize(gte, lt, { includeMemtables: true }),
    );
  }

  stats(): KvStats {
    return {
      engine: 'rocksdb',
      gets: this.#gets,
      scans: this.#scans,
      iterators: this.#scans,
      batches: this.#batches,
      operations: this.#operations,
      snapshotsOpen: this.#snapshots.size,
      files: this.#files,
    };
  }

  async isCompactionPending(): Promise<boolean> {
    if (this.#stopped !== undefined) return false;
    return (await this.#session.getProperty('rocksdb.compaction-pending')) === '1';
  }

  close(): Promise<void> {
    this.#closing ??= this.#close().finally(() => this.#folder.release());
    return this.#closing;
  }

  /** Waits for writes and gets in flight, and aborts scans. */
  async #close(): Promise<void> {
    this.#stopped ??= 'it is closed';
    this.#reader.send(this.#session);
    await Promise.all([this.#compactor?.close(), this.#writer.close()]);
    await this.#purges.run(() => Promise.resolve());
    for (const snapshot of this.#snapshots) snapshot.release();
    await Promise.all([...this.#cursors].map((cursor) => cursor.close()));
    // Closing would delete files of the other folder.
    if (this.#folder.isReplaced()) return;
    await native('closing', () => this.#session.close({ force: true }));
  }

  #noteDamage(error: unknown): void {
    if (hasCode(error, 'DATA_CORRUPT')) this.#onDamage?.(error);
  }

  #stopUnlessFull(failure: ThemisError): void {
    this.#noteDamage(failure);
    if (failure.code !== 'DISK_FULL') this.#stopped ??= failure.message;
  }

  #view(options?: ReadOptions): NativeSession {
    this.#mustBeOpen();
    const snapshot = options?.snapshot;
    if (snapshot === undefined) return this.#session;
    assert(snapshot instanceof Snapshot && snapshot.engine === this, 'a foreign snapshot was read');
    assert(!snapshot.released, 'a released snapshot was read');
    return snapshot.shared.session;
  }

  #mustBeOpen(): void {
    if (this.#stopped === undefined) return;
    throw themisError('STORE_FAILED', {
      message: `The key-value engine cannot be used: ${this.#stopped}`,
    });
  }
}
