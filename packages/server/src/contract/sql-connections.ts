import type { Socket } from 'node:net';
import type { Principal } from '@themisdb/database';
import type { CancelKey } from '@themisdb/pgwire';
import { sqlError } from '@themisdb/sql';
import type { OnLogin } from './on-login.ts';

/** The open PostgreSQL connections of a process, by process ID, as a CancelRequest addresses them. */
export type SqlConnections = Map<
  number,
  {
    readonly key: CancelKey;
    readonly namespace: string;
    readonly temporarySchema: string;
    cancel(): void;
  }
>;

/** Cancels the running statement of a connection, provided that the secret is right. */
export function cancelStatement(
  connections: SqlConnections,
  { processId, secret }: CancelKey,
): void {
  const connection = connections.get(processId);
  if (connection?.key.secret === secret) connection.cancel();
}

/** The process ID of a connection has its node in the upper half, so that any node can find the connection. */
export const idsPerNode: number = 2 ** 16;

export function nodeTag(node: number): number {
  return node % 2 ** 15;
}

/** Returns the nodes that can have a connection with this process ID. */
export function nodesOfConnection(processId: number, members: readonly number[]): number[] {
  return members.filter((id) => nodeTag(id) === Math.floor(processId / idsPerNode));
}

/** Returns the names of the temporary schemas that the open connections would use. */
export function temporarySchemasInUse(connections: SqlConnections): string[] {
  return Array.from(connections.values(), ({ temporarySchema }) => temporarySchema);
}

export function connectionsTo(namespace: string, connections: SqlConnections): number {
  let count = 0;
  for (const each of connections.values()) if (each.namespace === namespace) count++;
  return count;
}

export interface PostgresSocket {
  /** Called when the client has logged in. */
  readonly onLogin?: OnLogin | undefined;
  /** It is paused, and may hold data already. */
  readonly socket: Socket;
  /** The holder of the client certificate. */
  readonly principal?: Principal | undefined;
  /**
   * Starts the TLS handshake, after which the encrypted socket arrives as a new `PostgresSocket`. Missing if
   * the server has no certificates, or if the socket is encrypted.
   */
  readonly startTls?: (() => void) | undefined;
}

export function shuttingDown(): Error {
  return sqlError('57P01', 'terminating connection due to administrator command');
}

export function cancelledByUser(): Error {
  return sqlError('57014', 'canceling statement due to user request');
}

/** The name of a PostgreSQL client's requests in logs and metrics. */
export const sqlOperation = { method: 'SQL', path: 'postgres' } as const;
