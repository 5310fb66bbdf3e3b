// Searches the audit log of one node, and merges the results of several.
import {
  AuditCheck,
  entryOf,
  matchesFilter,
  type AuditEntry,
  type AuditFilter,
} from '@themisdb/auth';
import type { Services } from './services.ts';

export interface AuditSearch extends AuditFilter {
  readonly text: string;
  /** Only entries with a lower number. */
  readonly before?: number | undefined;
  readonly limit: number;
}

export interface FoundEntries {
  readonly node: number;
  /** Newest first. */
  readonly entries: readonly AuditEntry[];
  readonly has_more: boolean;
  readonly events: readonly string[];
  readonly checked: number;
  readonly fault?: string | undefined;
}

/** Reads the whole log of this node, and verifies its chain. */
export async function searchAuditLog(
  services: Services,
  search: AuditSearch,
  signal: AbortSignal = services.stopping,
): Promise<FoundEntries> {
  const node = services.cluster.nodes.nodeId;
  await services.rowAudit.flush();
  const check = new AuditCheck(
    (await services.auditHeads.known()).filter((head) => head.node === node),
  );
  const events = new Set<string>();
  let newest: AuditEntry[] = [];
  let fault: string | undefined;
  let checked = 0;
  for (let position: number | undefined = 0; position !== undefined;) {
    signal.throwIfAborted();
    const page = await services.audit.read(position);
    for (const line of page.lines) {
      fault ??= check.add(line);
      const entry = entryOf(line);
      if (entry === undefined) continue;
      events.add(entry.event);
      if (isOutcome(entry)) newest = newest.map((each) => withFailure(each, entry));
      if (matches(entry, search)) newest.push(entry);
    }
    newest = newest.slice(-search.limit - 1);
    checked += page.lines.length;
    position = page.next;
  }
  return {
    node,
    entries: newest.slice(-search.limit).reverse(),
    has_more: newest.length > search.limit,
    events: [...events].sort(),
    checked,
    fault: fault ?? check.end(),
  };
}

/** Takes the newest entries of all nodes, each with its node. Those of one node stay in the order of their numbers. */
export function mergeFound(
  found: readonly FoundEntries[],
  limit: number,
): {
  readonly entries: AuditEntry[];
  readonly hasMore: boolean;
  readonly before: Map<number, number>;
} {
  const queues = found.map(({ node, entries }) => ({ node, left: [...entries] }));
  const before = new Map(found.map(({ node, entries }) => [node, (entries[0]?.n ?? 0) + 1]));
  const entries: AuditEntry[] = [];
  const waiting = (): typeof queues => queues.filter(({ left }) => left.length > 0);
  while (entries.length < limit && waiting().length > 0) {
    const { node, left } = waiting().reduce((a, b) => (b.left[0]!.time > a.left[0]!.time ? b : a));
    const entry = left.shift()!;
    entries.push({ ...entry, node });
    before.set(node, entry.n);
  }
  return { entries, hasMore: waiting().length > 0 || found.some((each) => each.has_more), before };
}

function isOutcome({ event, entries }: AuditEntry): boolean {
  return event === 'REQUEST_FAILED' && Array.isArray(entries);
}

/** An entry is written before its operation, so a later one has the outcome. It names entries by number, because a client can repeat a request id. */
function withFailure(entry: AuditEntry, { entries, code }: AuditEntry): AuditEntry {
  return (entries as number[]).includes(entry.n) ? { ...entry, failure: code } : entry;
}

function matches(whole: AuditEntry, search: AuditSearch): boolean {
  const { event, text, before = Infinity } = search;
  if (isOutcome(whole) && event === undefined) return false;
  if (whole.n >= before || !matchesFilter(whole, search)) return false;
  const { previous: _, rows: _rows, ...entry } = whole;
  return (
    text === '' || JSON.stringify(Object.values(entry)).toLowerCase().includes(text.toLowerCase())
  );
}
