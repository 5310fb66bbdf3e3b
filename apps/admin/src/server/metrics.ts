import type { MetricsPoint } from '@themisdb/protocol';
import type { UseQueryResult } from '@tanstack/react-query';
import { useResponse } from './api.ts';

interface MetricsHistory {
  readonly node: number;
  readonly points: readonly MetricsPoint[];
}

const sampleMs = 5_000;
const pointsMax = 360;

/** Fetches this node's metrics for the last `minutes`, oldest first. */
export function useMetrics(minutes: number): UseQueryResult<MetricsHistory> {
  const lastMs = minutes * 60_000;
  const stepMs = Math.max(sampleMs, lastMs / pointsMax);
  return useResponse(`/api/admin/metrics/history?last_ms=${lastMs}&step_ms=${stepMs}`, {
    everyMs: sampleMs,
    keepsLast: true,
  });
}
