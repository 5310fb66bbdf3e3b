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
  const query = new URLSearchParams(Object.entries(filters).filter(([, value]) => value !== ''));
  return useResponse(`/api/admin/audit/search?${query}`, { keepsLast: true });
}
