import type { CancelKey } from '@themisdb/pgwire';

/** The open PostgreSQL connections of a process, by process ID, as a CancelRequest addresses them. */
export type SqlConnections = Map<number, { readonly key: CancelKey; cancel(): void }>;

/** Cancels the running statement of a connection, provided that the secret is right. */
export function cancelStatement(
  connections: SqlConnections,
  { processId, secret }: CancelKey,
): void {
  const connection = connections.get(processId);
  if (connection?.key.secret === secret) connection.cancel();
}
