// Preloaded into each server of `request-cost`. A connection to its socket ends the running meter, receives that
// meter's counts, and starts the meter that it names.
import { createHook } from 'node:async_hooks';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { GCProfiler, getHeapStatistics } from 'node:v8';
import { isMainThread } from 'node:worker_threads';
import type { Counts } from './meters.ts';

const meters: Record<string, () => () => Counts> = {
  heap() {
    const profiler = new GCProfiler();
    const before = getHeapStatistics().used_heap_size;
    profiler.start();
    return () => {
      let bytes = getHeapStatistics().used_heap_size - before;
      for (const { beforeGC, afterGC } of profiler.stop().statistics)
        bytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
      return { 'heap kB': bytes / 1000 };
    };
  },
  /** Needs `--expose-gc`. */
  retained() {
    const used = (): number => {
      globalThis.gc!();
      return getHeapStatistics().used_heap_size;
    };
    const before = used();
    return () => ({ 'heap kB': (used() - before) / 1000 });
  },
  hooks() {
    const counts = { promises: 0, timers: 0 };
    const hook = createHook({
      init(_, type) {
        if (type === 'PROMISE') counts.promises++;
        if (type === 'Timeout') counts.timers++;
      },
    }).enable();
    return () => {
      hook.disable();
      return counts;
    };
  },
};

if (isMainThread) {
  let end: (() => Counts) | undefined;
  const server = createServer((socket) =>
    socket.once('data', (name) => {
      const counts = end?.() ?? {};
      end = meters[String(name)]?.();
      socket.end(JSON.stringify(counts));
    }),
  );
  const folder = new URL(import.meta.url).searchParams.get('folder')!;
  server.listen(join(folder, `${process.pid}.probe`)).unref();
}
