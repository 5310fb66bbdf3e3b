import type { UseQueryResult } from '@tanstack/react-query';
import { useResponse } from './api.ts';

export interface AuditEntry {
  readonly n: number;
  readonly time: string;
  readonly event: string;
  /** The error code, if the operation has failed. */
  readonly failure?: string;
  readonly [fact: string]: unknown;
}

export interface AuditSearch {
  readonly node: number;
  readonly entries: readonly AuditEntry[];
  readonly has_more: boolean;
  readonly events: readonly string[];
  readonly checked: number;
  readonly fault?: string;
}

/**
 * Fetches the newest matching entries of this node's audit log. It does not poll, because the server
 * scans the whole log.
 */
export function useAudit(filters: Readonly<Record<string, string>>): UseQueryResult<AuditSearch> {
  return useResponse(`/api/admin/audit/search?${queryOf(filters)}`, { keepsLast: true });
}

export interface ClusterAudit {
  readonly entries: readonly (AuditEntry & { readonly node: number })[];
  readonly next?: string;
  readonly events: readonly string[];
  readonly nodes: readonly Pick<AuditSearch, 'node' | 'checked' | 'fault'>[];
  readonly unreachable: readonly number[];
}

/** Like `useAudit`, for the logs of all nodes. */
export function useClusterAudit(
  filters: Readonly<Record<string, string>>,
): UseQueryResult<ClusterAudit> {
  return useResponse(`/api/admin/audit/cluster?${queryOf(filters)}`, { keepsLast: true });
}

function queryOf(filters: Readonly<Record<string, string>>): URLSearchParams {
  return new URLSearchParams(Object.entries(filters).filter(([, value]) => value !== ''));
}
