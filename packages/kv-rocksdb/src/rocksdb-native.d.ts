// Hand-written types of rocksdb-native 3.18.1, which ships none. Members that start with an
// underscore are private to it; `binding.ts` explains which ones we depend on and why.
declare module 'rocksdb-native' {
  interface NativeOptions {
    columnFamily?: NativeColumnFamily;
    readOnly?: boolean;
    createIfMissing?: boolean;
    maxBackgroundJobs?: number;
    maxOpenFiles?: number;
    bytesPerSync?: number;
    skipStatsUpdateOnOpen?: boolean;
    avoidFlushDuringShutdown?: boolean;
    tableBlockSize?: number;
    tableCacheIndexAndFilterBlocks?: boolean;
    filterPolicy?: object;
    /** Enables the block cache. Its size is fixed at 32 MiB. */
    blockCache?: boolean;
    writeBufferSize?: number;
    maxWriteBufferNumber?: number;
  }

  interface NativeRange {
    gt?: Uint8Array | undefined;
    gte?: Uint8Array | undefined;
    lt?: Uint8Array | undefined;
    lte?: Uint8Array | undefined;
  }

  interface NativeIteratorOptions {
    reverse?: boolean;
    limit?: number;
    /** Entries per native read. */
    capacity?: number;
    values?: boolean;
  }

  export interface NativeIterator {
    _capacity: number;
    _limit: number;
    _buffer: unknown;
    _onread(error: Error | undefined, keys: ArrayBuffer[], values: ArrayBuffer[]): void;
    _pendingRead: ((error?: Error | null) => void) | null;
    _db: { _state: { io: { dec(): void } } };
    _open(done: (error?: Error | null) => void): Promise<void>;
    _read(done: (error?: Error | null) => void): Promise<void>;
    _destroy(done: (error?: Error | null) => void): Promise<void>;
    _resize(): void;
  }

  interface NativeReadBatch {
    _operations: { type: number; key: Uint8Array; columnFamily: unknown }[];
    _resize(): void;
    _onread(errors: (Error | undefined)[], values: (ArrayBuffer | null | undefined)[]): void;
    _onfinished(error: null): void;
    tryFlush(): void;
  }

  export type NativeWrite = { type: number; columnFamily: unknown } & (
    { key: Uint8Array; value?: Uint8Array } | { start: Uint8Array; end: Uint8Array }
  );

  export interface NativeWriteBatch {
    _operations: NativeWrite[];
    _resize(): void;
    flush(): Promise<void>;
    destroy(): void;
  }

  interface NativeBatchOptions {
    capacity?: number;
    autoDestroy?: boolean;
  }

  class NativeColumnFamily {
    constructor(name: string, options?: NativeOptions);
  }

  export default class RocksDB {
    static RibbonFilterPolicy: new (bitsPerKey: number, bloomBeforeLevel: number) => object;
    constructor(path: string, options?: NativeOptions);
    _columnFamily: { _handle: unknown };
    static constants: { bottommostLevelCompaction: { FORCE: number } };
    _state: {
      compactRange(
        session: RocksDB,
        start: Uint8Array,
        end: Uint8Array,
        options: { bottommostLevelCompaction: number },
      ): Promise<void>;
    };
    ready(): Promise<void>;
    close(options?: { force?: boolean }): Promise<void>;
    snapshot(): RocksDB;
    iterator(range: NativeRange, options?: NativeIteratorOptions): NativeIterator;
    read(options?: NativeBatchOptions): NativeReadBatch;
    write(options?: NativeBatchOptions): NativeWriteBatch;
    flush(): Promise<void>;
    compact(): Promise<void>;
    approximateSize(
      start: Uint8Array,
      end: Uint8Array,
      options?: { includeMemtables?: boolean },
    ): Promise<number>;
    getProperty(name: string): Promise<string | undefined>;
  }
}
