import { withServerKeys } from '@themisdb/catalog';
import type { SessionBody } from '@themisdb/protocol';
import { calendar, normalizeSql } from '@themisdb/sql';
import type { StatementScope } from '../statement/statement.ts';
import type { TransactionBlock } from '../statement/transaction-block.ts';
import type { SessionAdvisoryLocks } from '../system-catalog/functions/advisory-locks.ts';
import { pidsOf, type Activity } from './activity.ts';
import type { SqlEngine } from './engine.ts';

interface DescribedSession extends Pick<StatementScope, 'access' | 'backendPid' | 'setting'> {
  readonly engine: SqlEngine;
  readonly activity: Activity;
  readonly block: TransactionBlock;
  readonly advisoryLocks: SessionAdvisoryLocks;
  readonly clientAddress: string | undefined;
}

/** Returns the row of a session in `pg_stat_activity`. */
export function describeSession(session: DescribedSession, user: string): SessionBody {
  const { activity, block, engine } = session;
  const { namespace } = session.access;
  const { transactionStartMs } = activity;
  const isIdle = block.state === 'idle';
  const isSound = block.state !== 'failed' && !block.isAborted;
  const time = (ms: number): string => calendar.timestampValue(calendar.fromMillis(ms));
  // A literal could be a password, or the plaintext of an encrypted column.
  const isSecret =
    /\b(SUBSCRIPTION|PASSWORD)\b/i.test(activity.query) ||
    engine.database.store.catalog().has(namespace, withServerKeys);
  return {
    pid: session.backendPid,
    node: engine.host.node ?? 1,
    namespace,
    user,
    application: session.setting('application_name')!,
    address: session.clientAddress,
    state: activity.isBusy
      ? 'active'
      : isIdle
        ? 'idle'
        : isSound
          ? 'idle in transaction'
          : 'idle in transaction (aborted)',
    started: time(activity.startedMs),
    state_changed: time(activity.changedMs),
    transaction_started: transactionStartMs === undefined ? undefined : time(transactionStartMs),
    transaction_ms: activity.transactionMs,
    query_started:
      activity.query === '' ? undefined : time(Math.max(activity.queryMs, transactionStartMs ?? 0)),
    query: isSecret ? normalizeSql(activity.query) : activity.query,
    progress: activity.progress,
    waiting_for:
      activity.blockers.length === 0
        ? undefined
        : session.advisoryLocks.isWaiting
          ? 'advisory lock'
          : block.locks?.awaitsRow === false
            ? 'table lock'
            : 'row lock',
    blocked_by: pidsOf(activity.blockers),
  };
}
