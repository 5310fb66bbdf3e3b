import { awaited, type Awaitable, type Task } from '@themisdb/base';
import type { SessionMark } from '@themisdb/query';
import type { LockWait, StatementHints, TransactionLocks } from '@themisdb/storage';

interface Session {
  lockWait(): LockWait;
  markStatement(): SessionMark;
}

/** Runs `work` as a statement of a transaction that locks its rows. See `TransactionLocks.runStatement`. */
export function* runLocking<Result>(
  session: Session,
  locks: TransactionLocks,
  work: () => Awaitable<Result>,
  hints?: StatementHints,
): Task<Result> {
  const mark = session.markStatement();
  const attempt = (): Awaitable<Result> => {
    mark.beginAttempt();
    return work();
  };
  try {
    const running = locks.runStatement(attempt, session.lockWait(), hints);
    return running instanceof Promise ? yield* awaited(running) : running;
  } finally {
    mark.end();
  }
}
