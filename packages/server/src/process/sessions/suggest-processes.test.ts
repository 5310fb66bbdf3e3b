import { performance } from 'node:perf_hooks';
import { afterEach, expect, test, vi } from 'vitest';
import { suggestProcesses } from './suggest-processes.ts';

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

/** Returns what is logged when the event loop has these utilizations, each for ten seconds. */
function messagesFor(sessions: number, utilizations: readonly number[]): string[] {
  const messages: string[] = [];
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  const stop = suggestProcesses(sessions, { write: (_, message) => messages.push(message) });
  for (const utilization of utilizations) {
    vi.spyOn(performance, 'eventLoopUtilization').mockReturnValue({
      idle: 0,
      active: 0,
      utilization,
    });
    vi.advanceTimersByTime(10_000);
  }
  stop();
  return messages;
}

const busy = (samples: number): number[] => Array.from({ length: samples }, () => 0.95);

test('a saturated event loop leads to one suggestion', () => {
  expect(messagesFor(7, busy(20))).toEqual([
    expect.stringContaining('--processes auto, 7 processes'),
  ]);
});

test('short bursts lead to no suggestion, and neither does a small machine', () => {
  expect(messagesFor(7, [...busy(5), 0.5, ...busy(5)])).toEqual([]);
  expect(messagesFor(0, busy(20))).toEqual([]);
});
