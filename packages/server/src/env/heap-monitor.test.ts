import type { HeapConsumer } from '@themisdb/base';
import { expect, test } from 'vitest';
import { HeapMonitor } from './heap-monitor.ts';

function simulate() {
  const heap = { live: 0.3, garbage: 0, young: 0, nowMs: 0 };
  const callbacks: (() => void)[] = [];
  const aborted: string[] = [];
  const monitor = new HeapMonitor({
    loads: () => ({ old: heap.live + heap.garbage, total: heap.live + heap.garbage + heap.young }),
    afterTask: (callback) => void callbacks.push(callback),
    collectGarbage: () => void (heap.garbage = 0),
  });
  const start = (name: string, waitMs = 5) => {
    const consumer: HeapConsumer = { outOfMemory: () => void aborted.push(name) };
    /** Runs one time slice. */
    const run = (kind: 'live' | 'garbage' | 'young', load: number, promoted = 0): void => {
      monitor.sample(consumer, (heap.nowMs += waitMs));
      heap[kind] += load;
      heap.young -= promoted;
      heap.live += promoted;
      monitor.sample(consumer, (heap.nowMs += 5));
      for (const callback of callbacks.splice(0)) callback();
    };
    return Object.assign(run, { end: () => monitor.forget(consumer) });
  };
  return { heap, aborted, start };
}

test('garbage aborts nobody, and live data aborts the consumer that has grown most', () => {
  const { aborted, start } = simulate();
  const scan = start('scan');
  const hoard = start('hoard', 0);
  for (let i = 0; i < 1000; i++) scan('garbage', 0.01);
  expect(aborted).toEqual([]);
  while (aborted.length === 0) {
    hoard('live', 0.02);
    scan('garbage', 0.005);
  }
  expect(aborted).toEqual(['hoard']);
});

test('if an abort frees nothing, only small work continues until the memory is back', () => {
  const { heap, aborted, start } = simulate();
  start('first')('live', 1);
  start('second')('garbage', 0.02);
  start('small')('garbage', 0.001);
  Object.assign(heap, { live: 0.3, garbage: 1, nowMs: 2000 });
  start('later')('live', 0.2);
  expect(aborted).toEqual(['first', 'second']);
});

test.each([0, 5])(
  'growth before a statement, or while it waits for %i ms, is not its own',
  (waitMs) => {
    const { heap, aborted, start } = simulate();
    const small = start('small', waitMs);
    for (let i = 0; i < 10; i++) {
      heap.live += 0.1;
      small('garbage', 0.0001);
    }
    expect(aborted).toEqual([]);
  },
);

test('promoted objects count only against a consumer that has allocated as much', () => {
  const { heap, aborted, start } = simulate();
  heap.live = 0.95;
  const hoard = start('hoard');
  hoard('young', 0.2);
  start('small')('young', 0.001, 0.1);
  expect(aborted).toEqual([]);
  hoard('young', 0, 0.1);
  expect(aborted).toEqual(['hoard']);
});

test('an aborted consumer has a second to release its memory before the next is aborted', () => {
  const { heap, aborted, start } = simulate();
  start('hoard')('live', 0.75);
  const scan = start('scan');
  scan('garbage', 0.1);
  expect(aborted).toEqual(['hoard']);
  heap.nowMs += 1000;
  scan('garbage', 0.1);
  expect(aborted).toEqual(['hoard', 'scan']);
});

test('an exhausted heap is collected again as soon as the aborted consumer has ended', () => {
  const { heap, aborted, start } = simulate();
  const hoard = start('hoard');
  hoard('live', 1);
  Object.assign(heap, { live: 0.3, garbage: 1 });
  hoard.end();
  start('next')('live', 0.1);
  expect(aborted).toEqual(['hoard']);
});
