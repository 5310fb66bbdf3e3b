import { andFinally, type Awaitable } from '@themisdb/base';
import type { SessionMark } from '@themisdb/query';
import type { LockWait, TransactionLocks } from '@themisdb/storage';

interface Session {
  lockWait(): LockWait;
  markStatement(): SessionMark;
}

/** Runs `work` as a statement of a transaction that locks its rows. See `TransactionLocks.runStatement`. */
export function runLocking<Result>(
  session: Session,
  locks: TransactionLocks,
  work: () => Awaitable<Result>,
  isRevealing?: boolean,
): Awaitable<Result> {
  const mark = session.markStatement();
  const attempt = (): Awaitable<Result> => {
    mark.beginAttempt();
    return work();
  };
  return andFinally(
    () => locks.runStatement(attempt, session.lockWait(), isRevealing),
    () => mark.end(),
  );
}
