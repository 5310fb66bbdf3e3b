import { getHeapStatistics } from 'node:v8';
import type { Heap, HeapConsumer } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { liveBytesMax } from '../config/memory.ts';
import { collectGarbage, youngGeneration } from './tune-gc.ts';

const sampleMs = 2;
/** All loads are shares of the limit. A full collection waits for this much growth since the last. */
const collectionStep = 1 / 16;
/** Less growth is noise. */
const blamedLoadMin = 1 / 128;
/** Above this, ending the largest consumer has not helped, so none may grow. */
const exhaustedLoad = 1.2;
const recheckMs = 1000;

export interface HeapRuntime {
  /** The old generation and all buffers, as a share of their limit. */
  load(): number;
  collectGarbage(): void;
}

/**
 * The last defence against memory that no budget has counted. Like a sampling profiler, it attributes the growth since the last
 * sample to the consumer that is running. If too much survives a full collection, the one that has grown most is aborted.
 */
export class HeapMonitor implements Heap {
  readonly #runtime: HeapRuntime;
  readonly #growth = new Map<HeapConsumer, number>();
  #sampledMs = -Infinity;
  #collectedMs = -Infinity;
  #load: number;
  /** The lowest load since the last full collection. */
  #survived = 0;

  constructor(runtime: HeapRuntime) {
    this.#runtime = runtime;
    this.#load = runtime.load();
  }

  sample(consumer: HeapConsumer, nowMs: number): void {
    if (nowMs - this.#sampledMs < sampleMs) return;
    this.#sampledMs = nowMs;
    const grown = this.#measure();
    if (grown > 0) this.#growth.set(consumer, (this.#growth.get(consumer) ?? 0) + grown);
    if (this.#load <= 1) return;
    const isExhausted = this.#survived > exhaustedLoad;
    if (isExhausted && nowMs - this.#collectedMs < recheckMs) return this.#blame(consumer);
    if (!isExhausted && this.#load < this.#survived + collectionStep) return;
    // Buffers are freed in the background, which only the next collection awaits.
    for (let i = 0; i < 2 && this.#load > 1; i++) {
      this.#runtime.collectGarbage();
      this.#measure();
    }
    this.#survived = this.#load;
    this.#collectedMs = nowMs;
    const [largest] = [...this.#growth].sort((a, b) => b[1] - a[1]);
    if (this.#load > 1 && largest !== undefined) this.#blame(largest[0]);
  }

  forget(consumer: HeapConsumer): void {
    if (this.#growth.size > 0) this.#growth.delete(consumer);
  }

  /** Returns the growth. Nobody knows whose garbage was freed, so all consumers shrink in proportion. */
  #measure(): number {
    const before = this.#load;
    this.#load = this.#runtime.load();
    this.#survived = Math.min(this.#survived, this.#load);
    if (this.#load < before)
      for (const [consumer, growth] of this.#growth)
        this.#growth.set(consumer, (growth * this.#load) / before);
    return this.#load - before;
  }

  #blame(consumer: HeapConsumer): void {
    if ((this.#growth.get(consumer) ?? 0) < blamedLoadMin) return;
    this.#growth.delete(consumer);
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
    load() {
      const { used_heap_size, external_memory } = getHeapStatistics();
      const oldBytes = used_heap_size - youngGeneration().usedBytes;
      return Math.max(oldBytes / heapBytes, (oldBytes + external_memory) / totalBytes);
    },
  });
}
