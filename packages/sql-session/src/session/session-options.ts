import type { Awaitable } from '@themisdb/base';
import type { OpenDatabase, Owner } from '@themisdb/database';
import type { SqlResponse } from '@themisdb/protocol';
import type { ParsedStatement } from '@themisdb/sql';

export interface SchemaChangeRequest {
  readonly text: string;
  readonly timeZone: string;
  readonly searchPath: string;
  readonly temporarySchema: string;
  readonly signal: AbortSignal;
}

export interface SqlSessionOptions extends Owner {
  readonly database: OpenDatabase;
  /** The name under which the client has logged in. */
  readonly user: string;
  readonly backendPid: number;
  /** The settings with which the session starts. */
  readonly settings: Iterable<readonly [string, string]>;
  readonly parse: (text: string) => Awaitable<readonly ParsedStatement[]>;
  /** Runs a statement on the leader of shard 1. See `isImmediate`. */
  readonly changeSchema: (request: SchemaChangeRequest) => Promise<SqlResponse>;
  /** Awaited before a statement that drops or truncates something. */
  readonly auditErasure: (text: string) => Promise<void>;
  /** Must close the connection, because the session has lost an advisory lock. */
  readonly onFatal: (error: Error) => void;
  readonly onNotice: (severity: string, sqlstate: string, message: string) => void;
}
