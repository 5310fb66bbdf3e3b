import type { PendingCalls } from './pending-calls.ts';
import type { ClusterVersion } from './cluster-version.ts';
import type { Tracer } from './tracer.ts';

/**
 * All access to the outside world. The packages from `base` to `cluster` use clocks, timers, random
 * numbers, disk and logging only through these interfaces. `server` provides the real implementations and
 * `testing` the simulated ones, which lets a whole node run deterministically from a seed.
 *
 * In every implementation, callbacks are never invoked synchronously, promises settle asynchronously,
 * and all calls on a handle reject after `close()`.
 */
export interface Env {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly disk: Disk;
  readonly log: Log;
  /** Encrypts temporary files with a key that is only in memory. A node of a cluster may handle data that it must not store. */
  readonly temporaryCipher?: Cipher | undefined;
  /** Present if the server owns its process. */
  readonly heap?: Heap | undefined;
  /** Logs and counts a bug for which no caller waits. Without it, `BugBoundary` throws the error again. */
  readonly reportBug?: ((error: unknown) => void) | undefined;
  /** Absent unless tracing is configured. */
  readonly tracer?: Tracer | undefined;
  /** Read it with `mayUse`. */
  readonly clusterVersion?: ClusterVersion | undefined;
  readonly foreground?: Foreground | undefined;
}

/** Counts the work that a node does for its clients. */
export interface Foreground {
  /** The requests that the node has answered and the log entries that it has applied, for background work. */
  events: number;
  /** The requests that it has answered within `shortRequestMs`, for `GivingWay`. */
  shortRequests: number;
}

/** Measures the memory that statements really use, in case they have counted too little. */
export interface Heap {
  /** Called when a consumer begins to compute, and regularly while it does, with a monotonic time. This can abort any consumer. */
  sample(consumer: HeapConsumer, nowMs: number): void;
  /** Called when a consumer holds nothing any more. */
  forget(consumer: HeapConsumer): void;
}

export interface HeapConsumer {
  /** Ends its work with an error. */
  outOfMemory(error: Error): void;
}

/** Authenticated encryption. `decrypt` throws for damaged bytes. */
export interface Cipher {
  encrypt(text: Uint8Array): Uint8Array;
  decrypt(bytes: Uint8Array): Uint8Array;
}

export interface Clock {
  /** Wall clock, whole milliseconds since 1970-01-01 UTC. May jump in either direction. See also `preciseNowMs`. */
  nowMs(): number;
  /**
   * Monotonic clock, in fractional milliseconds since an arbitrary start. Use it for durations and
   * deadlines.
   */
  monotonicMs(): number;
  /**
   * Present if `nowMs` returns the time agreed within the cluster, rather than the machine's wall clock.
   */
  readonly cluster?: ClusterTime;
}

/** The state of a node's synchronization with cluster time. */
export interface ClusterTime {
  /**
   * False until the node has compared its clock with another server's. A single node needs no
   * comparison.
   */
  readonly isSet: boolean;
  /** How far a correct clock may differ from cluster time. */
  readonly maxOffsetMs: number;
  /** See `retentionNowMs`. */
  retentionMs(): number;
}

export const maxClockOffsetMsDefault = 500;

/**
 * Returns the time used to decide which stored data has expired. Use it instead of `nowMs` for anything
 * irreversible. The result is never ahead of `nowMs`. If the clock jumps forward, the result stays
 * behind until the jump is confirmed, so that a wrong clock cannot delete data.
 */
export function retentionNowMs(clock: Pick<Clock, 'nowMs' | 'cluster'>): number {
  return clock.cluster?.retentionMs() ?? clock.nowMs();
}

export interface TimerHandle {
  cancel(): void;
}

export interface Timers {
  /** Calls `run` once, no sooner than `delayMs` from now. Does not keep a process alive. */
  after(delayMs: number, run: () => void): TimerHandle;
  /** Resolves after at least `delayMs`; rejects with the signal's reason when it aborts first. */
  sleep(delayMs: number, signal?: AbortSignal): Promise<void>;
  /** Resolves in the next turn of the event loop, after pending I/O. A long loop pauses with a `TimeSlice` instead. */
  yield(): Promise<void>;
  /** Calls `run` at the end of this event loop turn, after the I/O that is ready. Calls run in order. */
  defer(run: () => void): void;
  /**
   * The milliseconds for which this turn of the event loop has lasted, at least since the first call in it. Absent in a
   * simulation, where computing takes no time.
   *
   * @param isExact If false, the call is cheaper, but the measurement may begin only with the next one.
   */
  turnMs?(isExact: boolean): number;
}

export interface Random {
  /** Uniform in [0, 2^32). */
  u32(): number;
  /** Uniform in [0, 1). */
  float(): number;
  bytes(length: number): Uint8Array;
}

/**
 * The files under one root folder. Paths are relative to the root, use forward slashes and never contain
 * `..`. The empty path is the root itself. Only the user of the process can access new files and folders.
 *
 * Durability: after a power failure, data is guaranteed to exist only if both its file and its folder
 * were synced. `datasync()` must have completed after the write, and `syncDirectory()` after the file
 * was created, renamed or removed. Anything else may be lost, wholly or in part, in any order.
 *
 * Failures reject with a ThemisError of kind `exhausted` (`DISK_FULL`), `corruption` or `internal`
 * (`DISK_IO`). After a failed `datasync`, the state of the unsynced data is unknown, so callers treat it
 * as fatal and never retry.
 */
export interface Disk {
  /** The reads that are waiting for a real disk. Native code that reads beneath `nativePath` adds its own. */
  readonly pendingReads?: PendingCalls | undefined;
  open(path: string, options: OpenOptions): Promise<DiskFile>;
  /** Names (not paths) in a folder, sorted; empty when the folder does not exist. */
  list(path: string): Promise<string[]>;
  exists(path: string): Promise<boolean>;
  /** Creates a folder and any missing parents. Each is durable once its parent is synced. */
  makeDirectory(path: string): Promise<void>;
  /** Renames a file atomically, replacing the target if it exists. A real disk also renames folders. */
  rename(from: string, to: string): Promise<void>;
  /** Gives a file a second name, which must be free. Some file systems refuse that with `DISK_IO`. */
  link(from: string, to: string): Promise<void>;
  /** Removes a file, or a folder recursively. Succeeds if the path does not exist. */
  remove(
    path: string,
    options?: {
      /** Lets the space of a closed file be freed in the background, so that syncs are not delayed. */
      readonly gradually?: boolean;
    },
  ): Promise<void>;
  syncDirectory(path: string): Promise<void>;
  /** The number of bytes that can still be written to the file system that holds a folder. */
  availableBytes(path: string): Promise<number>;
  /** Returns the operating system's path, for libraries that open files themselves. */
  nativePath(path: string): string;
}

export interface OpenOptions {
  /** Whether to create a missing file. Otherwise, opening a missing file fails with `FILE_NOT_FOUND`. */
  readonly create?: boolean;
  readonly readOnly?: boolean;
}

export interface DiskFile {
  readonly path: string;
  /** Reads `length` bytes at `position`. Returns fewer only at the end of the file. */
  read(position: number, length: number): Promise<Uint8Array>;
  /** Fills `target` on the calling thread. Returns false while the disk is too slow for that, or on an error. */
  tryRead?(position: number, target: Uint8Array): boolean;
  /**
   * These two block the calling thread, and suit only a file that stays in the page cache, through which processes
   * communicate. `readNow` returns the number of bytes that it has read, and `writeNow` writes all bytes or throws.
   */
  readNow?(position: number, target: Uint8Array): number;
  writeNow?(position: number, bytes: Uint8Array): void;
  /** Writes all bytes or rejects. The caller must not modify `bytes` until the promise settles. */
  write(position: number, bytes: Uint8Array): Promise<void>;
  datasync(): Promise<void>;
  /**
   * Writes all bytes and makes them durable, in one step where the operating system can. Earlier writes are not
   * synced. After `DISK_FULL`, only these bytes are in doubt. `DISK_IO` is as fatal as a failed `datasync`.
   */
  writeDurably(position: number, bytes: Uint8Array): Promise<void>;
  truncate(length: number): Promise<void>;
  /** Reserves space so that later writes within it do not change the file's size. */
  allocate(length: number): Promise<void>;
  size(): Promise<number>;
  /** Waits for calls in flight, then closes the file. */
  close(): Promise<void>;
}

export type LogLevel = 'debug' | 'info' | 'warn' | 'error';

/** A structured log. Fields must never contain row values, document keys or secrets. */
export interface Log {
  write(level: LogLevel, message: string, fields?: Readonly<Record<string, unknown>>): void;
}

export const silentLog: Log = { write() {} };
