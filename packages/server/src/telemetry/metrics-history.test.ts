import { tmpdir } from 'node:os';
import { longTest } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { makeFakeTime } from '../testing/fake-time.ts';
import { historyMs, mergedPoints, MetricsHistory } from './metrics-history.ts';

/** `reads` counts requests of up to 1 ms, up to 100 ms, and slower ones. */
function start() {
  const time = makeFakeTime(tmpdir());
  const history = new MetricsHistory(time.env, [0.001, 0.1]);
  const reads = [0, 0, 0];
  const rest = {
    commits: 0,
    syncs: 0,
    errors: 0,
    cpuSeconds: 0,
    memoryBytes: 1,
    compactionBytes: 0,
    lagEntries: 0,
    liveSubscriptions: 0,
    liveRuns: 0,
  };
  history.record(
    () => ({ ...rest, durations: { reads: [...reads], writes: [0, 0, 0], queries: [0, 0, 0] } }),
    new AbortController().signal,
  );
  return { time, history, reads };
}

test('a point has the rate and the percentiles of all requests in its step', () => {
  const { time, history, reads } = start();
  reads[0] = 1000;
  time.advance(5_000);
  reads[2] = 5;
  time.advance(5_000);
  expect(history.points(60_000, 5_000)).toMatchObject([
    { rates: { reads: 200, writes: 0 }, p50: { reads: 0.5, writes: undefined } },
    { rates: { reads: 1 }, p99: { reads: 100 } },
  ]);
  expect(history.points(60_000, 10_000)).toMatchObject([
    { rates: { reads: 100.5 }, p99: { reads: 0.995 } },
  ]);
});

test('an hour is kept in full, a day by the minute, and no more', longTest, () => {
  const { time, history } = start();
  time.advance(historyMs + 3_600_000);
  expect(history.points(3_600_000, 5_000)).toHaveLength(720);
  expect(history.points(Infinity, 5_000)).toHaveLength(720 + 23 * 60);
});

test('the history of a cluster adds the rates of its nodes, and has the highest latency', () => {
  const histories = [0, 2].map((bucket) => {
    const { time, history, reads } = start();
    reads[bucket] = 50;
    time.advance(5_000);
    return history.points(60_000, 5_000).map((point) => ({ ...point, at: 1000 * bucket }));
  });
  expect(mergedPoints([[], ...histories], 5_000)).toMatchObject([
    { rates: { reads: 20 }, p99: { reads: 100, writes: undefined }, memory_bytes: 2 },
  ]);
});
