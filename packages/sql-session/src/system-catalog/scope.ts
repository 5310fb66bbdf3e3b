import type { Session } from '@themisdb/database';
import type { SqlContext } from '@themisdb/sql';
import type { SessionAdvisoryLocks } from './advisory-locks.ts';

/** The part of an SQL session that its statements can see. One object serves all statements of a connection. */
export interface SqlScope {
  readonly session: Session;
  setting(name: string): string | undefined;
  setSetting(name: string, value: string, isLocal: boolean): void;
  settings(): Iterable<[string, string]>;
  readonly backendPid: number;
  /** The schema for the temporary objects of the session. It exists only while it has any. */
  readonly temporarySchema: string | undefined;
  /** Only a connection has them. */
  readonly advisoryLocks?: SessionAdvisoryLocks | undefined;
  notice(severity: 'NOTICE' | 'WARNING', sqlstate: string, message: string): void;
  /** Has the time zone and the start of the transaction. */
  readonly context: SqlContext;
}
