import RocksDB, {
  type NativeIterator,
  type NativeWrite,
  type NativeWriteBatch,
} from 'rocksdb-native';
import { isBulkWrite, type KvBatch, type KvEntry } from '@themisdb/kv';
import { emptyBytes } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import { lowerCompactionPriority } from './compaction-priority.ts';

/** A view of the database: the live one, or a snapshot session of it. */
export type NativeSession = RocksDB;

export interface NativeDatabaseOptions {
  readonly writeBufferBytes: number;
  readonly blockBytes: number;
  readonly backgroundJobs: number;
}

export async function openNative(
  path: string,
  options: NativeDatabaseOptions,
): Promise<NativeSession> {
  detachAnArrayBuffer();
  const database = new RocksDB(path, {
    writeBufferSize: options.writeBufferBytes,
    tableBlockSize: options.blockBytes,
    maxBackgroundJobs: options.backgroundJobs,
    // Filters and block indexes would fill the block cache, whose size is fixed, from about 3.5 GB of data on.
    tableCacheIndexAndFilterBlocks: false,
    // Ribbon filters are 30 % smaller than Bloom filters, but slower to build, so flushes keep the latter.
    filterPolicy: new RocksDB.RibbonFilterPolicy(10, 1),
    // With a finite limit, files are opened on first use instead of at startup.
    maxOpenFiles: 50_000,
    skipStatsUpdateOnOpen: true,
  });
  await database.ready();
  lowerCompactionPriority();
  return database;
}

/**
 * V8 discards all optimized code that uses typed arrays when the first `ArrayBuffer` is detached, and the binding detaches
 * one whenever it returns an empty value. Under load, the recompilation takes about a second. At startup it is free.
 */
function detachAnArrayBuffer(): void {
  const buffer = new ArrayBuffer(1);
  structuredClone(buffer, { transfer: [buffer] });
}

/**
 * Compacts a range down to the last level, which drops its tombstones. The binding's public `compactRange`
 * mistakes an end key in bytes for its options, and would compact to the end of the database.
 */
export function compactRange(
  session: NativeSession,
  gte: Uint8Array,
  lt: Uint8Array,
): Promise<void> {
  const bottommostLevelCompaction = RocksDB.constants.bottommostLevelCompaction.FORCE;
  return session._state.compactRange(session, gte, lt, { bottommostLevelCompaction });
}

/** Opens a database for one sequential read, which needs no block cache and few open files. */
export async function openNativeReadOnly(path: string): Promise<NativeSession> {
  const options = { readOnly: true, blockCache: false, maxOpenFiles: 64 };
  const database = new RocksDB(path, { ...options, skipStatsUpdateOnOpen: true });
  await database.ready();
  return database;
}

/** The result for one key: its value, undefined if it is absent, or an error. */
export type ReadResult = Uint8Array | undefined | Error;

/**
 * Reads all keys in one native call. An error affects only its own key. This function bypasses the batch's
 * `get`, which would allocate a promise and a Buffer for every key.
 */
export function readAll(
  session: NativeSession,
  keys: readonly Uint8Array[],
): Promise<ReadResult[]> {
  return new Promise((resolve) => {
    const batch = session.read({ capacity: keys.length, autoDestroy: true });
    const columnFamily = session._columnFamily._handle;
    batch._operations = keys.map((key) => ({ type: nativeType.get, key, columnFamily }));
    batch._resize();
    batch._onread = (errors, values) => {
      resolve(keys.map((_, i) => errors[i] ?? (values[i] ? new Uint8Array(values[i]) : undefined)));
      batch._onfinished(null);
    };
    batch.tryFlush();
  });
}

/** The operation codes of librocksdb. */
const nativeType = { get: 1, put: 1, delete: 2, deleteRange: 3 } as const;

/** A native batch with more operations than this is not reused. */
const operationsKept = 65_536;

/**
 * Writes atomic native batches, one at a time, because the thread pool does not order them. The native
 * batch is reused, since allocating its buffer costs as much as writing a few hundred entries. Call
 * `close`, or closing the database blocks.
 */
export class BatchWriter {
  readonly #session: NativeSession;
  #batch: NativeWriteBatch | undefined;

  constructor(session: NativeSession) {
    this.#session = session;
  }

  async write(operations: KvBatch): Promise<void> {
    const count = operations.length;
    const isKept = count <= operationsKept;
    const batch = isKept ? this.#kept() : this.#session.write({ capacity: count });
    batch._operations = nativeWrites(operations, this.#session._columnFamily._handle);
    batch._resize();
    try {
      await batch.flush();
    } finally {
      if (!isKept) batch.destroy();
    }
  }

  close(): void {
    this.#batch?.destroy();
    this.#batch = undefined;
  }

  #kept(): NativeWriteBatch {
    return (this.#batch ??= this.#session.write({ capacity: 64 }));
  }
}

/**
 * Converts writes to the form that the native code reads. The batch's own `tryPut` would create objects whose type is a
 * getter, and calling a getter from native code costs more than reading all other properties.
 */
function nativeWrites(operations: KvBatch, columnFamily: unknown): NativeWrite[] {
  const writes: NativeWrite[] = [];
  for (const operation of operations) {
    assert(!isBulkWrite(operation), 'bulk writes need `withLayers`');
    switch (operation.type) {
      case 'put':
        writes.push({
          type: nativeType.put,
          columnFamily,
          key: operation.key,
          value: operation.value,
        });
        break;
      case 'delete':
        writes.push({ type: nativeType.delete, columnFamily, key: operation.key });
        break;
      case 'deleteRange': {
        const { gte: start, lt: end } = operation;
        writes.push({ type: nativeType.deleteRange, columnFamily, start, end });
        break;
      }
    }
  }
  return writes;
}

export interface CursorOptions {
  readonly gte: Uint8Array | undefined;
  readonly lt: Uint8Array | undefined;
  readonly reverse: boolean;
  readonly keysOnly: boolean;
  readonly capacity: number;
  /** Entries with such keys are left out. */
  readonly isHidden?: ((key: Uint8Array) => boolean) | undefined;
}

/**
 * A native iterator without the binding's stream wrapper, which reads ahead and whose per-entry overhead
 * doubles the cost. Only one `read` may be in flight. `close` is mandatory; it may be called at any time
 * and waits for that read.
 */
export class Cursor {
  readonly #iterator: NativeIterator;
  readonly #keysOnly: boolean;
  readonly #isHidden: CursorOptions['isHidden'];
  #entries: KvEntry[] = [];
  /** The number of entries that the last native read left out. */
  #hidden = 0;
  /** The promise of the most recent call on the iterator, which may still be pending. */
  #last: Promise<void>;
  #closed: Promise<void> | undefined;

  constructor(session: NativeSession, options: CursorOptions) {
    this.#keysOnly = options.keysOnly;
    this.#isHidden = options.isHidden;
    this.#iterator = session.iterator(
      { gte: options.gte, lt: options.lt },
      { reverse: options.reverse, values: !options.keysOnly, capacity: options.capacity },
    );
    this.#iterator._onread = (error, keys, values) => this.#onRead(error, keys, values);
    this.#last = settled((done) => this.#iterator._open(done));
    this.#last.catch(() => {});
  }

  /** Reads the next `count` entries (at most the capacity). Returns fewer only at the end. */
  async read(count: number): Promise<KvEntry[]> {
    await this.#last;
    this.#entries = [];
    for (let missing = count; missing > 0; missing = this.#hidden) {
      const before = this.#entries.length;
      await this.#readNative(missing);
      if (this.#entries.length - before + this.#hidden < missing) break;
    }
    return this.#entries;
  }

  #readNative(count: number): Promise<void> {
    // Reading from a closed native iterator would fail with an obscure "invalid argument" error.
    if (this.#closed !== undefined) throw new Error('Cursor session is closed');
    this.#iterator._limit = count;
    return (this.#last = settled((done) => this.#iterator._read(done)));
  }

  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    await Promise.allSettled([this.#last]);
    // Ignore a failure to destroy the iterator: its reads have already succeeded.
    await Promise.allSettled([settled((done) => this.#iterator._destroy(done))]);
  }

  /** Replaces the stream's callback, which would push entries one at a time. */
  #onRead(error: Error | undefined, keys: ArrayBuffer[], values: ArrayBuffer[]): void {
    const iterator = this.#iterator;
    const done = iterator._pendingRead!;
    iterator._pendingRead = null;
    iterator._db._state.io.dec();
    if (error) return done(error);
    const entries = this.#entries;
    this.#hidden = 0;
    for (let i = 0; i < keys.length; i++) {
      const value = this.#keysOnly ? emptyBytes : new Uint8Array(values[i]!);
      const key = new Uint8Array(keys[i]!);
      if (this.#isHidden?.(key) === true) this.#hidden++;
      else entries.push({ key, value });
    }
    done();
  }
}

type Done = (error?: Error | null) => void;

function settled(start: (done: Done) => Promise<void>): Promise<void> {
  return new Promise((resolve, reject) => {
    start((error) => (error ? reject(error) : resolve())).catch(reject);
  });
}
