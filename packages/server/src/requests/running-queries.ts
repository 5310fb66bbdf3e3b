import { hideLiterals } from '@themisdb/aql';
import { hasServerKeys } from '@themisdb/catalog';
import type { OpenDatabase } from '@themisdb/database';
import { normalizeSql } from '@themisdb/sql';
import { pidsOf } from '@themisdb/sql-session';

/** An entry of `GET /queries`, which describes the fields. */
export type RunningQueryBody = Readonly<Record<string, unknown>> & { readonly started: string };

/** Lists the queries that this process is running in a namespace, oldest first. */
export function runningQueriesIn(
  { queries, store }: OpenDatabase,
  namespace: string,
): RunningQueryBody[] {
  const isSecret = store.catalog().collections(namespace).some(hasServerKeys);
  const own = queries.running().filter((query) => query.namespace === namespace);
  return own.map((query) => ({
    id: query.id,
    namespace,
    query: isSecret ? (query.isSql ? normalizeSql : hideLiterals)(query.text) : query.text,
    started: new Date(query.startedMs).toISOString(),
    runtime_ms: query.runtimeMs,
    memory_bytes: query.memoryBytes,
    rows: query.rows,
    modifies: query.modifies,
    state: query.state,
    blocked_by: query.state === 'waiting' ? pidsOf(query.blockers) : undefined,
    progress: query.progress,
  }));
}
