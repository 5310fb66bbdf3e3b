import { toHex, type TimerHandle } from '@themisdb/base';
import {
  withoutAuthorization,
  type OpenDatabase,
  type PolicyQuery,
  type PolicyRunner,
} from '@themisdb/database';
import { clusterRoleOf } from '@themisdb/catalog';
import { Notifications } from '../notify/notifications.ts';
import type { ConnectToPublisher } from '../replication/publisher.ts';
import { StatementCache, type ParseSql } from '../statement/statement-cache.ts';
import type { SharedState } from '../system-catalog/scope.ts';
import { SessionCodeRunner } from './code-runner.ts';
import { SqlSession } from './session.ts';
import { defaultTimeoutMs } from './default-timeout.ts';
import { statementTimedOut } from './statement-timeout.ts';
import { TransactionSession } from './transaction-session.ts';
import { TransactionIds, type IdRegistry } from '../system-catalog/transaction-ids.ts';
import type { Monitor } from '../system-catalog/monitor.ts';
import { compileBody } from '../plpgsql/compile-body.ts';
import { IdleSessions } from './idle-sessions.ts';
import { CountersByDatabase } from '../system-catalog/database-counters.ts';

/** The services that a server or an embedded database adds. */
export interface SqlHost {
  readonly node?: number;
  /** Unlike an embedded database, a server trusts its clients until it has an administrator. */
  readonly isServer?: boolean;
  /** Called after a statement whose session has waited for locks. The query engine reports the waits of autocommit writes. */
  onLockWait?(namespace: string, text: string, waitedMs: number): void;
  readonly parse?: ParseSql;
  /** For the sessions that have no monitor of their own. */
  monitorOf?(session: SqlSession): Monitor;
  readonly connectToPublisher?: ConnectToPublisher;
  /** Whether other nodes run transactions too. Default: never. */
  hasOtherNodes?(): boolean;
  /** Set if other processes of this node run transactions too. */
  readonly sharedIds?: IdRegistry | undefined;
  /** For `pg_postmaster_start_time()`. Default: now. */
  readonly startedMs?: number | undefined;
  /** The identity of the cluster, against which commit tokens are checked. Default: none. */
  clusterUuid?(): string | undefined;
  /** Whether the catalog shard has a leader. Default: always. */
  hasCatalogLeader?(): boolean;
}

/** The state that the SQL sessions of a process share. */
export class SqlEngine implements SharedState {
  readonly database: OpenDatabase;
  readonly cache: StatementCache;
  readonly sessions: Set<SqlSession> = new Set();
  readonly idleSessions: IdleSessions = new IdleSessions();
  readonly counters: CountersByDatabase = new CountersByDatabase();
  readonly notifications: Notifications;
  readonly host: SqlHost;
  readonly startedMs: number;
  readonly compileBody: typeof compileBody = compileBody;
  readonly transactionIds: TransactionIds;
  #instanceId: string | undefined;

  constructor(database: OpenDatabase, host: SqlHost = {}) {
    this.database = database;
    const cacheBytes = database.queries.memory.max / 16;
    this.cache = new StatementCache(() => database.sqlParser(), host.parse, cacheBytes);
    this.notifications = new Notifications(database);
    this.host = host;
    this.transactionIds = new TransactionIds(
      database.env,
      database.store,
      host.node ?? 1,
      host.sharedIds,
    );
    database.store.storedCode.open = (transaction, origin) =>
      new SessionCodeRunner(this, transaction, origin);
    this.startedMs = Math.floor(host.startedMs ?? database.env.clock.nowMs());
    database.defaultTimeoutMs = (caller) => defaultTimeoutMs(database, caller);
    database.runPolicy = (query) => this.#runPolicy(query);
    database.openTransactionSql = (transaction, client, settings) =>
      new TransactionSession(this, transaction, client, { text: '' }, settings);
    database.closing.addEventListener('abort', () => {
      for (const session of this.sessions) session.abort(database.closing.reason as Error);
    });
  }

  get serverId(): string {
    return (
      this.host.clusterUuid?.() ?? (this.#instanceId ??= toHex(this.database.env.random.bytes(16)))
    );
  }

  /** Evaluates a policy for a caller without an SQL session. */
  async *#runPolicy(query: PolicyQuery): ReturnType<PolicyRunner> {
    const { principal, namespace } = query.caller;
    await this.cache.parse('');
    const user = 'name' in principal ? principal.name : 'postgres';
    const own = new SqlSession(this, { principal, namespace, user, settings: [], onNotice() {} });
    own.block.borrow(withoutAuthorization(query.transaction), { type: 'operation' });
    // The batches of a cursor can be far apart, so each has the time of one statement.
    const limitMs = own.block.tokenLimits?.tokenStatementMs;
    const startTimer = (): TimerHandle | undefined =>
      limitMs === undefined
        ? undefined
        : own.boundary.after(limitMs, () => own.cancel(statementTimedOut('token')));
    let timer = startTimer();
    own.activity.isBusy = true;
    try {
      for await (const batch of own.access.runPolicy(query)) {
        timer?.cancel();
        yield batch;
        timer = startTimer();
      }
    } finally {
      timer?.cancel();
      own.close();
    }
  }

  readonly isStandby = (): boolean => clusterRoleOf(this.database.store.catalog()) !== 'primary';

  /** Lets this node's catalog catch up, unless the catalog shard is unavailable. */
  trySyncCatalog(): Promise<void> | undefined {
    return this.host.hasCatalogLeader?.() === false
      ? undefined
      : this.database.store.syncCatalog()?.catch(() => undefined);
  }
}
