import type { AuditEntry } from './audit-chain.ts';

/** The conditions of a search. An entry must meet all that are given. */
export interface AuditFilter {
  readonly event?: string | undefined;
  /** The name of a user or an operator, or the subject of a token. */
  readonly user?: string | undefined;
  readonly namespace?: string | undefined;
  readonly table?: string | undefined;
  /** See `RowAudit.hashesOf`. */
  readonly rowHashes?: readonly string[] | undefined;
  readonly sinceMs?: number | undefined;
  readonly untilMs?: number | undefined;
}

export function matchesFilter(entry: AuditEntry, filter: AuditFilter): boolean {
  const { event, user, namespace, table, rowHashes, sinceMs, untilMs } = filter;
  const change = entry['change'] as Readonly<Record<string, unknown>> | undefined;
  const tables = [entry['table'] ?? change?.['collection'], entry['partition_of']].flat();
  return (
    (event === undefined || entry.event === event) &&
    (namespace === undefined || (change?.['namespace'] ?? entry['namespace']) === namespace) &&
    (table === undefined || tables.includes(table)) &&
    (user === undefined || isBy(entry, user)) &&
    (sinceMs === undefined || Date.parse(entry.time) >= sinceMs) &&
    (untilMs === undefined || Date.parse(entry.time) <= untilMs) &&
    (rowHashes === undefined || hasRow(entry, rowHashes))
  );
}

/** `who` has the form `user anna`, or `user anna as owner`. */
function isBy({ who, user, person }: AuditEntry, name: string): boolean {
  return (
    user === name ||
    person === name ||
    `${String(who)} `.replace(/^\w+ /, '').startsWith(`${name} `)
  );
}

function hasRow({ rows, all_rows }: AuditEntry, hashes: readonly string[]): boolean {
  return all_rows === true || (Array.isArray(rows) && hashes.some((each) => rows.includes(each)));
}
