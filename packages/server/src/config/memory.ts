import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import { themisError } from '@themisdb/protocol';

const MiB: number = 2 ** 20;

/** The smallest `memoryBytes` with which one process can work. */
export const memoryBytesMin: number = 640 * MiB;
/** Node.js itself, the program's code and V8's young generation. */
const runtimeBytes = 288 * MiB;
/** The part of the heap that the program and its plans take. */
const programHeapBytes = 96 * MiB;
/** The size of RocksDB's block cache, which the binding fixes. */
const blockCacheBytes = 32 * MiB;

/** The division of one process's `memoryBytes`. The page "Size a node" explains the shares. */
export interface MemoryPlan {
  /** The size of one of RocksDB's two memtables. */
  readonly memtableBytes: number;
  /** The pool for request bodies, queries, cursors and transactions. */
  readonly workingBytes: number;
  /** The engine's caches of keys, short ranges and the deltas of indexes. */
  readonly readCacheBytes: number;
  /** The cache of scanned records. RocksDB's filters and block indexes are deducted from it. */
  readonly columnCacheBytes: number;
  /** Blocks, block indexes and filters of sorted runs. */
  readonly runCacheBytes: number;
  /** Log entries that are kept for followers. */
  readonly logCacheBytes: number;
  /** Commands that are proposed but not yet applied. */
  readonly pendingBytes: number;
  /** The keys against which open transactions are validated. */
  readonly recentWritesBytes: number;
  /** Full-text indexes, vector indexes and graph adjacency lists. */
  readonly indexBytes: number;
}

/**
 * Resolves the setting `memoryBytes`. The default, 0, stands for three quarters of the
 * container's or the machine's memory, which leaves the rest to the operating system's file cache.
 *
 * @throws CONFIG_INVALID if the setting is too small.
 */
export function processMemoryBytes(
  setting: number,
  availableBytes: number = availableMemoryBytes(),
): number {
  const bytes = Math.floor(setting || availableBytes * 0.75);
  if (setting === 0 || bytes >= memoryBytesMin) return Math.max(bytes, memoryBytesMin);
  throw themisError('CONFIG_INVALID', {
    message: `memoryBytes is ${setting} bytes, but a node needs at least ${memoryBytesMin / MiB}MiB; raise it, or remove it to use three quarters of the available memory`,
  });
}

/** Divides the memory of one process. `heapBytes` is the size of V8's old generation. */
export function planMemory(memoryBytes: number, heapBytes: number = oldSpaceBytes()): MemoryPlan {
  const usable = memoryBytes - runtimeBytes - blockCacheBytes;
  const share = (fraction: number, bytesMax = Infinity): number =>
    Math.floor(Math.min(usable * fraction, bytesMax));
  // Requests can take one half of the heap. The program, the caches and garbage share the other.
  const spareHeapBytes = Math.max(heapBytes / 2 - programHeapBytes, heapBytes / 8);
  const parts = {
    memtableBytes: share(0.04, 64 * MiB),
    workingBytes: share(0.25, heapBytes / 2),
    readCacheBytes: share(0.06, 0.6 * spareHeapBytes),
    columnCacheBytes: share(0.08),
    runCacheBytes: share(0.08),
    logCacheBytes: share(0.02, 64 * MiB),
    pendingBytes: share(0.03, 128 * MiB),
    recentWritesBytes: Math.max(share(0.03, Math.min(400 * MiB, spareHeapBytes / 4)), 16 * MiB),
  };
  const assigned = Object.values(parts).reduce((sum, bytes) => sum + bytes, parts.memtableBytes);
  // A quarter is left for garbage and for the fragmentation of the allocator.
  return { ...parts, indexBytes: share(0.75) - assigned };
}

/** The live data, in V8's heap and together with buffers, beyond which something has escaped the budgets of `planMemory`. */
export function liveBytesMax(memoryBytes: number): Record<'heapBytes' | 'totalBytes', number> {
  return {
    heapBytes: 0.75 * oldSpaceBytes(),
    totalBytes: Math.max(0.55 * memoryBytes, 0.8 * (memoryBytes - runtimeBytes - blockCacheBytes)),
  };
}

/** Without a container limit, Node.js reports 0 or a huge number, depending on its version. */
function availableMemoryBytes(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Infinity);
}

/** The heap limit also includes the young generation, which takes up to three semi-spaces. */
export function oldSpaceBytes(
  limit: number = getHeapStatistics().heap_size_limit,
  { version, execArgv, env }: Pick<NodeJS.Process, 'version' | 'execArgv' | 'env'> = process,
): number {
  const flags = [...execArgv, env['NODE_OPTIONS']].join(' ');
  const givenMiB = /--max[-_]semi[-_]space[-_]size=(\d+)/.exec(flags)?.[1];
  const major = Number.parseInt(version.slice(1));
  const defaultMiB = major <= 22 ? 16 : major <= 25 ? 64 : 32;
  return Math.max(limit / 3, limit - 3 * Number(givenMiB ?? defaultMiB) * MiB);
}
