import { awaited, type Awaitable, type Task } from '@themisdb/base';
import type { SessionMark } from '@themisdb/query';
import type { LockWait, TransactionLocks } from '@themisdb/storage';

interface Session {
  lockWait(): LockWait;
  markStatement(): SessionMark;
}

/** Runs `work` as a statement of a transaction that locks its rows. See `TransactionLocks.runStatement`. */
export function* runLocking<Result>(
  session: Session,
  locks: TransactionLocks,
  work: () => Awaitable<Result>,
  isRevealing?: boolean,
): Task<Result> {
  const mark = session.markStatement();
  const attempt = (): Awaitable<Result> => {
    mark.beginAttempt();
    return work();
  };
  try {
    const running = locks.runStatement(attempt, session.lockWait(), isRevealing);
    return running instanceof Promise ? yield* awaited(running) : running;
  } finally {
    mark.end();
  }
}
