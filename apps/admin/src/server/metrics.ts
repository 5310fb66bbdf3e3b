import type { MetricsPoint } from '@themisdb/protocol';
import type { UseQueryResult } from '@tanstack/react-query';
import { useResponse } from './api.ts';

interface MetricsHistory {
  readonly unreachable: readonly number[];
  readonly points: readonly MetricsPoint[];
}

const sampleMs = 5_000;
const pointsMax = 360;

/** Fetches the metrics of the cluster or of one node for the last `minutes`, oldest first. */
export function useMetrics(minutes: number, node = 'all'): UseQueryResult<MetricsHistory> {
  const lastMs = minutes * 60_000;
  const stepMs = Math.max(sampleMs, lastMs / pointsMax);
  return useResponse(
    `/api/admin/metrics/history?last_ms=${lastMs}&step_ms=${stepMs}&node=${node}`,
    {
      everyMs: sampleMs,
      keepsLast: true,
    },
  );
}
