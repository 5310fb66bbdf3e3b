import type { UseQueryResult } from '@tanstack/react-query';
import { useAnswer } from './api.ts';

export interface AuditEntry {
  readonly n: number;
  readonly time: string;
  readonly event: string;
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

/** The newest entries of this node's log that pass the filters. The server reads the whole log, so it is not polled. */
export function useAudit(filters: Readonly<Record<string, string>>): UseQueryResult<AuditSearch> {
  const query = new URLSearchParams(Object.entries(filters).filter(([, value]) => value !== ''));
  return useAnswer(`/api/admin/audit/search?${query}`, { keepsLast: true });
}
