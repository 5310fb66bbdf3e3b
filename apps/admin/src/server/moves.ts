import { type JobSummary, type PlacementStatus, type ReplicationBody } from '@themisdb/protocol';
import type { UseQueryResult } from '@tanstack/react-query';
import type { TokenRange } from '../lib/arcs.ts';
import { useResponse } from './api.ts';

export interface RangeMove extends TokenRange {
  readonly from: string;
  readonly to: string;
}

/** A rebalancing job, which moves token ranges one at a time. */
export interface Job {
  readonly id: number;
  readonly type: 'rebalance' | 'move' | 'split' | 'merge' | 'divide' | 'gather' | 'undo';
  readonly state: 'running' | 'paused' | 'stuck' | 'done' | 'cancelled';
  readonly is_automatic: boolean;
  readonly ranges: readonly RangeMove[];
  readonly tables?: readonly string[];
  /** The rate limit. */
  readonly bytes_per_second: number;
  readonly created: string;
  readonly ended?: string;
  readonly progress: {
    readonly entities: number;
    readonly bytes: number;
    /** From 0 to 1. */
    readonly done: number;
    readonly remaining_ms?: number;
    readonly bytes_per_second?: number;
    readonly is_throttled?: boolean;
  };
}

export interface Balance {
  readonly state: 'balanced' | 'moving' | 'paused' | 'stuck';
  /** The ranges that have not moved yet. */
  readonly ranges: readonly RangeMove[];
  /** The running job, or the most recent one. */
  readonly job?: Job;
  readonly replicas: readonly {
    readonly shard_id: string;
    readonly type: 'add' | 'add-learner' | 'demote' | 'remove' | 'replace';
    readonly id: number;
    readonly by?: number;
  }[];
  readonly suggestions: readonly {
    readonly type: 'split' | 'merge' | 'move' | 'divide' | 'gather';
    readonly from: string;
    readonly to?: string;
    readonly reason: string;
    readonly command?: string;
  }[];
  readonly problem?: string;
}

export function usePlacement(): UseQueryResult<PlacementStatus> {
  return useResponse('/api/admin/placement', { everyMs: 3_000 });
}

export function useBalance(): UseQueryResult<Balance> {
  return useResponse('/api/admin/rebalance', { everyMs: 1_500 });
}

/** The last jobs of all types, newest first. */
export function useJobs(): UseQueryResult<{
  readonly jobs: readonly (JobSummary | (JobSummary & Job))[];
}> {
  return useResponse('/api/admin/jobs', { everyMs: 3_000, isQuiet: true });
}

export function useReplication(): UseQueryResult<ReplicationBody> {
  return useResponse('/api/admin/replication', { everyMs: 3_000, isQuiet: true });
}
