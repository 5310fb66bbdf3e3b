import type { Value } from '@themisdb/base';
import type { SqlContext, SqlErrorFacts, SqlParser } from '@themisdb/sql';
import type { StatementHints, Transaction } from '@themisdb/storage';
import type { Listener } from '../notify/listener.ts';
import type { SqlSettings } from '../settings/settings.ts';
import type { ConnectToPublisher } from '../replication/publisher.ts';
import type { SessionAdvisoryLocks } from './functions/advisory-locks.ts';
import type { SessionIds } from './transaction-ids.ts';
import type { Monitor } from './monitor.ts';
import type { RowIds } from './row-ids.ts';
import type { SequenceUser, SessionSequences } from './functions/sequences.ts';
import type { SessionRoles } from './session-roles.ts';
import type { Statement } from '@themisdb/expression';
import type { RoutineCall, CodeBinder } from '@themisdb/planner';
import type { DatabaseCounters } from './database-counters.ts';

export interface AuditedChange {
  readonly namespace: string;
  /** Undefined for a whole database. */
  readonly collection?: string;
  readonly operation: 'drop' | 'truncate' | 'access' | 'erase';
  /** The id of an erasure. */
  readonly erasure?: string;
  /** For a change of roles, privileges or policies: its text without literals. */
  readonly statement?: string;
}

interface Described {
  /** The rows of a system view. */
  describe(): Record<string, Value>[];
}

/** The part of `SqlEngine` that statements can see. */
export interface SharedState {
  readonly startedMs: number;
  /** Identifies the cluster, or else this running instance of an embedded database. */
  readonly serverId: string;
  readonly host: {
    readonly isServer?: boolean;
    readonly connectToPublisher?: ConnectToPublisher;
    hasOtherNodes?(): boolean;
  };
  isStandby(): boolean;
  readonly cache: { readonly parser: SqlParser };
  /** The open connections of this process. */
  /** See `SqlSchema.compileBody`. */
  readonly compileBody: (
    call: RoutineCall,
    binder: CodeBinder,
    scope: SqlScope,
  ) => readonly Statement[];
  readonly sessions: ReadonlySet<SqlScope>;
}

/** The part of an SQL session that its statements can see. One object serves all statements of a connection. */
export interface SqlScope extends SequenceUser {
  /** Called before each function of the session. It may throw. */
  beforeCall?: ((name: string) => void) | undefined;
  /** Counts the calls of volatile functions of the session, such as `nextval`, whose effects can outlast a rollback. */
  volatileCalls: number;
  /** Counts those calls, the calls of volatile stored code, and every use of chance or of the running clock. */
  unrepeatableCalls: number;
  /** The number of policies that are being tested. Statements that begin meanwhile are those of their functions. */
  runningPolicies: number;
  /** Call this before an effect that no rollback undoes, so that a repeated request does not have it twice. */
  beforeLastingEffect(): Promise<void> | undefined;
  readonly engine: SharedState;
  /** False for a session that ends with its request or transaction, as over HTTP. */
  readonly isConnection: boolean;
  setting(name: string): string | undefined;
  changeSetting(name: string, value: string | undefined, isLocal: boolean): void;
  readonly parameters: Pick<
    SqlSettings,
    'override' | 'common' | 'all' | 'changed' | 'values' | 'hideBrowserValues'
  >;
  readonly databaseName: string;
  readonly backendPid: number;
  readonly clientAddress: string | undefined;
  /** The schema for the temporary objects of the session. It exists only while it has any. */
  readonly temporarySchema: string | undefined;
  readonly advisoryLocks: SessionAdvisoryLocks;
  readonly roles: SessionRoles;
  readonly listener: Listener;
  readonly monitor: Monitor;
  readonly counters: DatabaseCounters;
  readonly transactionIds: SessionIds;
  readonly statements: Described;
  readonly portals: Described;
  readonly activity: {
    readonly query: string;
    readonly queryMs: number;
    readonly transactionStartMs: number | undefined;
    readonly setBlockers: (sessions: readonly string[]) => void;
    readonly onProgress: (progress: string) => void;
  };
  readonly sequences: SessionSequences;
  readonly block: {
    readonly clientStatement: StatementHints['client'];
    readonly locks: Transaction['locks'];
    readonly isExplicit: boolean;
    readonly rowIds: RowIds;
    exportSnapshot(): Promise<string>;
    holderOfSnapshot(name: string): Transaction | undefined;
  };
  /** Runs `commit` after the audit log has recorded the objects that it is going to drop or empty, and its changes of access. */
  audited(events: readonly AuditedChange[], commit: () => Promise<unknown>): Promise<unknown>;
  notice(severity: string, sqlstate: string, message: string, facts?: SqlErrorFacts): void;
  readonly calls: { readonly triggerDepth: number; readonly tenant: Value | undefined };
  /** Has the time zone and the start of the transaction. */
  readonly context: SqlContext;
}
