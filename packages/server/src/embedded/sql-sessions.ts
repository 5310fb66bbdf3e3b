import { setMaxListeners } from 'node:events';
import type { Duplex } from 'node:stream';
import { embeddedCaller, Session } from '@themisdb/database';
import { sqlError } from '@themisdb/sql';
import {
  lockRows,
  runJsonStatement,
  type Monitor,
  type SqlEngine,
  type SqlSession,
} from '@themisdb/sql-session';
import { localAddress, type LocalClient } from '../contract/local-clients.ts';
import { cancelledByUser, shuttingDown, type SqlConnections } from '../contract/sql-connections.ts';
import { PostgresListener } from '../postgres/listener.ts';
import { isBug } from '../requests/broken-invariant.ts';
import { mustReadStatements, type StatementStatistics } from '../telemetry/statement-statistics.ts';
import { statementBody } from '../telemetry/statement-totals.ts';
import type { Lifetime } from './lifetime.ts';

/** How long `drain` waits for a statement, whose client may have stopped reading. */
const drainMsMax = 5000;

/** The database's side of the PostgreSQL connections to an embedded database. */
export class SqlSessions {
  readonly connections: SqlConnections = new Map();
  readonly #sql: SqlEngine;
  readonly #listener: PostgresListener;
  readonly #stopping = new AbortController();

  constructor(sql: SqlEngine, lifetime: Lifetime) {
    const { database } = sql;
    const { env, isAllowed } = database;
    const { transactionIdleMs } = database.limits;
    this.#sql = sql;
    setMaxListeners(0, this.#stopping.signal);

    this.#listener = new PostgresListener({
      services: {
        env,
        database,
        sql,
        isAllowed,
        config: {
          limits: { transactionIdleMs, receiveTimeoutMs: transactionIdleMs, bodyBytesMax: 2 ** 28 },
        },
        sqlConnections: this.connections,
        tracer: undefined,
        stopping: this.#stopping.signal,
        stopNow: this.#stopping.signal,
        onBrokenInvariant: (error) => lifetime.onFault(error),
        onBug() {},
      },
      // The client gets only "internal error".
      recordFailure(_, error, { status }) {
        if (status < 500 || !isBug(error)) return;
        const cause = error instanceof Error ? (error.stack ?? error.message) : String(error);
        env.log.write('error', 'a statement has failed with an internal error', { error: cause });
      },
      sessionHooks: ({ namespace, principal }) => ({
        routing: {
          async forward(statement, signal) {
            const session = new Session(database, embeddedCaller(namespace, principal, signal));
            return (await runJsonStatement(sql, session, statement)).value;
          },
        },
      }),
    });
  }

  accept(stream: Duplex, local: LocalClient): void {
    this.#listener.accept(stream, { address: localAddress, local });
  }

  /** Cancels the running statements, and lets each report its own outcome, which can be a commit. */
  async drain(): Promise<void> {
    const { sessions, database } = this.#sql;
    const { clock, timers } = database.env;
    const endMs = clock.monotonicMs() + drainMsMax;
    for (let isBusy = sessions.size > 0; isBusy && clock.monotonicMs() < endMs;) {
      isBusy = [...sessions].some((session) => session.activity.isBusy);
      for (const session of sessions) session.abort(sqlError('57P01', 'the database is closed'));
      if (isBusy) await timers.sleep(1);
    }
  }

  async close(): Promise<void> {
    this.#stopping.abort();
    await this.#listener.close();
  }
}

/** A superuser sees and signals all connections, and another role its own. */
export function localMonitor(own: SqlSession, statistics: StatementStatistics): Monitor {
  const visible = (): SqlSession[] =>
    [...own.engine.sessions].filter(
      ({ roles }) => own.roles.isSuperuser || roles.loginName === own.roles.loginName,
    );
  return {
    async collect(kind) {
      const { caller, database, namespace } = own.access;
      if (kind === 'statements') {
        mustReadStatements(caller, database);
        const catalog = database.store.catalog();
        const all = statistics.statements(namespace);
        return { statements: all.map((each) => statementBody(each, catalog)), unreachable: [] };
      }
      return {
        sessions: visible().map((each) => each.describe()),
        locks: lockRows(own.engine.sessions, namespace),
        unreachable: [],
      };
    },
    pidsIn: async (namespace) =>
      [...own.engine.sessions]
        .filter(({ access }) => access.namespace === namespace)
        .map(({ backendPid }) => backendPid),
    async signal(pid, signal) {
      const session = visible().find(({ backendPid }) => backendPid === pid);
      if (signal === 'cancel') session?.cancel(cancelledByUser());
      else session?.terminate(shuttingDown());
      return session !== undefined;
    },
  };
}
