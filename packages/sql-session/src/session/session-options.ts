import type { Caller, Owner } from '@themisdb/database';
import type { SqlResponse } from '@themisdb/protocol';
import type { SqlErrorFacts } from '@themisdb/sql';
import type { SqlScope } from '../system-catalog/scope.ts';
import type { BeforeStatement } from '../statement/run-statement.ts';
import type { CommitObserver } from '../statement/transaction-block.ts';
import type { Ship } from '../statement/shipping.ts';

/** A statement that must run on the leader of the catalog shard. See `isImmediate`. */
export interface ForwardedStatement {
  readonly text: string;
  readonly timeZone: string;
  readonly searchPath: string;
  readonly role?: string | undefined;
  readonly temporarySchema: string | undefined;
}

/** The connection to which a session belongs. */
export interface SessionConnection {
  readonly backendPid: number;
  readonly address?: string;
  /** Closes the connection with a fatal error. */
  terminate(error: Error): void;
  /** See `ListenerOwner`. */
  notified?(): void;
  readonly ship?: Ship;
  /** Default: this node is the leader of the catalog shard. */
  forward?(statement: ForwardedStatement, signal: AbortSignal): Promise<SqlResponse>;
}

export interface SqlSessionOptions extends Owner {
  /** The name under which the client has logged in. */
  readonly user: string;
  /** For a session that joins a transaction: the value of `now()`. */
  readonly transactionStartMs?: number | undefined;
  /** For a session that runs a statement of another: the name under which that one holds its locks. */
  readonly lockSession?: string | undefined;
  /** For such a session: the process ID of the other. */
  readonly backendPid?: number | undefined;
  /** The name under which the client knows the database, if it is an alias. */
  readonly databaseName?: string;
  /** The settings with which the session starts. */
  readonly settings: Iterable<readonly [string, string]>;
  readonly connection?: SessionConnection;
  /** Without a connection: the request that determines the deadline, the consistency and the end of the credential. */
  readonly request?: Pick<Caller, 'checkDeadline' | 'consistency' | 'memory'> & {
    readonly principal?: Caller['principal'] | undefined;
  };
  /** Without a connection: the temporary schema of the connection on whose behalf the session runs. */
  readonly temporarySchema?: string | undefined;
  readonly commits?: CommitObserver | undefined;
  readonly audited?: SqlScope['audited'] | undefined;
  readonly beforeStatement?: BeforeStatement | undefined;
  readonly monitor?: SqlScope['monitor'] | undefined;
  readonly onNotice: (
    severity: string,
    sqlstate: string,
    message: string,
    facts?: SqlErrorFacts,
  ) => void;
}
