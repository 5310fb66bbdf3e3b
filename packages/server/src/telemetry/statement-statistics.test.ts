import { silentLog, type Disk, type Log } from '@themisdb/base';
import type { FinishedQuery } from '@themisdb/query';
import type { Catalog } from '@themisdb/catalog';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { byEffort } from '@themisdb/testing/effort';
import { makeNodeDisk } from '../env/index.ts';
import { nodeTimers } from '../env/node-timers.ts';
import { RecentLog } from './recent-log.ts';
import { slowQueriesMax, StatementStatistics } from './statement-statistics.ts';
import { mergeTotals, statementBody } from './statement-totals.ts';

const clock = { nowMs: () => 1_000_000, monotonicMs: () => 0 };
const stats = {
  scannedFull: 0,
  scannedIndex: 0,
  filtered: 0,
  writesExecuted: 0,
  conflictRetries: 0,
  rowsReturned: 1,
  peakMemoryUsage: 0,
};

function open({ disk, log = silentLog }: { disk?: Disk; log?: Log } = {}): StatementStatistics {
  const env = { clock, timers: nodeTimers, log };
  return new StatementStatistics({ env, disk, node: 1, statementsMax: 100, slowMs: 500 });
}

function finished(text: string, durationMs: number, namespace = 'default'): FinishedQuery {
  const summarize = (): object => ({ plan: 'return', advice: [] });
  return {
    request: { namespace, text },
    ast: {},
    catalogVersion: 1,
    durationMs,
    stats,
    summarize,
  } as FinishedQuery;
}

test('many different statements keep the table bounded, and do not displace an expensive one', () => {
  const statistics = open();
  statistics.record(finished('RETURN expensive', 400));
  const count = byEffort(20_000, 1_000_000);
  for (let n = 0; n < count; n++)
    statistics.record(finished(`v${n}`, 0.1, n % 2 === 0 ? 'default' : `n${n}`));
  const kept = statistics.statements('*').map(({ statement }) => statement);
  expect(kept.length).toBeLessThanOrEqual(100);
  expect(kept).toContain('RETURN expensive');
  expect(statistics.evictions).toBe(count + 1 - kept.length);
});

test('percentiles are those of the calls on all nodes together', () => {
  const nodes = [open(), open()];
  for (let ms = 1; ms <= 100; ms++) nodes[ms <= 90 ? 0 : 1]!.record(finished(`RETURN ${ms}`, ms));
  const [totals, ...others] = mergeTotals(nodes.flatMap((node) => node.statements('default')));
  const body = statementBody(totals!, {} as Catalog);
  expect([others, body]).toMatchObject([[], { calls: 100, mean_ms: 50.5, max_ms: 100 }]);
  for (const [found, exact] of [
    [body.p50_ms, 50],
    [body.p95_ms, 95],
    [body.p99_ms, 99],
  ] as const)
    expect(Math.abs(found / exact - 1)).toBeLessThan(0.091);
});

test('a flood of slow queries is bounded in memory and in the log', () => {
  const log = new RecentLog(silentLog, clock);
  const statistics = open({ log });
  for (let n = 0; n < 2000; n++) statistics.record(finished('RETURN 1', 500));
  statistics.record(finished('RETURN 1', 499));
  expect([statistics.slowCount, statistics.slowQueries('*').length, log.lines.length]).toEqual([
    2000,
    slowQueriesMax,
    10,
  ]);
});

test('the statistics survive a restart, and a damaged file is ignored', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'themis-statements-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const disk = makeNodeDisk(folder);
  const [first, second, third] = [open({ disk }), open({ disk }), open({ disk })];
  first.record(finished('RETURN 1', 600));
  await first.save();
  await second.load();
  second.record(finished('RETURN 2', 1));
  expect([second.statements('*'), second.slowQueries('*')]).toMatchObject([
    [{ calls: 2 }],
    [{ duration_ms: 600 }],
  ]);
  writeFileSync(join(folder, 'statements'), '{"statements": [1]}');
  await third.load();
  expect(third.statements('*')).toEqual([]);
});
