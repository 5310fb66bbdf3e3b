import { getHeapStatistics } from 'node:v8';
import type { Heap, HeapConsumer } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { liveBytesMax } from '../config/memory.ts';
import { collectGarbage, youngGeneration } from './tune-gc.ts';

const sampleMs = 2;
/** A measurement allocates about 5 kB. Between short statements, and far from the limit, fewer are enough. */
const relaxed = { sampleMs: 16, loadMax: 0.5 };
/** All loads are shares of the limit. A full collection waits for this much growth since the last. */
const collectionStep = 1 / 16;
/** Less growth is noise. */
const blamedLoadMin = 1 / 128;
/** The most that one sample charges if other work may have run since the last. */
const uncertainLoadMax = blamedLoadMin / 16;
/** Above this, ending the largest consumer has not helped, so none may grow. */
const exhaustedLoad = 1.2;
const recheckMs = 1000;

interface Loads {
  /** The old generation and all buffers, as a share of their limit. */
  readonly old: number;
  /** The same with the young generation, so that promotion does not change it. */
  readonly total: number;
}

export interface HeapRuntime {
  loads(): Loads;
  collectGarbage(): void;
  /** Calls back before the event loop runs its next task. */
  afterTask(callback: () => void): void;
}

interface Account {
  allocated: number;
  growth: number;
}

/**
 * The last defence against memory that no budget has counted. Like a sampling profiler, it attributes the growth since the last
 * sample to the consumer that is running. If too much survives a full collection, the one that has grown most is aborted.
 *
 * That growth can stem from other work, which ran in between or whose young objects were promoted. So a consumer's growth is
 * limited to its own allocations, which count fully only between two of its samples in one task of the event loop.
 */
export class HeapMonitor implements Heap {
  readonly #runtime: HeapRuntime;
  readonly #accounts = new Map<HeapConsumer, Account>();
  readonly #aborted = new WeakSet<HeapConsumer>();
  /** The consumer that has been running alone since the last measurement. */
  #running: HeapConsumer | undefined;
  /** The last aborted consumer, until the load is back under the limit. */
  #victim: { growth: number; abortedMs: number } | undefined;
  #sampledMs = -Infinity;
  #collectedMs = -Infinity;
  #loads: Loads;
  /** The lowest load since the last full collection. */
  #survived = 0;

  constructor(runtime: HeapRuntime) {
    this.#runtime = runtime;
    this.#loads = runtime.loads();
  }

  sample(consumer: HeapConsumer, nowMs: number): void {
    const resumes = this.#running !== consumer;
    if (resumes) this.#running = undefined;
    const isRelaxed = resumes && this.#loads.old < relaxed.loadMax;
    const isDue = nowMs - this.#sampledMs >= (isRelaxed ? relaxed.sampleMs : sampleMs);
    // A consumer that grows is also measured at the start of each time slice.
    if (!isDue && !(resumes && this.#growthOf(consumer) >= uncertainLoadMax)) return;
    this.#sampledMs = nowMs;
    this.#charge(consumer, resumes ? uncertainLoadMax : Infinity);
    this.#running = consumer;
    if (resumes) this.#runtime.afterTask(() => (this.#running = undefined));
    if (this.#loads.old > 1) this.#relieve(consumer, nowMs);
  }

  forget(consumer: HeapConsumer): void {
    if (this.#accounts.size > 0) this.#accounts.delete(consumer);
    if (this.#running === consumer) this.#running = undefined;
    // The result of the last collection is out of date.
    if (this.#victim !== undefined && this.#aborted.delete(consumer)) this.#collectedMs = -Infinity;
  }

  #growthOf(consumer: HeapConsumer): number {
    return this.#accounts.get(consumer)?.growth ?? 0;
  }

  #charge(consumer: HeapConsumer, allocatedMax: number): void {
    const before = this.#loads;
    this.#measure();
    const { old, total } = this.#loads;
    const account = this.#accounts.get(consumer) ?? { allocated: 0, growth: 0 };
    account.allocated += Math.min(Math.max(0, total - before.total), allocatedMax);
    account.growth = Math.min(account.growth + Math.max(0, old - before.old), account.allocated);
    this.#accounts.set(consumer, account);
  }

  /** Nobody knows whose garbage was freed, so all consumers shrink in proportion. */
  #measure(): void {
    const before = this.#loads.old;
    this.#loads = this.#runtime.loads();
    const { old } = this.#loads;
    this.#survived = Math.min(this.#survived, old);
    if (old <= 1) this.#victim = undefined;
    if (old < before) for (const account of this.#accounts.values()) account.growth *= old / before;
  }

  #relieve(running: HeapConsumer, nowMs: number): void {
    const isExhausted = this.#survived > exhaustedLoad;
    if (isExhausted && nowMs - this.#collectedMs < recheckMs) return this.#blame(running, nowMs);
    if (!isExhausted && this.#loads.old < this.#survived + collectionStep) return;
    // Buffers are freed in the background, which only the next collection awaits.
    for (let i = 0; i < 2 && this.#loads.old > 1; i++) {
      this.#runtime.collectGarbage();
      this.#measure();
    }
    this.#survived = this.#loads.old;
    this.#collectedMs = nowMs;
    // An aborted consumer needs a moment to release its memory.
    const victim = this.#victim;
    const pending = victim && nowMs - victim.abortedMs < recheckMs ? victim.growth : 0;
    if (this.#survived <= Math.min(1 + pending, exhaustedLoad)) return;
    const [largest] = [...this.#accounts].sort((a, b) => b[1].growth - a[1].growth);
    this.#blame(largest![0], nowMs);
  }

  #blame(consumer: HeapConsumer, nowMs: number): void {
    const growth = this.#growthOf(consumer);
    if (growth < blamedLoadMin) return;
    this.#accounts.delete(consumer);
    this.#victim = { growth, abortedMs: nowMs };
    this.#aborted.add(consumer);
    consumer.outOfMemory(
      themisError('QUERY_MEMORY', {
        message:
          'The server is running out of memory, and this statement has taken the most: process less data at once, or raise memoryBytes.',
      }),
    );
  }
}

export function monitorHeap(memoryBytes: number): Heap {
  const { heapBytes, totalBytes } = liveBytesMax(memoryBytes);
  return new HeapMonitor({
    collectGarbage,
    afterTask: (callback) => process.nextTick(callback),
    loads() {
      const { used_heap_size, external_memory } = getHeapStatistics();
      const loadOf = (bytes: number): number =>
        Math.max(bytes / heapBytes, (bytes + external_memory) / totalBytes);
      return {
        old: loadOf(used_heap_size - youngGeneration().usedBytes),
        total: loadOf(used_heap_size),
      };
    },
  });
}
