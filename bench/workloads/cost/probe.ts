// Preloaded into each server of `request-cost`. A connection to its socket ends the running meter, receives that
// meter's counts, and starts the meter that it names.
import { createHook } from 'node:async_hooks';
import { Session } from 'node:inspector';
import { createServer } from 'node:net';
import { join } from 'node:path';
import {
  GCProfiler,
  getHeapSpaceStatistics,
  getHeapStatistics,
  type GCProfilerResult,
} from 'node:v8';
import { isMainThread } from 'node:worker_threads';
import type { Counts } from './meters.ts';

/** What reaches the old generation stays until a full collection. */
function oldBytes(): number {
  return getHeapSpaceStatistics().find(({ space_name }) => space_name === 'old_space')!
    .space_used_size;
}

function oldBytesIn({ heapSpaceStatistics }: GCProfilerResult['statistics'][0]['afterGC']): number {
  return heapSpaceStatistics.find(({ spaceName }) => spaceName === 'old_space')!.spaceUsedSize;
}

const meters: Record<string, () => () => Counts> = {
  heap() {
    const profiler = new GCProfiler();
    const [before, oldBefore] = [getHeapStatistics().used_heap_size, oldBytes()];
    profiler.start();
    return () => {
      let [bytes, old] = [getHeapStatistics().used_heap_size - before, oldBytes() - oldBefore];
      for (const { gcType, beforeGC, afterGC } of profiler.stop().statistics) {
        bytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
        if (gcType === 'MarkSweepCompact') old += oldBytesIn(beforeGC) - oldBytesIn(afterGC);
      }
      return { 'heap kB': bytes / 1000, 'old bytes': Math.max(0, old) };
    };
  },
  /** Counts the calls of functions in JavaScript. */
  calls() {
    const session = new Session();
    session.connect();
    session.post('Profiler.enable');
    session.post('Profiler.startPreciseCoverage', { callCount: true });
    return () => {
      let calls = 0;
      // A session in its own thread is answered at once.
      session.post('Profiler.takePreciseCoverage', (_, { result }) => {
        for (const { functions } of result)
          for (const { ranges } of functions) calls += ranges[0]!.count;
      });
      session.disconnect();
      return { calls };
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
