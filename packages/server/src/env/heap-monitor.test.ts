import type { HeapConsumer } from '@themisdb/base';
import { expect, test } from 'vitest';
import { HeapMonitor } from './heap-monitor.ts';

function simulate() {
  const heap = { live: 0.3, garbage: 0, nowMs: 0 };
  const aborted: string[] = [];
  const monitor = new HeapMonitor({
    load: () => heap.live + heap.garbage,
    collectGarbage: () => void (heap.garbage = 0),
  });
  const start = (name: string) => {
    const consumer: HeapConsumer = { outOfMemory: () => void aborted.push(name) };
    return (kind: 'live' | 'garbage', load: number): void => {
      heap[kind] += load;
      monitor.sample(consumer, (heap.nowMs += 5));
    };
  };
  return { heap, aborted, start };
}

test('garbage aborts nobody, and live data aborts the consumer that has grown most', () => {
  const { aborted, start } = simulate();
  const scan = start('scan');
  const hoard = start('hoard');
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
