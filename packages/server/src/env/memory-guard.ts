import { getHeapStatistics } from 'node:v8';
import type { Log, Timers } from '@themisdb/base';
import { memoryBytesMin } from '../config/memory.ts';
import { collectGarbage, limitYoungGeneration, youngGeneration } from './tune-gc.ts';
import { nodeTimers } from './node-timers.ts';

/** Checks are frequent only near the limit, so that an idle process rarely wakes up. */
const checkMs = { min: 50, max: 1000 };
/** A generous estimate of how fast the process can grow. */
const growthBytesPerMs = 1e6;
/** Below this share of the limit, V8 alone decides when to collect garbage. */
const guardedShare = 0.5;
/**
 * A full collection stops the process for up to a second, so the next one waits until half of the room below this share
 * of the limit is used, and until the process has grown by at least `growthShareMin`.
 */
const targetShare = 0.9;
const growthShareMin = 1 / 24;
/**
 * Between collections, buffers may grow only by `growthShareMin` and this share of the memory above the minimum, however much
 * room is left. The allocator rarely returns their memory to the operating system, so their peak stays resident.
 */
const buffersShare = 1 / 4;
const warnEveryMs = 600_000;

const measures = ['resident', 'retained', 'buffers'] as const;
type Usage = Record<(typeof measures)[number], number>;

interface Runtime {
  readonly measure: () => Usage;
  readonly after: Timers['after'];
  readonly collectGarbage: (options?: { type: 'minor' }) => void;
}

/**
 * Keeps garbage from raising the resident memory of this process above `memoryBytes`. The budgets of `MemoryPlan`
 * bound only live data. V8 lets its heap grow to several times that size, and its limit cannot be changed
 * after startup, so the guard requests full collections near the limit.
 *
 * @returns A function that stops the guard.
 */
export function guardMemory(
  memoryBytes: number,
  log: Log,
  runtime: Runtime = {
    measure: measureProcess,
    after: (delayMs, run) => nodeTimers.after(delayMs, run),
    collectGarbage,
  },
): () => void {
  const { measure, after } = runtime;
  const buffersGrowthBytes =
    memoryBytes * growthShareMin + (memoryBytes - memoryBytesMin) * buffersShare;
  let lowest = measure();
  let warnedMs = -Infinity;
  let hasScavenged = false;
  let timer = after(checkMs.min, check);
  function check(): void {
    const now = measure();
    const spareBytes = memoryBytes * guardedShare - now.resident;
    const delayMs = Math.min(checkMs.max, Math.max(checkMs.min, spareBytes / growthBytesPerMs));
    timer = after(delayMs, check);
    if (spareBytes > 0) return;
    for (const name of measures) lowest[name] = Math.min(lowest[name], now[name]);
    const roomBytes = memoryBytes * targetShare - lowest.resident;
    // Collections cannot help a process whose live data exceeds the limit, such as a large program with an embedded database.
    // The resident size alone is no measure of that: it keeps its peak, so each excess would allow a larger one.
    const excessBytes = Math.max(0, Math.min(lowest.resident, 2 * lowest.retained) - memoryBytes);
    const growthBytes = Math.max(roomBytes / 2, memoryBytes * growthShareMin) + excessBytes;
    const hasGrown =
      Math.max(now.resident - lowest.resident, now.retained - lowest.retained) >= growthBytes ||
      now.buffers - lowest.buffers >= buffersGrowthBytes + excessBytes;
    // A large scan leaves short-lived buffers, which a much cheaper minor collection frees by the next check.
    hasScavenged = hasGrown && !hasScavenged;
    if (hasScavenged) runtime.collectGarbage({ type: 'minor' });
    if (hasScavenged || !hasGrown) return;
    runtime.collectGarbage();
    lowest = measure();
    if (lowest.resident <= memoryBytes || performance.now() - warnedMs < warnEveryMs) return;
    warnedMs = performance.now();
    const fields = { residentBytes: lowest.resident, memoryBytes };
    log.write('warn', 'the process uses more memory than memoryBytes allows', fields);
  }
  return () => timer.cancel();
}

/**
 * Applies `memoryBytes` to a program that embeds the database.
 * @returns A function that ends the limit.
 */
export function limitEmbeddingProcess(memoryBytes: number, log: Log): () => void {
  if ('bun' in process.versions || 'deno' in process.versions) return () => undefined;
  const stops = [limitYoungGeneration(memoryBytes), guardMemory(memoryBytes, log)];
  return () => stops.forEach((stop) => stop());
}

function measureProcess(): Usage {
  const { used_heap_size, external_memory } = getHeapStatistics();
  return {
    resident: process.memoryUsage.rss(),
    // The old generation and all buffers. V8 collects the young generation often enough.
    retained: used_heap_size + external_memory - youngGeneration().usedBytes,
    buffers: external_memory,
  };
}
